// Whether a cluster may use more of what its programs know than it does, and what keeps it from
// that. Decided by what the nodes told last. Pure; any thread.
#pragma once

#include <map>

#include "base/ids.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/node_status.h"
#include "server/controller/liveness.h"

namespace jangada::server {

/// `nodes` holds the node that asks, too. Every member of the cluster must live and know the level
/// that waits: one that is down may be started with the program that it had.
UpgradeView ExamineUpgrade(const ClusterMetadata& metadata,
                           const std::map<NodeId, NodeView>& nodes);

/// The refusal where there is a hindrance.
Error CannotFinalize(const UpgradeView& upgrade);

/// The refusal of a change that a cluster of level `present` must not record.
Error NeedsFeatureLevel(uint32_t needed, uint32_t present);

/// What this node knows of all nodes, itself included.
std::map<NodeId, NodeView> KnownNodes(const Liveness& liveness, NodeId self, int64_t now_us);

/// Nobody can want to go back to an older program for the sake of what is in it.
bool NeverHeldATopic(const ClusterMetadata& metadata);

}  // namespace jangada::server
