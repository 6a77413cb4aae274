// When a queue is worth a line of status. Nodes report by these rules, and the diagnosis sorts by
// them. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "jangada/v1/queue.pb.h"

namespace jangada::diagnosis {

inline bool IsStalled(const v1::QueueBacklog& queue) {
  constexpr int64_t kStalledMs = 60'000;
  return queue.stalled_ms() >= kStalledMs;
}

/// At least ten records have died lately, and a tenth of those that were finished.
inline bool HasManyDeaths(const v1::QueueBacklog& queue) {
  constexpr int64_t kFewestDeaths = 10;
  constexpr int64_t kAcceptedPerDeath = 9;
  return queue.recently_dead() >= kFewestDeaths &&
         queue.recently_dead() >= queue.recently_accepted() / kAcceptedPerDeath;
}

inline bool FallsBehind(const v1::QueueBacklog& queue) {
  constexpr int64_t kGrowingMs = 60'000;
  constexpr int64_t kHarmlessAgeMs = 15'000;
  return queue.has_workers() && !IsStalled(queue) && queue.growing_ms() >= kGrowingMs &&
         queue.oldest_age_ms() >= kHarmlessAgeMs;
}

inline bool LosesRecords(const v1::QueueBacklog& queue) {
  constexpr int64_t kLossRememberedMs = 3'600'000;
  return queue.lost_ago_ms() >= 0 && queue.lost_ago_ms() < kLossRememberedMs;
}

/// All that status says of a queue with this backlog.
std::vector<v1::QueueCause> CausesOf(const v1::QueueBacklog& queue);

}  // namespace jangada::diagnosis
