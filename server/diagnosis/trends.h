// What a node remembers between two looks at its cluster: when each condition began, and how much a
// counter grew lately. Times are of a monotonic clock, so a wrong date changes no age. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <utility>

namespace jangada::diagnosis {

/// Over this time the connections to a peer are counted.
inline constexpr int64_t kReconnectWindowMs = 30'000;

class Onsets {
 public:
  /// A condition that the last look did not ask for has ended.
  void BeginLook(int64_t now_ms) {
    now_ms_ = now_ms;
    before_ = std::exchange(current_, {});
  }

  /// The condition, named by a literal, holds: for how long? One that is new took `unnoticed_ms` to
  /// show.
  int64_t Age(std::string_view condition, int32_t node = 0, int64_t unnoticed_ms = 0) {
    const Key key{condition, node};
    const auto known = before_.find(key);
    current_[key] = known == before_.end() ? now_ms_ - unnoticed_ms : known->second;
    return now_ms_ - current_[key];
  }

 private:
  using Key = std::pair<std::string_view, int32_t>;
  int64_t now_ms_ = 0;
  std::map<Key, int64_t> before_;
  std::map<Key, int64_t> current_;
};

class CounterWindow {
 public:
  explicit CounterWindow(int64_t length_ms) : length_ms_(length_ms) {}

  /// About once a second. REQUIRES: neither argument falls.
  void Add(int64_t now_ms, uint64_t value) {
    samples_.emplace_back(now_ms, value);
    while (now_ms - samples_.front().first > length_ms_) samples_.pop_front();
  }

  uint64_t Increase() const {
    return samples_.empty() ? 0 : samples_.back().second - samples_.front().second;
  }

 private:
  int64_t length_ms_;
  std::deque<std::pair<int64_t, uint64_t>> samples_;
};

}  // namespace jangada::diagnosis
