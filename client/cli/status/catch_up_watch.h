// CatchUpWatch: tells from successive looks at partitions whether their replicas keep pace. A
// leader calls a replica caught up within 100 entries, which can be 100 MB; if the next node
// stopped then, producers would wait until that is copied. A replica keeps pace once it holds what
// the best one held at the look before. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "jangada/cluster.h"

namespace jangada::client {

class CatchUpWatch {
 public:
  /// Whether every replica has kept pace by now.
  bool Look(const std::vector<PartitionStateView>& partitions);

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
