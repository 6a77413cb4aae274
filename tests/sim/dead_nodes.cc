#include "tests/sim/dead_nodes.h"

#include <algorithm>
#include <vector>

#include "tests/sim/choice.h"

namespace jangada::sim {

std::set<NodeId> ChooseDead(Cluster& cluster, const Swarm& swarm, Random& random) {
  std::set<NodeId> dead;
  for (const NodeId id : cluster.ids()) {
    if (cluster.checker().IsDamaged(id)) return dead;  // it waits for the others to be filled
  }
  const server::ClusterMetadataPtr metadata = cluster.Metadata();
  for (const TopicPlan& topic : swarm.AllTopics()) {
    if (metadata->FindTopic(topic.name) == nullptr) return dead;  // nobody up knows of it yet
  }
  const bool lacks_shards =
      metadata->FindTopic(server::kTransactionsTopic) == nullptr ||
      (swarm.transactions.processors > 0 && metadata->FindTopic(server::kGroupsTopic) == nullptr);
  if (swarm.HasTransactions() && lacks_shards) return dead;
  if (swarm.queues.IsOn() && metadata->FindTopic(server::kGroupsTopic) == nullptr) return dead;
  std::vector<std::vector<NodeId>> electorates;
  for (const GroupId group : metadata->StoredGroups()) {
    electorates.push_back(metadata->FindGroup(group)->replicas);
    std::sort(electorates.back().begin(), electorates.back().end());
    if (cluster.VotersOf(group) != electorates.back()) return dead;  // a change is under way
  }
  const auto controllers = cluster.VotersOf(kControllerGroup);
  if (!controllers) return dead;
  electorates.push_back(*controllers);
  for (size_t tries = 0; tries < 4; ++tries) {
    const NodeId next = OneOf(cluster.ids(), random);
    if (!dead.insert(next).second) continue;
    const bool fits = std::all_of(electorates.begin(), electorates.end(), [&](const auto& voters) {
      const auto lost = std::count_if(voters.begin(), voters.end(),
                                      [&](NodeId voter) { return dead.contains(voter); });
      return static_cast<size_t>(lost) * 2 < voters.size();
    });
    if (!fits) dead.erase(next);
  }
  return dead;
}

}  // namespace jangada::sim
