// The rules for a disk that an empty one replaces without an operator. They are stricter than those
// of `jangada node remove`: the replacement must cost nothing, so it purges no deleted topic and
// waits wherever the old disk may hold the only copy of something, or a vote that a group needs.
// Pure; any thread.
#pragma once

#include <functional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "raft/raft.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

/// kPermissionDenied for a disk that was replaced. That never ends, so metadata of any age may say
/// it.
Status CheckDiskIsNotLost(const ClusterMetadata& metadata, NodeId node, const Uuid& disk);

/// The refusal of a node that comes with data of this cluster, and whose id another disk has taken.
Error WasReplaced(NodeId node);

/// The groups, those in the trash included, of which `node` is or may still be a member.
std::vector<GroupId> GroupsOf(const ClusterMetadata& metadata, NodeId node);

/// Whether `status`, of the replica on `self`, is that of a leader with a majority apart from
/// `lost` that answers, has lost nothing and holds all that is committed. A joint configuration
/// needs one in both halves (thesis 4.3). Only nodes that are `steady` count.
bool CanCommitWithout(NodeId lost, NodeId self, const raft::RaftStatus& status,
                      const std::function<bool(NodeId)>& steady);

}  // namespace jangada::server
