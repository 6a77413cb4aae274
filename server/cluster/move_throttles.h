// The throttles of Kafka's reassignments: a rate for each node, and a mark on each move that was
// begun through Kafka's API. Only marked moves are throttled, so a throttle that nobody lifts
// delays no repair and no replacement. A mark names a revision of its partition, and so ends with
// any other change of the replicas.
//
// Both are entries of ClusterMetadata::cluster_configs. There are
// two rates for each node, and marks only for moves under way. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/partition_view.h"

namespace jangada::server {

/// Of ClusterMetadata::cluster_configs; nullopt erases an entry.
using ClusterConfigChanges = std::map<std::string, std::optional<std::string>>;

/// Bytes a second that a node sends to new replicas, and that its new replicas receive.
inline constexpr std::string_view kLeaderThrottle = "leader.replication.throttled.rate";
inline constexpr std::string_view kFollowerThrottle = "follower.replication.throttled.rate";
inline constexpr std::array kThrottles = {kFollowerThrottle, kLeaderThrottle};

/// The entry of one of kThrottles. Without a node: the default of all nodes.
std::string ThrottleKey(std::string_view throttle, std::optional<NodeId> node);
/// nullopt unless it is a number of 0 or more.
std::optional<int64_t> ParseThrottle(std::string_view text);

/// For moves to these replicas that are about to be asked for. It also erases the entries of moves,
/// partitions and nodes that are gone.
ClusterConfigChanges MarkMoves(const ClusterMetadata& metadata,
                               const std::map<TopicPartition, std::vector<NodeId>>& moves);
/// Takes back those of `marks` whose moves were not begun.
ClusterConfigChanges UnmarkRefusedMoves(const ClusterMetadata& metadata,
                                        const ClusterConfigChanges& marks);
/// For a partition whose voters are its replicas.
ClusterConfigChanges UnmarkSettledMoves(const ClusterMetadata& metadata,
                                        const PartitionInfo& partition);

/// Bytes a second for each new replica of the throttled groups that `self` leads or may come to
/// lead. The copies that reach a node share its rate equally, and so do those of the groups `led`.
std::map<GroupId, int64_t> ThrottledCopyRates(const ClusterMetadata& metadata, NodeId self,
                                              const std::set<GroupId>& led);

/// Rates and marks mean nothing to another cluster.
void EraseMoveThrottles(std::map<std::string, std::string>* cluster_configs);

}  // namespace jangada::server
