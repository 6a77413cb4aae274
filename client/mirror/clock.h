// The clock of a mirror's threads, and how they pause until the process stops. Any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "base/monotonic_wait.h"

namespace jangada::client::mirror {

inline int64_t SteadyUs() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

class Stop {
 public:
  void Request() {
    const std::lock_guard lock(mutex_);
    requested_ = true;
    changed_.notify_all();
  }
  const std::atomic<bool>& requested() const { return requested_; }

  /// False: a stop was requested.
  bool Pause(int64_t microseconds) const {
    std::unique_lock lock(mutex_);
    return !MonotonicWaitFor(changed_, lock, std::chrono::microseconds(microseconds),
                             [this] { return requested_.load(); });
  }

 private:
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  std::atomic<bool> requested_ = false;
};

}  // namespace jangada::client::mirror
