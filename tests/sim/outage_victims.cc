#include "tests/sim/outage_victims.h"

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

/// One of the faults that are listed before `end`.
LastingFault FaultBefore(LastingFault end, Random& random) {
  return static_cast<LastingFault>(random.Below(static_cast<uint64_t>(end)));
}

std::vector<NodeId> ControllerVoters(Cluster& cluster) {
  return cluster.VotersOf(kControllerGroup).value_or(std::vector<NodeId>());
}

/// In a random order, but in half of the cases the controller's leader comes first.
std::vector<NodeId> InOrderOfFailure(Cluster& cluster, std::vector<NodeId> nodes, Random& random) {
  nodes = Shuffled(std::move(nodes), random);
  const auto leader =
      std::ranges::find(nodes, cluster.LeaderOf(kControllerGroup).value_or(NodeId()));
  if (random.Chance(1, 2) && leader != nodes.end()) std::rotate(nodes.begin(), leader, leader + 1);
  return nodes;
}

/// Racks with more voters of the controller are lost more often.
FaultyNodes LoseRack(Cluster& cluster, const Swarm& swarm, Random& random) {
  const std::string rack = swarm.RackOf(OneOf(ControllerVoters(cluster), random));
  const LastingFault fault = OneOf<LastingFault>(
      {LastingFault::kKilled, LastingFault::kPoweredOff, LastingFault::kCutOffTogether}, random);
  FaultyNodes victims;
  for (const NodeId node : cluster.ids()) {
    if (swarm.RackOf(node) == rack) victims[node] = fault;
  }
  return victims;
}

}  // namespace

bool AreVotersSettled(Cluster& cluster) {
  const server::ClusterMetadataPtr metadata = cluster.Metadata();
  std::vector<GroupId> groups = metadata->StoredGroups();
  groups.push_back(kControllerGroup);
  return std::ranges::all_of(groups, [&](GroupId group) {
    const std::optional<std::vector<NodeId>> voters = cluster.VotersOf(group);
    if (!voters) return false;
    if (group != kControllerGroup &&
        !std::ranges::is_permutation(*voters, metadata->FindGroup(group)->replicas)) {
      return false;
    }
    return std::ranges::all_of(*voters, [&](NodeId id) {
      SimNode& node = cluster.node(id);
      if (!node.IsUp() || node.IsDiskHung() || cluster.checker().IsDamaged(id)) return false;
      const server::Replica* const replica = node.FindReplica(group);
      if (replica == nullptr) return false;
      const raft::RaftStatus status = replica->status();
      return !status.repairing && status.membership.membership.IsVoter(id);
    });
  });
}

bool IsControllerSpread(Cluster& cluster, const Swarm& swarm) {
  const std::vector<NodeId> voters = ControllerVoters(cluster);
  if (voters.size() < (swarm.nodes < 5 ? 3U : 5U)) return false;
  return swarm.outage.racks == 0 || std::ranges::all_of(voters, [&](NodeId voter) {
           const auto shares_rack = [&](NodeId other) {
             return swarm.RackOf(other) == swarm.RackOf(voter);
           };
           return 2 * std::ranges::count_if(voters, shares_rack) < std::ssize(voters);
         });
}

OutageVictims ChooseVictims(Cluster& cluster, const Swarm& swarm, Random& random) {
  const auto most = static_cast<size_t>(swarm.nodes - 1) / 2;
  OutageVictims victims;
  if (swarm.outage.racks == 0) {
    std::vector<NodeId> nodes = InOrderOfFailure(cluster, cluster.ids(), random);
    nodes.resize(random.Between(1, most));
    for (const NodeId node : nodes) victims.first[node] = FaultBefore(LastingFault::kCount, random);
    return victims;
  }
  if (random.Chance(3, 4)) {
    cluster.reached().Count(Rare::kRackLost);
    victims.first = LoseRack(cluster, swarm, random);
    victims.has_further_failure = victims.first.size() < most && random.Chance(1, 2);
    return victims;
  }
  std::vector<NodeId> voters = InOrderOfFailure(cluster, ControllerVoters(cluster), random);
  voters.resize(std::min<size_t>(voters.size(), 2));
  for (const NodeId node : voters) {
    victims.first[node] = FaultBefore(LastingFault::kStalledDisk, random);
  }
  victims.has_further_failure = true;
  return victims;
}

FaultyNodes ChooseFurtherVictim(Cluster& cluster, const LastingFaults& faults, Random& random) {
  const std::optional<NodeId> leader = cluster.LeaderOf(kControllerGroup);
  if (!leader || !faults.IsSound(*leader)) return {};
  std::vector<NodeId> voters =
      cluster.node(*leader).FindReplica(kControllerGroup)->status().membership.membership.voters;
  std::erase_if(voters, [&](NodeId node) { return !faults.IsSound(node); });
  if (voters.empty()) return {};
  const NodeId victim = InOrderOfFailure(cluster, voters, random).front();
  // With kCutOffTogether it would expect links to the first victims, which stay cut.
  LastingFault fault = FaultBefore(LastingFault::kCount, random);
  if (fault == LastingFault::kCutOffTogether) fault = LastingFault::kCutOff;
  return {{victim, fault}};
}

}  // namespace jangada::sim
