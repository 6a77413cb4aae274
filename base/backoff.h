// Backoff: the pauses between the tries of something that keeps failing. Each pause is twice the
// one before, up to a limit. Owned by one thread.
#pragma once

#include <algorithm>
#include <cstdint>

namespace jangada {

class Backoff {
 public:
  /// REQUIRES: first_us > 0.
  Backoff(int64_t first_us, int64_t longest_us) : first_us_(first_us), longest_us_(longest_us) {}

  /// Counts a failure, and returns the pause that follows it.
  int64_t NextUs() {
    last_us_ = std::min(failures_++ == 0 ? first_us_ : 2 * last_us_, longest_us_);
    return last_us_;
  }

  /// After a success.
  void Reset() { failures_ = last_us_ = 0; }

  /// Since the last success.
  int64_t failures() const { return failures_; }
  /// The pause after the last failure; 0 after a success.
  int64_t last_us() const { return last_us_; }

 private:
  int64_t first_us_;
  int64_t longest_us_;
  int64_t failures_ = 0;
  int64_t last_us_ = 0;
};

}  // namespace jangada
