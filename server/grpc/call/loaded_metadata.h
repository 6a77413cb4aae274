// A node that has crashed may know nothing of its cluster until the controller has a leader again.
// A list from such a node would say that the cluster is empty. Pure; any thread.
#pragma once

#include "base/result.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server::grpc_api {

/// kUnavailable until the node has loaded some version of the metadata.
inline Status CheckLoaded(const ClusterMetadata& metadata) {
  if (!metadata.nodes.empty() || !metadata.topics.empty()) return {};
  return Error{ErrorCode::kUnavailable,
               "This node has not reached the controller since its start; try another node, or run "
               "`jangada status`."};
}

}  // namespace jangada::server::grpc_api
