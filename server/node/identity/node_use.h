// NodeUse: whether anybody may depend on a node's cluster. On the controller's executor.
#pragma once

#include <cstdint>

#include "base/callback.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

class ReplicaManager;

enum class NodeUse : uint8_t {
  kUnused,   // the node is alone, has never stored a record, and has never begun a restore
  kUsed,     // any other node
  kUnknown,  // some of its partitions have not started
};

/// Whether the metadata alone rules out kUnused. A deleted topic does, as it may have had records.
bool ShowsUse(const ClusterMetadata& metadata);

/// `done` runs on the controller's executor, perhaps within the call.
void FindNodeUse(const ClusterMetadata& metadata, ReplicaManager& replicas, Callback<NodeUse> done);

}  // namespace jangada::server
