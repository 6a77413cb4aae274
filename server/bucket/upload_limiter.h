// UploadLimiter: the queue in which a node's partitions wait to upload a chunk. It bounds the
// memory of the chunks under way, and the bytes that they take in a second. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "base/callback.h"
#include "base/executor.h"

namespace jangada::server::bucket {

class UploadLimiter {
 public:
  /// Allows one upload. It is given back when the last copy goes.
  using Permit = std::shared_ptr<const void>;

  /// `max_bytes_per_second`: 0 is no limit.
  UploadLimiter(Executor& executor, size_t max_bytes, int64_t max_bytes_per_second)
      : executor_(executor), max_bytes_(max_bytes), max_bytes_per_second_(max_bytes_per_second) {}

  /// In the order of the calls.
  void Acquire(size_t bytes, Executor& reply_to, Callback<Permit> done);
  /// So much was uploaded, which the next ones may have to wait for.
  void Charge(int64_t bytes);
  /// No permit is given or taken back any more, so permits may outlive the limiter and its
  /// executor.
  void Stop() { *is_open_ = false; }

  size_t bytes() const { return bytes_; }

 private:
  struct Waiting {
    size_t bytes = 0;
    Executor* reply_to = nullptr;
    Callback<Permit> done;
  };

  void Admit();

  Executor& executor_;
  const size_t max_bytes_;
  const int64_t max_bytes_per_second_;
  const std::shared_ptr<std::atomic<bool>> is_open_ = std::make_shared<std::atomic<bool>>(true);

  // Owned by the executor.
  std::deque<Waiting> queue_;
  size_t permits_ = 0;
  std::atomic<size_t> bytes_ = 0;
  int64_t paid_until_us_ = 0;
  bool has_timer_ = false;
};

}  // namespace jangada::server::bucket
