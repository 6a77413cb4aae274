// Removal: whether a node can be taken out of a cluster now. Every group must be able to let it go:
// with a majority that is up today, and with one among those that remain. Otherwise the removal
// would never end, and what is down could not be removed in its place. Pure.
#pragma once

#include <functional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/controller/placement.h"

namespace jangada::server {

struct RemovalView {
  const ClusterMetadata& metadata;
  const std::vector<Candidate>& candidates;  // for replicas in the node's place
  const std::vector<NodeId>& live;
  const std::vector<NodeId>& controller_voters;
  std::function<bool(GroupId)> has_leader;  // of a partition
};

/// kFailedPrecondition: says which group can't spare the node, and what to do first.
Status CheckRemoval(NodeId node, const RemovalView& view);

/// The deleted topics that fail the same check. They are purged with the removal of a node that is
/// down, because deleting a topic is how an operator gets it out of a removal's way.
std::vector<Uuid> TrashBlockingRemoval(NodeId node, const RemovalView& view);

}  // namespace jangada::server
