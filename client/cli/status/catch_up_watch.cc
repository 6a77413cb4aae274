#include "client/cli/status/catch_up_watch.h"

#include <algorithm>
#include <string>

namespace jangada::client {
namespace {

/// So many missed goals allow one more look for the next, so that a distant replica passes, too.
constexpr int kMissesPerExtraLook = 4;

}  // namespace

bool CatchUpWatch::Look(const std::vector<PartitionStateView>& partitions) {
  bool all = true;
  for (const PartitionStateView& partition : partitions) {
    for (const ReplicaStateView& replica : partition.replicas) {
      if (!KeepsPace(replica, replicas_[{partition.group, replica.node}])) all = false;
    }
  }
  return all;
}

void CatchUpWatch::Correct(PartitionStateView& partition, int32_t replication_factor) const {
  const bool only_lags =
      partition.health == PartitionHealth::kShortOfReplicas && !partition.problems.empty() &&
      std::ssize(partition.desired_replicas) >= replication_factor &&
      std::ranges::all_of(partition.problems, [](const ReplicaProblemView& problem) {
        return problem.condition == ReplicaCondition::kCatchingUp;
      });
  if (partition.health != PartitionHealth::kHealthy && !only_lags) return;
  partition.why.clear();
  for (const ReplicaStateView& replica : partition.replicas) {
    if (replicas_.at({partition.group, replica.node}).kept_pace) continue;
    partition.why += (partition.why.empty() ? "node " : ", node ") + std::to_string(replica.node) +
                     " is catching up, " + std::to_string(replica.lag_entries) + " entries behind";
  }
  partition.health =
      partition.why.empty() ? PartitionHealth::kHealthy : PartitionHealth::kShortOfReplicas;
}

bool CatchUpWatch::KeepsPace(const ReplicaStateView& replica, Progress& progress) {
  const bool reached = progress.looks_left > 0 && replica.match_index >= progress.goal;
  if (reached || replica.lag_entries == 0) progress.kept_pace = true;
  if (!progress.kept_pace && --progress.looks_left <= 0) {
    progress.goal = replica.match_index + replica.lag_entries;
    progress.looks_left = 1 + progress.misses++ / kMissesPerExtraLook;
  }
  return progress.kept_pace;
}

}  // namespace jangada::client
