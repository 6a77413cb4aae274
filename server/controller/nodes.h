// What the controller's decisions ask and say about nodes. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace jangada::server {

inline std::string Name(NodeId node) { return "node " + std::to_string(node.value()); }

inline bool Contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

/// The refusal of a request that may succeed in another state of the cluster.
inline Error NotNow(std::string sentence) {
  return {ErrorCode::kFailedPrecondition, std::move(sentence)};
}

}  // namespace jangada::server
