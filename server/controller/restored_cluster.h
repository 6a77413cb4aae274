// How a restore shows in the metadata. The folders of a restored cluster have a new cluster id
// (server/node/identity/restore.h), so metadata with another id is from before the restore. The
// controller's leader records the restore before it answers any request, and until then each node
// hides the original's addresses from its own parts and clients. Pure; any thread.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/uuid.h"
#include "server/cluster/cluster_metadata.h"
#include "server/controller/records.h"

namespace jangada::server {

/// `cluster_id`, here and below, is the one in this node's folder; zero if it has none yet.
bool PredatesRestore(const ClusterMetadata& metadata, const Uuid& cluster_id);

/// See ApplyRecord.
Result<int64_t> ApplyRestore(const record::RestoreCluster& command, ClusterMetadata* metadata);

/// Metadata that predates a restore, as it will be once the restore is recorded and the node `self`
/// has registered again. Any other metadata is returned as it is.
ClusterMetadataPtr AsRestored(ClusterMetadataPtr metadata, const Uuid& cluster_id,
                              const NodeInfo& self);

}  // namespace jangada::server
