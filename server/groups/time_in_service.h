// TimeInService: for how long one shard of the groups has served without a standstill, as far as
// one of its replicas has seen. Consumers cannot commit while their cluster stands still, so the
// date alone does not say that a group is unused. Pure: time is an argument.
#pragma once

#include <cstdint>
#include <optional>

namespace jangada::server::groups {

class TimeInService {
 public:
  /// An election is no standstill.
  static constexpr int64_t kStandstillMs = 600'000;

  /// The shard has a leader. The date also shows a machine that was suspended.
  void NoteServing(int64_t now_us, int64_t date_ms) {
    if (!since_us_ || date_ms - last_date_ms_ > kStandstillMs) since_us_ = now_us;
    last_date_ms_ = date_ms;
  }

  int64_t Ms(int64_t now_us) const { return (now_us - since_us_.value_or(now_us)) / 1000; }

 private:
  std::optional<int64_t> since_us_;
  int64_t last_date_ms_ = 0;
};

}  // namespace jangada::server::groups
