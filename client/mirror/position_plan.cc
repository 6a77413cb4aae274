#include "client/mirror/position_plan.h"

#include <algorithm>

namespace jangada::client::mirror {

PositionPlan PlanPositions(const SourceGroup& source, const Positions& here, bool renews) {
  PositionPlan plan;
  for (const auto& [where, position] : source.positions) {
    const auto present = here.find(where);
    if (present != here.end() && present->second == position) continue;
    // A job that the source's workers have finished is finished, whoever owns the queue.
    if (present == here.end() || present->second.is_mirrored ||
        (source.is_queue && position.offset > present->second.offset)) {
      plan.writes[where] = position;
    } else if (present->second.offset != position.offset) {
      plan.own.insert(*present);
    }
  }
  if (source.is_queue) return plan;
  // A group that has moved here commits nothing in an idle partition, and still needs that offset
  // when the source's group is deleted or expires.
  const bool has_moved =
      std::ranges::any_of(here, [](const auto& one) { return !one.second.is_mirrored; });
  for (const auto& [where, position] : here) {
    if (source.positions.contains(where)) continue;
    has_moved ? plan.own[where] = position : plan.writes[where] = {};
  }
  for (const auto& [where, position] : here) {
    if (renews && plan.writes.empty() && position.is_mirrored && source.positions.contains(where))
      plan.writes[where] = position;
  }
  return plan;
}

int64_t OffsetIn(const Positions& positions, const TopicPartition& where) {
  const auto found = positions.find(where);
  return found == positions.end() ? -1 : found->second.offset;
}

}  // namespace jangada::client::mirror
