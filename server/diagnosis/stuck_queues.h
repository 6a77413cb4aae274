// When a queue is worth a line of status. Nodes report by these rules, and the diagnosis sorts by
// them. Pure.
#pragma once

#include <cstdint>

#include "jangada/v1/queue.pb.h"

namespace jangada::diagnosis {

inline bool IsStalled(const v1::QueueBacklog& queue) {
  constexpr int64_t kStalledMs = 60'000;
  return queue.stalled_ms() >= kStalledMs;
}

inline bool LosesRecords(const v1::QueueBacklog& queue) {
  constexpr int64_t kLossRememberedMs = 3'600'000;
  return queue.lost_ago_ms() >= 0 && queue.lost_ago_ms() < kLossRememberedMs;
}

}  // namespace jangada::diagnosis
