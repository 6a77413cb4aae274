#include "server/controller/default_replicas.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/controller/cluster_changes.h"

namespace jangada::server {
namespace {

/// A node that was admitted and has never started does not count: it may never come.
bool HasThirdNode(const ClusterMetadata& metadata) {
  return std::ranges::count_if(metadata.nodes, [](const auto& node) {
           return !node.second.removing && !node.second.disk_id.IsZero();
         }) >= kUsualReplicas;
}

}  // namespace

bool AwaitsThirdNode(const ClusterMetadata& metadata, int32_t default_factor) {
  return default_factor < kUsualReplicas && metadata.feature_level >= kGrowingReplicasFeatureLevel;
}

void GrowReplicas(const ClusterMetadata& metadata, TopicInfo* topic) {
  if (!topic->awaits_third_node || !HasThirdNode(metadata)) return;
  topic->awaits_third_node = false;
  topic->replication_factor = kUsualReplicas;
  for (PartitionInfo& partition : topic->partitions) {
    if (partition.replication_factor == kUsualReplicas) partition.replication_factor = 0;
  }
}

void GrowReplicas(ClusterMetadata* metadata) {
  if (!HasThirdNode(*metadata)) return;
  for (const auto& topic : metadata->StoredTopics()) {
    if (!topic->awaits_third_node) continue;
    auto grown = std::make_shared<TopicInfo>(*topic);
    GrowReplicas(*metadata, grown.get());
    metadata->PutTopic(std::move(grown));
  }
}

void GrowInternalTopics(ClusterMetadata* metadata) {
  for (const char* name : {kGroupsTopic, kTransactionsTopic}) {
    const auto topic = metadata->FindTopic(name);
    if (!topic || topic->kind == TopicKind::kRecords) continue;
    if (topic->replication_factor >= kUsualReplicas) continue;
    auto marked = std::make_shared<TopicInfo>(*topic);
    marked->awaits_third_node = true;
    GrowReplicas(*metadata, marked.get());
    metadata->PutTopic(std::move(marked));
  }
}

}  // namespace jangada::server
