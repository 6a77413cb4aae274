// Plans that even out a cluster, or give a topic another number of replicas. Pure: the same layout
// gives the same plan, and a layout that a plan has balanced needs no further move.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/cluster.h"

namespace jangada::client {

/// Where replicas are, and how large.
struct Layout {
  struct Node {
    NodeView view;
    std::string trouble = {};  // why it gets nothing: "down"; empty: it is available
  };
  struct Partition {
    TopicPartition where;
    std::vector<int32_t> replicas;  // the preferred leader first; all of them are in `nodes`
    int64_t bytes = 0;              // of one replica
  };
  std::map<int32_t, Node> nodes;
  std::vector<Partition> partitions;
};

struct Move {
  TopicPartition where;
  std::vector<int32_t> from;
  std::vector<int32_t> to;
  int64_t copies = 0;      // nodes that get a replica
  int64_t copy_bytes = 0;  // to all of them
};

struct NodeLoad {
  int64_t leaders = 0;  // preferred
  int64_t replicas = 0;
  int64_t bytes = 0;
};

struct BalancePlan {
  std::vector<Move> moves;  // those that copy nothing first, then the small ones
  std::map<int32_t, NodeLoad> before;
  std::map<int32_t, NodeLoad> after;
};

/// The goals, of which none is given up for a later one: each partition on as many racks as there
/// are; each topic's leaders, and therefore its replicas, spread evenly; the nodes' bytes within a
/// tenth of their mean of each other; the nodes' total numbers of replicas and leaders even. No
/// node gains more than half of its free space. `topics`: those that may change; none: all.
/// `leaders_only`: nothing is copied.
BalancePlan PlanBalance(Layout layout, const std::vector<std::string>& topics, bool leaders_only);

/// Adds or drops replicas by the same goals, and moves none; nodes in trouble are dropped first.
/// kInvalidArgument: the cluster has too few nodes; kFailedPrecondition: too few can take one.
Result<BalancePlan> PlanReplicas(Layout layout, const std::vector<std::string>& topics,
                                 int32_t replicas);

}  // namespace jangada::client
