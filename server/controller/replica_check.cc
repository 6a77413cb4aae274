// CheckReplicas of apply_record.h, which requests and records both pass.
#include <set>
#include <vector>

#include "server/controller/apply_record.h"
#include "server/controller/nodes.h"

namespace jangada::server {

Status CheckReplicas(const ClusterMetadata& metadata, const std::vector<NodeId>& replicas,
                     const std::vector<NodeId>& present) {
  if (replicas.empty()) {
    return Error{ErrorCode::kInvalidArgument, "a partition needs at least one replica"};
  }
  std::set<NodeId> seen;
  for (const NodeId node : replicas) {
    const NodeInfo* info = metadata.FindNode(node);
    if (info == nullptr || info->disk_id.IsZero()) {
      return Error{ErrorCode::kInvalidArgument,
                   Name(node) +
                       " is not a member that can hold replicas: see `jangada cluster "
                       "nodes`"};
    }
    if (info->removing && !Contains(present, node)) {
      return Error{ErrorCode::kFailedPrecondition,
                   Name(node) + " is being removed and gets no replicas"};
    }
    if (!seen.insert(node).second) {
      return Error{ErrorCode::kInvalidArgument,
                   Name(node) + " appears twice among the replicas of one partition"};
    }
  }
  return {};
}

}  // namespace jangada::server
