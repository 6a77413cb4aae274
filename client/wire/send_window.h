// SendWindow: how much a produce stream may send ahead of what its node has read. A node does not
// read a stream that pauses for its quota, and gRPC would let that stream park megabytes there. So
// the window is small at first and after an answer that names a pause. Any other answer opens it.
// Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace jangada::client {

class SendWindow {
 public:
  static constexpr size_t kLeastBytes = 256 << 10;
  /// A node that is silent for so long outside a pause waits for some partition, and reads on.
  static constexpr int64_t kPatienceUs = 500'000;

  /// When the next request may leave, unless an answer comes first.
  int64_t OpensAtUs() const { return unread_bytes_ < limit_ ? 0 : quiet_until_us_ + kPatienceUs; }

  /// REQUIRES: the numbers ascend.
  void OnSent(int64_t number, size_t bytes, int64_t now_us) {
    if (unread_bytes_ >= limit_) ReadUpTo(number);
    unread_.emplace_back(number, bytes);
    unread_bytes_ += bytes;
    quiet_until_us_ = std::max(quiet_until_us_, now_us);
  }

  void OnAnswer(int64_t number, int64_t pause_us, int64_t now_us) {
    ReadUpTo(number);
    limit_ = pause_us > 0 ? kLeastBytes : SIZE_MAX;
    quiet_until_us_ = std::max(quiet_until_us_, now_us + pause_us);
  }

 private:
  void ReadUpTo(int64_t number) {
    for (; !unread_.empty() && unread_.front().first <= number; unread_.pop_front()) {
      unread_bytes_ -= unread_.front().second;
    }
  }

  std::deque<std::pair<int64_t, size_t>> unread_;  // the number and the bytes of each request
  size_t unread_bytes_ = 0;
  size_t limit_ = kLeastBytes;
  int64_t quiet_until_us_ = 0;
};

}  // namespace jangada::client
