// StalledWrite: decides what a stream must give up while its client does not read. Nothing, as long
// as no other reader lacks room in the AnswerBudget. Then it first releases what it has fetched
// ahead, which its client does not notice. The response that is being written can only be freed by
// cancelling the call, which is the last resort. Not synchronised: its call's mutex guards it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

class StalledWrite {
 public:
  /// A write that is older has stalled. Check is called about as often.
  static constexpr int64_t kStalledUs = 1'000'000;

  enum class Action : uint8_t { kNone, kRelease, kCancel };

  /// A client may pause for `pause_us`, and as long again for each MiB of the response.
  explicit StalledWrite(int64_t pause_us) : pause_us_(pause_us) {}

  void OnBegun(size_t bytes, TimePoint now) {
    const int64_t allowed_us = pause_us_ + (pause_us_ * static_cast<int64_t>(bytes >> 10) / 1024);
    write_ = Write{.stalls_at = now + std::chrono::microseconds(kStalledUs),
                   .overdue_at = now + std::chrono::microseconds(allowed_us)};
  }
  void OnDone() { write_.reset(); }

  bool is_under_way() const { return write_.has_value(); }
  /// Check has answered kRelease during this write.
  bool has_released() const { return write_ && write_->has_released; }

  /// `last_shortage`: AnswerBudget::LastShortageBy.
  Action Check(uint64_t last_shortage, TimePoint now) {
    const bool is_room_lacking = std::exchange(last_shortage_, last_shortage) < last_shortage;
    if (!write_) return Action::kNone;
    write_->has_seen_shortage |= is_room_lacking;
    if (now < write_->stalls_at || !write_->has_seen_shortage) return Action::kNone;
    if (!std::exchange(write_->has_released, true)) return Action::kRelease;
    return is_room_lacking && now >= write_->overdue_at ? Action::kCancel : Action::kNone;
  }

 private:
  struct Write {
    TimePoint stalls_at;
    TimePoint overdue_at;
    bool has_seen_shortage = false;
    bool has_released = false;
  };

  const int64_t pause_us_;
  std::optional<Write> write_;
  uint64_t last_shortage_ = 0;
};

}  // namespace jangada::server::grpc_api
