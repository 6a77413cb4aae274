// StopObstacle: why a Raft group would pause or stand still if this node stopped, and the sentences
// that say so. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/broker/maintenance.h"
#include "server/cluster/node_status.h"
#include "server/cluster/partition_view.h"

namespace jangada::server {

struct StopObstacle {
  enum class Kind {  // the worst first
    kTooFewReplicas,
    kNodeDown,
    kNodeDrained,
    kNodeImpaired,  // its disk hangs, or its replica is being repaired
    // These pass by themselves, mostly within moments.
    kNoLeader,
    kBehind,
    kLedHere,
    kSlightlyBehind,  // worth a short wait, but no reason to refuse a stop
  };
  Kind kind = Kind::kNoLeader;
  NodeId node;  // the other node that it is about, if any

  bool Passes() const { return kind >= Kind::kNoLeader; }
  friend auto operator<=>(const StopObstacle&, const StopObstacle&) = default;
};

/// This node, and what the others last reported.
struct StopView {
  NodeId self;
  std::map<NodeId, NodeView> nodes;
};

/// By the nodes alone: whether a majority of `voters` is left.
std::optional<StopObstacle> JudgeVoters(const StopView& view, GroupId group,
                                        const std::vector<NodeId>& voters);

/// How far the replicas that are left should be: each a FurthestIndex.
struct StopGoals {
  uint64_t first = 0;   // when the check began: a replica below it has not caught up
  uint64_t recent = 0;  // a moment ago: a replica below it would make producers pause
};

/// By the leader's answer: whether the majority that is left holds the log up to the goals.
std::optional<StopObstacle> JudgeReplicas(const StopView& view, const PartitionView& partition,
                                          const StopGoals& goals);

/// The names of the groups that each obstacle concerns.
using StopObstacles = std::map<StopObstacle, std::vector<std::string>>;
inline constexpr const char* kControllerName = "the controller";

StopVerdict VerdictOn(const StopObstacles& obstacles);

}  // namespace jangada::server
