// CatchUpWatch: tells from successive looks at partitions which replicas have caught up: those that
// hold what the best replica held at the first look or a later one. A replica that is far behind
// gets later goals, so that it is near the end when it passes. A leader's own verdict will not do:
// it gives a replica only a moment. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "jangada/cluster.h"

namespace jangada::client {

class CatchUpWatch {
 public:
  /// Whether every replica has caught up by now.
  bool Look(const std::vector<PartitionStateView>& partitions);
  /// Puts the verdict of the looks so far in the place of the leader's. `replication_factor`: of
  /// the partition's topic. REQUIRES: `partition` was part of the last look.
  void Correct(PartitionStateView& partition, int32_t replication_factor) const;

 private:
  struct Progress {
    uint64_t goal = 0;
    int looks_left = 0;  // to reach the goal; 0: there is none yet
    int misses = 0;
    bool kept_pace = false;
  };
  static bool KeepsPace(const ReplicaStateView& replica, Progress& progress);

  std::map<std::pair<uint64_t, int32_t>, Progress> replicas_;  // by group and node
};

}  // namespace jangada::client
