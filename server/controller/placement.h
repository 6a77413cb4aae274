// Placement: which nodes hold a partition. Pure: the same input gives the same answer. Replicas of
// a partition stand on different nodes and on as many racks as there are. Within that, each topic's
// replicas and preferred leaders (replicas[0]) are spread evenly, and what does not divide evenly
// goes to the nodes that have the fewest in all.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/controller/records.h"

namespace jangada::server {

/// A node that may get replicas: registered, live, not being removed.
struct Candidate {
  NodeId node;
  std::string rack;
};

/// The candidates in the metadata among `fit` nodes, sorted by id.
std::vector<Candidate> Candidates(const ClusterMetadata& metadata, const std::vector<NodeId>& fit);

using Assignment = std::vector<std::vector<NodeId>>;  // the replicas of some partitions

/// `partitions` lists of `replication_factor` nodes each, in view of what the metadata already
/// placed, and of what is `under_way` to be placed. Where the candidates are too few, members that
/// are down or drained get the remaining replicas: a minority, and never the preferred leader.
/// `growing`: the topic that gets them, unless it is new.
/// kInvalidArgument: the cluster has too few nodes. kFailedPrecondition: too few of them are fit.
Result<Assignment> PlacePartitions(const ClusterMetadata& metadata,
                                   const std::vector<Candidate>& candidates, int32_t partitions,
                                   int32_t replication_factor,
                                   const std::list<Assignment>& under_way = {},
                                   const TopicInfo* growing = nullptr);

/// The same, but every replica is on a candidate.
Result<Assignment> PlaceOnCandidates(const ClusterMetadata& metadata,
                                     const std::vector<Candidate>& candidates, int32_t partitions,
                                     int32_t replication_factor,
                                     const std::list<Assignment>& under_way = {},
                                     const TopicInfo* growing = nullptr);

/// Reorders new partitions, so that those which a node leads are spread over all its shards.
/// Consecutive partitions go to consecutive shards, and nodes take turns in leading them: left so,
/// each of 3 nodes would lead on only 4 of its 12 shards.
void SpreadLeadersOverShards(size_t shards, Assignment* placed);

/// The change of a partition's replicas to these, from what the metadata says of it now.
record::ReplicaChange ChangeTo(const PartitionInfo& partition, std::vector<NodeId> replicas);

/// For every partition that has `node`: another node in its place where one is free, one that is
/// leaving where no other is (its replacement may never come), none where not. A
/// partition whose only replica it is and for which no other node is free stays as it is.
std::vector<record::ReplicaChange> PlanRemoval(const ClusterMetadata& metadata,
                                               const std::vector<Candidate>& candidates,
                                               NodeId node, size_t max_changes);

/// For partitions with fewer replicas than their topic asks for: candidates that are neither
/// replicas nor leaving, with their share of each topic's preferred leaders.
std::vector<record::ReplicaChange> PlanFillUp(const ClusterMetadata& metadata,
                                              const std::vector<Candidate>& candidates,
                                              size_t max_changes);

/// The next few replicas that a new node takes over from those that stood in for a removed one,
/// with its share of their leaders. Only of partitions that would survive its failure. Empty: it
/// has them all. nullopt: not now, because replicas are moving or a node is no candidate.
inline constexpr size_t kReplacementsAtOnce = 4;
std::optional<std::vector<record::ReplicaChange>> PlanReplacement(
    const ClusterMetadata& metadata, const std::vector<Candidate>& candidates, NodeId newcomer);

/// Whether PlanReplacement may find something for a new node.
bool HasStandIns(const ClusterMetadata& metadata);

/// Whether some partition has `node` as a replica, or as one that is leaving.
bool HoldsPartitions(const ClusterMetadata& metadata, NodeId node);

}  // namespace jangada::server
