#include "server/node/identity/node_use.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/backup_state.h"

namespace jangada::server {
namespace {

NodeUse UseOfLog(const ReplicatedLog* hosted) {
  if (hosted == nullptr) return NodeUse::kUnknown;
  return hosted->replica().log_end_offset() > 0 ? NodeUse::kUsed : NodeUse::kUnused;
}

NodeUse UseOfAll(const std::vector<NodeUse>& logs) {
  if (std::ranges::count(logs, NodeUse::kUsed) > 0) return NodeUse::kUsed;
  return std::ranges::count(logs, NodeUse::kUnknown) > 0 ? NodeUse::kUnknown : NodeUse::kUnused;
}

}  // namespace

bool ShowsUse(const ClusterMetadata& metadata) {
  return metadata.nodes.size() > 1 || !metadata.deleted_topics.empty() || metadata.restored ||
         (metadata.backup != nullptr && metadata.backup->restore.has_value());
}

void FindNodeUse(const ClusterMetadata& metadata, ReplicaManager& replicas,
                 Callback<NodeUse> done) {
  if (ShowsUse(metadata)) return done(NodeUse::kUsed);
  std::vector<GroupId> partitions;
  for (const auto& topic : metadata.StoredTopics()) {
    if (topic->kind != TopicKind::kRecords) continue;
    for (const PartitionInfo& partition : topic->partitions) partitions.push_back(partition.group);
  }
  if (partitions.empty()) return done(NodeUse::kUnused);
  Executor& home = replicas.controller_host().shard();
  std::vector<Callback<NodeUse>> replies = Gather<NodeUse>(
      partitions.size(), [&home, done = std::move(done)](std::vector<NodeUse> logs) mutable {
        home.Post([use = UseOfAll(logs), done = std::move(done)]() mutable { done(use); });
      });
  for (size_t i = 0; i < partitions.size(); ++i) {
    replicas.With(partitions[i], [reply = std::move(replies[i])](ReplicatedLog* hosted) mutable {
      reply(UseOfLog(hosted));
    });
  }
}

}  // namespace jangada::server
