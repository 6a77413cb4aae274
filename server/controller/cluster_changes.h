// What clients ask of the cluster as a whole, for the controller to decide: plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/producer_identity.h"

namespace jangada::server {

/// As a replication factor: DefaultReplicasOf the cluster, once the node that is asked knows it.
inline constexpr int32_t kDefaultReplicas = 0;
inline constexpr int32_t kUsualReplicas = 3;

/// How many replicas a topic gets at once by default: three, or as many as there are nodes. Seed
/// nodes count from the beginning: a topic that is asked for while they start waits for them.
inline int32_t DefaultReplicasOf(const ClusterMetadata& metadata) {
  return std::clamp(CountStayingNodes(metadata), 1, kUsualReplicas);
}

/// How many it is to have in the end. That is more while a node is out to get a new disk, which
/// shows in the node itself or in topics that ask for more replicas than there are nodes.
/// PlanFillUp adds the missing replicas when the node is back.
inline int32_t WantedReplicasOf(const ClusterMetadata& metadata) {
  auto wanted = static_cast<int32_t>(std::ranges::count_if(metadata.nodes, [&](const auto& node) {
    return !node.second.removing || metadata.IsLost(node.second.disk_id);
  }));
  for (const auto& [name, topic] : metadata.topics) {
    if (wanted >= kUsualReplicas) break;
    wanted = std::max(wanted, topic->replication_factor);
  }
  return std::clamp(wanted, 1, kUsualReplicas);
}

struct CreateTopic {
  std::string name;
  /// Of each other kind there is one, which the broker makes itself.
  TopicKind kind = TopicKind::kRecords;
  int32_t partitions = 1;
  int32_t replication_factor = 1;
  /// Optional manual placement, one list a partition; partitions and replication_factor are then
  /// ignored.
  std::vector<std::vector<NodeId>> assignment;
  std::map<std::string, std::string> configs;
  int64_t timeout_us = 10'000'000;  // for the leaders to be ready to serve
  bool validate_only = false;
};

/// More partitions for a topic.
struct NewPartitions {
  std::string topic;
  int32_t total = 0;  // afterwards
  /// Optional manual placement of the new ones, one list each, in order; empty: they are placed.
  std::vector<std::vector<NodeId>> assignment;
};

}  // namespace jangada::server
