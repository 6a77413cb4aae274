#include "server/controller/restored_cluster.h"

#include <memory>
#include <utility>

namespace jangada::server {
namespace {

void CopyAddresses(const NodeInfo& from, NodeInfo* to) {
  to->peer = from.peer;
  to->grpc = from.grpc;
  to->kafka = from.kafka;
  to->http = from.http;
  to->kafka_listeners = from.kafka_listeners;
}

void TakeRestoredIdentity(const Uuid& cluster_id, ClusterMetadata* metadata) {
  metadata->cluster_id = cluster_id;
  metadata->restored = true;
  if (metadata->backup) {  // the original may still own it
    auto backup = std::make_shared<BackupState>(*metadata->backup);
    backup->is_read_only = true;
    metadata->backup = std::move(backup);
  }
  for (auto& [id, node] : metadata->nodes) CopyAddresses(NodeInfo(), &node);
}

}  // namespace

bool PredatesRestore(const ClusterMetadata& metadata, const Uuid& cluster_id) {
  return !cluster_id.IsZero() && !metadata.cluster_id.IsZero() && metadata.cluster_id != cluster_id;
}

Result<int64_t> ApplyRestore(const record::RestoreCluster& command, ClusterMetadata* metadata) {
  if (PredatesRestore(*metadata, command.cluster_id)) {
    TakeRestoredIdentity(command.cluster_id, metadata);
  }
  return 0;
}

ClusterMetadataPtr AsRestored(ClusterMetadataPtr metadata, const Uuid& cluster_id,
                              const NodeInfo& self) {
  if (!PredatesRestore(*metadata, cluster_id)) return metadata;
  ClusterMetadata restored = *metadata;
  TakeRestoredIdentity(cluster_id, &restored);
  const auto own = restored.nodes.find(self.id);
  if (own != restored.nodes.end()) CopyAddresses(self, &own->second);
  return std::make_shared<const ClusterMetadata>(std::move(restored));
}

}  // namespace jangada::server
