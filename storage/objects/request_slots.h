// RequestSlots: bounds the requests under way, and shares them among three lanes so that reads,
// uploads and deletions cannot starve each other. Each lane is first come, first served. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/callback.h"
#include "base/result.h"

namespace jangada::storage {

class RequestSlots {
 public:
  enum Lane : uint8_t { kReads, kUploads, kDeletions, kLanes };
  static constexpr int kSlots = 32;
  static constexpr std::array<int, kLanes> kSlotsOfLane = {24, 16, 8};
  static_assert(kSlotsOfLane[kUploads] + kSlotsOfLane[kDeletions] < kSlots,
                "some slots are only for reads, which have a client waiting");

  /// `granted` gets a slot, which it must release, or an error and no slot. It may run inside this
  /// call, and must not call this object before it returns.
  void Acquire(Lane lane, Callback<Status> granted);
  void Release(Lane lane);
  void FailWaiting(Lane lane, const Error& error);

 private:
  void Grant();

  std::array<std::deque<Callback<Status>>, kLanes> waiting_;
  std::array<int, kLanes> taken_{};
  size_t next_lane_ = 0;
};

}  // namespace jangada::storage
