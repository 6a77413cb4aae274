// TimeoutStreaks: the transactional ids whose transactions keep timing out, without a commit in
// between. It is a leader's own memory, which only status reads. Pure; times are monotonic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace jangada::server::transactions {

class TimeoutStreaks {
 public:
  /// Beyond, the id whose last time-out is the oldest is forgotten.
  static constexpr size_t kMaxIds = 1'000;
  /// A streak ends after so long without a time-out: the longest pause between a member's polls.
  static constexpr int64_t kRememberedUs = 1'800'000'000;

  void OnTimeout(const std::string& id, int64_t now_us) {
    const int32_t count = CountOf(id, now_us) + 1;
    streaks_[id] = {.count = count, .last_us = now_us};
    if (streaks_.size() <= kMaxIds) return;
    streaks_.erase(
        std::ranges::min_element(streaks_, {}, [](const auto& one) { return one.second.last_us; }));
  }

  void OnCommit(std::string_view id) {
    if (const auto found = streaks_.find(id); found != streaks_.end()) streaks_.erase(found);
  }

  int32_t CountOf(std::string_view id, int64_t now_us) const {
    const auto found = streaks_.find(id);
    if (found == streaks_.end() || now_us - found->second.last_us > kRememberedUs) return 0;
    return found->second.count;
  }

  /// The ids whose count is above 0.
  std::vector<std::string> Ids(int64_t now_us) const {
    std::vector<std::string> ids;
    for (const auto& [id, streak] : streaks_) {
      if (now_us - streak.last_us <= kRememberedUs) ids.push_back(id);
    }
    return ids;
  }

 private:
  struct Streak {
    int32_t count = 0;
    int64_t last_us = 0;
  };

  std::map<std::string, Streak, std::less<>> streaks_;
};

}  // namespace jangada::server::transactions
