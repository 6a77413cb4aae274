// NotedDates: when a leader first noted each pending commit of its log. A commit's own date may be
// from a wrong clock, because commits go on while the nodes cannot agree on the date. Tails wait
// for that agreement, so their dates can be compared across nodes. A plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

namespace jangada::server::backup {

/// Whether a commit's own date must be wrong, because it lies after that of a tail which has the
/// commit. Dates on which the nodes agree may still differ a little.
constexpr bool IsFromFastClock(int64_t commit_ms, int64_t tail_ms) {
  constexpr int64_t kMostSkewMs = 2'000;
  return commit_ms - kMostSkewMs > tail_ms;
}

class NotedDates {
 public:
  /// The tail of this date is taken while the serial numbers of the pending commits span this
  /// range.
  void Note(uint64_t first_serial, uint64_t last_serial, int64_t date_ms) {
    by_last_serial_.erase(by_last_serial_.begin(), by_last_serial_.lower_bound(first_serial));
    if (by_last_serial_.lower_bound(last_serial) == by_last_serial_.end()) {
      by_last_serial_[last_serial] = date_ms;
    }
  }

  /// REQUIRES: the serial number is in the range that was noted last.
  int64_t DateOf(uint64_t serial) const { return by_last_serial_.lower_bound(serial)->second; }
  size_t size() const { return by_last_serial_.size(); }

 private:
  std::map<uint64_t, int64_t> by_last_serial_;  // one entry for each tail that had new commits
};

}  // namespace jangada::server::backup
