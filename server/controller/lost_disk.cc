#include "server/controller/lost_disk.h"

#include <algorithm>
#include <string>

namespace jangada::server {

Status CheckDiskIsNotLost(const ClusterMetadata& metadata, NodeId node, const Uuid& disk) {
  if (!metadata.IsLost(disk)) return {};
  return Error{ErrorCode::kPermissionDenied,
               "this disk of node " + std::to_string(node.value()) +
                   " was replaced by an empty one and is refused permanently: start the node with "
                   "its new disk, or with an empty data_dir",
               ErrorReason::kReplaced};
}

Error WasReplaced(NodeId node) {
  return {ErrorCode::kPermissionDenied,
          "node " + std::to_string(node.value()) +
              " was replaced: it belongs to this cluster with another disk now, so leave this "
              "process stopped, or correct its data_dir",
          ErrorReason::kReplaced};
}

std::vector<GroupId> GroupsOf(const ClusterMetadata& metadata, NodeId node) {
  std::vector<GroupId> groups;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      const bool is_member = std::ranges::count(partition.replicas, node) > 0 ||
                             std::ranges::count(partition.leaving, node) > 0;
      if (is_member) groups.push_back(partition.group);
    }
  }
  return groups;
}

bool CanCommitWithout(NodeId lost, NodeId self, const raft::RaftStatus& status,
                      const std::function<bool(NodeId)>& steady) {
  if (status.role != raft::Role::kLeader) return false;
  const auto counts = [&](NodeId node) {
    if (node == lost) return false;
    if (node == self) return status.durable >= status.commit;
    const auto peer = std::ranges::find(status.peers, node, &raft::PeerStatus::node);
    return peer != status.peers.end() && steady(node) && peer->recently_active && peer->intact &&
           !peer->unconfirmed && !peer->needs_snapshot && peer->match >= status.commit;
  };
  const auto has_majority = [&](const std::vector<NodeId>& voters) {
    return static_cast<size_t>(std::ranges::count_if(voters, counts)) > voters.size() / 2;
  };
  const raft::Membership& members = status.membership.membership;
  return has_majority(members.voters) &&
         (members.outgoing.empty() || has_majority(members.outgoing));
}

}  // namespace jangada::server
