#include "server/controller/removal.h"

#include <algorithm>
#include <string>

#include "server/controller/controller_members.h"
#include "server/controller/nodes.h"

namespace jangada::server {
namespace {

/// How many of some members are up.
struct Quorum {
  Quorum(const std::vector<NodeId>& members, const std::vector<NodeId>& live)
      : size(members.size()) {
    up = static_cast<size_t>(std::count_if(members.begin(), members.end(),
                                           [&](NodeId node) { return Contains(live, node); }));
  }
  bool holds() const { return up > size / 2; }
  /// "only 1 of 2 replicas of partition orders/0"
  std::string Of(const std::string& what) const {
    return "only " + std::to_string(up) + " of " + std::to_string(size) + " " + what;
  }

  size_t size = 0;
  size_t up = 0;
};

Error NoMajorityWithout(NodeId node, const std::string& rest) {
  return NotNow("without " + Name(node) + " " + rest +
                " would be up, which is no majority: start the nodes that are down, or remove them "
                "first");
}

/// The replicas that a partition would have: another node in the place of this one, if one is free.
std::vector<NodeId> ReplicasWithout(NodeId node, const std::vector<NodeId>& replicas,
                                    const std::vector<Candidate>& candidates) {
  std::vector<NodeId> rest = replicas;
  std::erase(rest, node);
  const auto heir = std::find_if(candidates.begin(), candidates.end(), [&](const Candidate& one) {
    return !Contains(replicas, one.node);
  });
  if (heir != candidates.end()) rest.push_back(heir->node);
  return rest;
}

/// The way out of a move to nodes that are down.
Error MoveBackFirst(const RemovalView& view, const std::string& topic,
                    const PartitionInfo& partition) {
  std::vector<NodeId> nodes = partition.replicas;
  nodes.insert(nodes.end(), partition.leaving.begin(), partition.leaving.end());
  std::erase_if(nodes, [&](NodeId node) {
    return !Contains(view.live, node) || view.metadata.FindNode(node)->removing;
  });
  nodes.resize(std::min(nodes.size(), partition.replicas.size()));
  std::string list;
  for (const NodeId node : nodes) list += (list.empty() ? "" : ",") + std::to_string(node.value());
  const std::string number = std::to_string(partition.partition);
  return NotNow("partition " + topic + "/" + number +
                " is moving to nodes that are down: start them, or first run `jangada partition "
                "move " +
                topic + " " + number + " --replicas " + (list.empty() ? "NODE,..." : list) + "`");
}

Status CheckPartition(NodeId node, const RemovalView& view, const std::string& topic,
                      const PartitionInfo& partition) {
  const std::string which = "partition " + topic + "/" + std::to_string(partition.partition);
  const std::vector<NodeId>& replicas = partition.replicas;
  const std::string before =
      ", or, if its disks are lost for good, run `jangada recover`, before " + Name(node) +
      " is removed";
  const bool is_up = Contains(view.live, node);
  if (Contains(partition.leaving, node) && !is_up && !view.has_leader(partition.group)) {
    return NotNow(which + " is still moving away from " + Name(node) +
                  ", and has no leader without it: start it" + before);
  }
  if (!Contains(replicas, node)) return {};
  const std::vector<NodeId> rest = ReplicasWithout(node, replicas, view.candidates);
  if (rest.empty() && is_up) {
    return NotNow(
        Name(node) + " holds the only replica of " + which +
        ", and no other node is up to take it: start one, or delete the topic with --purge");
  }
  // Once they were changed, `replicas` are a wish: who is down among them may not vote yet. A
  // leader shows that those who do have a majority.
  const bool moves_with_leader =
      partition.revision > kFirstRevision && view.has_leader(partition.group);
  if (const Quorum now(replicas, view.live); !now.holds() && !moves_with_leader) {
    return NotNow(now.Of("replicas of " + which) +
                  " are up, which is no majority: start a node that holds it" + before);
  }
  const Quorum later(rest, view.live);
  if (later.holds()) return {};
  if (moves_with_leader && !Quorum(replicas, view.live).holds()) {
    return MoveBackFirst(view, topic, partition);
  }
  return NoMajorityWithout(node, later.Of("replicas of " + which));
}

Status CheckController(NodeId node, const RemovalView& view) {
  ClusterMetadata without = view.metadata;
  const auto leaving = without.nodes.find(node);
  if (leaving == without.nodes.end() || !Contains(view.controller_voters, node)) return {};
  leaving->second.removing = true;
  const ControllerMembers members =
      PlaceController(without, {.voters = view.controller_voters, .live = view.live});
  const Quorum later(members.voters, view.live);
  if (members.voters.empty() || later.holds()) return {};
  return NoMajorityWithout(node, later.Of("voters of the controller"));
}

}  // namespace

Status CheckRemoval(NodeId node, const RemovalView& view) {
  for (const auto& [name, topic] : view.metadata.topics) {
    for (const PartitionInfo& partition : topic->partitions) {
      TRY(CheckPartition(node, view, name, partition));
    }
  }
  return CheckController(node, view);
}

std::vector<Uuid> TrashBlockingRemoval(NodeId node, const RemovalView& view) {
  const auto blocks = [&](const PartitionInfo& partition) {
    return !CheckPartition(node, view, "", partition).ok();
  };
  std::vector<Uuid> ids;
  for (const auto& [id, topic] : view.metadata.trash) {
    if (std::any_of(topic->partitions.begin(), topic->partitions.end(), blocks)) ids.push_back(id);
  }
  return ids;
}

}  // namespace jangada::server
