// The nodes that a command is about.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "client/cli/context.h"

namespace jangada::client {

/// Those with these ids, or without any, all that have joined the cluster.
inline Result<std::vector<NodeView>> ChooseNodes(const Context& context,
                                                 const std::vector<int32_t>& ids) {
  TRY_ASSIGN(const ClusterView cluster, context.client.DescribeCluster(context.timeout_ms));
  if (cluster.nodes.empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the node that answers knows no cluster: it has not found one yet, or has lost "
                 "its store; see `jangada status`"};
  }
  std::vector<NodeView> nodes;
  for (const NodeView& node : cluster.nodes) {
    const bool is_named = ids.empty() || std::ranges::find(ids, node.id) != ids.end();
    if (is_named && !node.grpc_address.empty()) nodes.push_back(node);
  }
  for (const int32_t id : ids) {
    if (std::ranges::find(nodes, id, &NodeView::id) != nodes.end()) continue;
    return Error{ErrorCode::kNotFound, "no node " + std::to_string(id) +
                                           " has joined the cluster: see `jangada cluster nodes`"};
  }
  return nodes;
}

}  // namespace jangada::client
