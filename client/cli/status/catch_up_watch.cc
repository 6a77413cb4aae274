#include "client/cli/status/catch_up_watch.h"

namespace jangada::client {
namespace {

/// So many missed goals allow one more look for the next, so that a distant replica passes, too.
constexpr int kMissesPerExtraLook = 10;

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
