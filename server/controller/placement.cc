#include "server/controller/placement.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "server/controller/nodes.h"

namespace jangada::server {
namespace {

/// What decides between nodes that suit a partition and its topic equally well.
enum class TieBreak {
  kLeader,    // the fewest replicas in all, then the fewest leaders
  kFollower,  // the fewest replicas, then the most leaders: the others are kept for leading
  kPartners,  // the fewest partitions in common, so that a dead node's load spreads over all others
};

/// What every node already carries, kept up to date while more is placed. One topic at a time is
/// levelled, before the totals: a node may have its share of all partitions, and all or none of a
/// busy topic.
class Load {
 public:
  Load(const ClusterMetadata& metadata, const std::vector<Candidate>& candidates,
       const std::list<Assignment>& under_way = {})
      : candidates_(candidates) {
    std::map<std::string, NodeId> racks;
    for (const auto& [id, node] : metadata.nodes) {
      nodes_[id].rack = node.rack.empty() ? id : racks.try_emplace(node.rack, id).first->second;
    }
    for (const auto& [replicas, count] : metadata.partitions.by_replicas) Count(replicas, count);
    for (const Assignment& assignment : under_way) {
      for (const std::vector<NodeId>& replicas : assignment) Add(replicas);
    }
    for (auto& [id, node] : nodes_) node.topic = {};
  }

  /// From now on partitions of this topic are added and taken. Before that, those of a new topic.
  void Focus(const TopicInfo& topic) {
    if (std::exchange(focus_, &topic) == &topic) return;
    for (auto& [id, node] : nodes_) node.topic = {};
    for (const PartitionInfo& partition : topic.partitions) {
      ++nodes_[partition.replicas.front()].topic.leaders;
      for (const NodeId node : partition.replicas) ++nodes_[node].topic.replicas;
    }
  }

  /// Whether `to` in the place of `from` levels the replicas, and crowds no rack more.
  bool IsBetter(std::vector<NodeId> replicas, NodeId from, NodeId to) const {
    std::erase(replicas, from);
    const std::vector<NodeId> racks = RacksOf(replicas);
    return Of(from).total.replicas > Of(to).total.replicas &&
           std::ranges::count(racks, Of(to).rack) <= std::ranges::count(racks, Of(from).rack);
  }

  void Add(const std::vector<NodeId>& replicas) { Count(replicas, 1); }
  void Take(const std::vector<NodeId>& replicas) { Count(replicas, -1); }

  /// The candidate that suits `replicas` best as one more; nullopt if none is free. It is on a rack
  /// that holds few of them, and has few replicas of the topic.
  std::optional<NodeId> Best(const std::vector<NodeId>& replicas,
                             const std::vector<NodeId>& excluded,
                             TieBreak tie_break = TieBreak::kLeader) const {
    const std::vector<NodeId> racks = RacksOf(replicas);
    using Fit = std::pair<int64_t, int>;
    using Cost = std::tuple<Fit, int, int, int, int, NodeId>;
    std::optional<Cost> best;
    for (const Candidate& candidate : candidates_) {
      const NodeId id = candidate.node;
      if (Contains(replicas, id) || Contains(excluded, id)) continue;
      const Node& node = Of(id);
      const Fit fit{std::ranges::count(racks, node.rack), node.topic.replicas};
      if (best && std::get<Fit>(*best) < fit) continue;
      const int shared = CountShared(id, replicas);
      const Cost cost{fit,
                      tie_break == TieBreak::kPartners ? shared : 0,
                      node.total.replicas,
                      tie_break == TieBreak::kFollower ? -node.total.leaders : node.total.leaders,
                      shared,
                      id};
      if (!best || cost < *best) best = cost;
    }
    if (!best) return std::nullopt;
    return std::get<NodeId>(*best);
  }

  /// Hands leaderships among `placed` from nodes with many to nodes with few. Each handover shrinks
  /// the topic's sum of squares, or keeps that and shrinks the totals', so it ends.
  void LevelLeaders(Assignment* placed) {
    for (bool changed = true; changed;) {
      changed = false;
      for (const Candidate& candidate : candidates_) {
        while (ShedLeader(candidate.node, placed)) changed = true;
      }
    }
  }

  /// Moves the node with the fewest leaderships to the front.
  void PutLeaderFirst(std::vector<NodeId>* replicas) const {
    const auto leader =
        std::ranges::min_element(*replicas, {}, [this](NodeId node) { return Leaders(node); });
    std::rotate(replicas->begin(), leader, leader + 1);
  }

 private:
  struct Counts {
    int replicas = 0;
    int leaders = 0;
  };
  struct Node {
    NodeId rack;  // its first node; a node without a rack stands for itself
    Counts total;
    Counts topic;
  };

  const Node& Of(NodeId id) const {
    static const Node kUnknown;
    const auto found = nodes_.find(id);
    return found == nodes_.end() ? kUnknown : found->second;
  }

  std::vector<NodeId> RacksOf(std::vector<NodeId> nodes) const {
    for (NodeId& node : nodes) node = Of(node).rack;
    return nodes;
  }

  int CountShared(NodeId node, const std::vector<NodeId>& others) const {
    int shared = 0;
    for (const NodeId other : others) {
      const auto found = shared_.find(std::minmax(node, other));
      if (found != shared_.end()) shared += found->second;
    }
    return shared;
  }

  /// Of the topic and in all, if the node got `more`.
  std::pair<int, int> Leaders(NodeId node, int more = 0) const {
    return {Of(node).topic.leaders + more, Of(node).total.leaders + more};
  }

  /// Passes one leadership of `start` to a node that leads fewer even then. They may share no
  /// partition, so this is a breadth-first search for a chain of handovers.
  bool ShedLeader(NodeId start, Assignment* placed) {
    const auto leads_fewer = [&](NodeId node) { return Leaders(node, 1) < Leaders(start); };
    if (std::ranges::none_of(candidates_, leads_fewer, &Candidate::node)) return false;
    std::map<NodeId, std::vector<std::vector<NodeId>*>> led;
    for (std::vector<NodeId>& replicas : *placed) led[replicas.front()].push_back(&replicas);
    std::map<NodeId, std::vector<NodeId>*> reached_by{{start, nullptr}};
    std::vector<NodeId> queue{start};
    for (size_t i = 0; i < queue.size() && queue.size() < candidates_.size(); ++i) {
      for (std::vector<NodeId>* replicas : led[queue[i]]) {
        for (const NodeId node : *replicas) {
          if (reached_by.try_emplace(node, replicas).second) queue.push_back(node);
        }
      }
    }
    NodeId node = std::ranges::min(queue, {}, [this](NodeId one) { return Leaders(one); });
    if (!leads_fewer(node)) return false;
    while (std::vector<NodeId>* const replicas = reached_by[node]) {
      Take(*replicas);
      const auto heir = std::ranges::find(*replicas, std::exchange(node, replicas->front()));
      std::rotate(replicas->begin(), heir, heir + 1);
      Add(*replicas);
    }
    return true;
  }

  void Count(const std::vector<NodeId>& replicas, int by) {
    for (size_t i = 0; i < replicas.size(); ++i) {
      Node& node = nodes_[replicas[i]];
      for (Counts* counts : {&node.total, &node.topic}) {
        counts->replicas += by;
        if (i == 0) counts->leaders += by;
      }
      for (size_t j = 0; j < i; ++j) shared_[std::minmax(replicas[i], replicas[j])] += by;
    }
  }

  const std::vector<Candidate>& candidates_;
  std::map<NodeId, Node> nodes_;
  const TopicInfo* focus_ = nullptr;
  std::map<std::pair<NodeId, NodeId>, int> shared_;
};

/// A partition with fewer would have no majority if a new node failed.
constexpr size_t kLeastReplicasToReplace = 3;

/// The replicas that took the place of a removed node. Where an older release did not record
/// that, those that are older than the partition, yet not among its first voters.
std::vector<NodeId> StandIns(const ClusterMetadata& metadata, const PartitionInfo& partition) {
  if (partition.replicas.size() < kLeastReplicasToReplace) return {};
  if (!partition.stand_ins.empty()) return partition.stand_ins;
  const auto was_there = [&](NodeId id) {
    const NodeInfo* node = metadata.FindNode(id);
    return node != nullptr && !node->disk_id.IsZero() && node->first_group <= partition.group;
  };
  if (std::ranges::all_of(partition.first_voters, was_there)) return {};
  std::vector<NodeId> nodes = partition.replicas;
  std::erase_if(nodes, [&](NodeId node) {
    return !was_there(node) || Contains(partition.first_voters, node);
  });
  return nodes;
}

bool IsAnyReplicaLeaving(const ClusterMetadata& metadata) {
  return std::ranges::any_of(metadata.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.second->partitions,
                               [](const PartitionInfo& one) { return !one.leaving.empty(); });
  });
}

/// The members that are no candidates only because they are down, drained or being stopped. A seed
/// node that died before it registered is among them: a new cluster must work without it.
std::vector<Candidate> UnfitMembers(const ClusterMetadata& metadata,
                                    const std::vector<Candidate>& candidates) {
  std::vector<NodeId> unfit;
  for (const auto& [id, node] : metadata.nodes) {
    const bool is_fit = std::ranges::count(candidates, id, &Candidate::node) > 0;
    if (!is_fit && !metadata.IsLost(node.disk_id)) unfit.push_back(id);
  }
  return Candidates(metadata, unfit);
}

/// Whether `fit` nodes and `unfit` ones can hold more replicas than there are fit nodes.
Status CheckEnoughNodes(const ClusterMetadata& metadata, int32_t fit, int32_t unfit,
                        int32_t replicas) {
  const std::string need = std::to_string(replicas) + " replicas need ";
  if (const int32_t nodes = CountStayingNodes(metadata); replicas > nodes) {
    return Error{ErrorCode::kInvalidArgument,
                 need + "as many nodes, but " +
                     (fit == nodes ? "only " + std::to_string(fit) + " are up"
                                   : "the cluster has only " + std::to_string(nodes)) +
                     ": ask for fewer replicas or start more nodes"};
  }
  if (replicas > fit + unfit) {
    return NotNow(need + "as many nodes, but only " + std::to_string(fit + unfit) +
                  " have joined the cluster: ask for fewer replicas, or start the nodes that have "
                  "not joined yet");
  }
  if (const int32_t majority = (replicas / 2) + 1; fit < majority) {
    return NotNow(need + std::to_string(majority) + " nodes that are up and not drained, but the " +
                  "cluster has " + std::to_string(fit) +
                  ": ask for fewer replicas, start more nodes, or run `jangada node undrain`");
  }
  return {};
}

}  // namespace

std::vector<Candidate> Candidates(const ClusterMetadata& metadata, const std::vector<NodeId>& fit) {
  std::vector<Candidate> candidates;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.removing || node.disk_id.IsZero() || !Contains(fit, id)) continue;
    candidates.push_back({id, node.rack});
  }
  return candidates;
}

Result<Assignment> PlacePartitions(const ClusterMetadata& metadata,
                                   const std::vector<Candidate>& candidates, int32_t partitions,
                                   int32_t replication_factor,
                                   const std::list<Assignment>& under_way,
                                   const TopicInfo* growing) {
  const auto fit = static_cast<int32_t>(candidates.size());
  if (replication_factor <= fit || partitions < 1) {
    return PlaceOnCandidates(metadata, candidates, partitions, replication_factor, under_way,
                             growing);
  }
  const std::vector<Candidate> unfit = UnfitMembers(metadata, candidates);
  TRY(CheckEnoughNodes(metadata, fit, static_cast<int32_t>(unfit.size()), replication_factor));
  TRY_ASSIGN(Assignment placed,
             PlaceOnCandidates(metadata, candidates, partitions, fit, under_way, growing));
  Load load(metadata, unfit, under_way);
  if (growing != nullptr) load.Focus(*growing);
  for (std::vector<NodeId>& replicas : placed) {
    while (std::ssize(replicas) < replication_factor) replicas.push_back(*load.Best(replicas, {}));
    load.Add(replicas);
  }
  return placed;
}

Result<Assignment> PlaceOnCandidates(const ClusterMetadata& metadata,
                                     const std::vector<Candidate>& candidates, int32_t partitions,
                                     int32_t replication_factor,
                                     const std::list<Assignment>& under_way,
                                     const TopicInfo* growing) {
  if (partitions < 1) {
    return Error{ErrorCode::kInvalidArgument, "the number of partitions must be 1 or more"};
  }
  if (replication_factor < 1) {
    return Error{ErrorCode::kInvalidArgument, "the number of replicas must be 1 or more"};
  }
  if (static_cast<size_t>(replication_factor) > candidates.size()) {
    const auto nodes = std::count_if(metadata.nodes.begin(), metadata.nodes.end(),
                                     [](const auto& node) { return !node.second.removing; });
    return Error{
        replication_factor > nodes ? ErrorCode::kInvalidArgument : ErrorCode::kFailedPrecondition,
        std::to_string(replication_factor) + " replicas need as many nodes, but only " +
            std::to_string(candidates.size()) +
            (std::ssize(candidates) == nodes ? " are up: ask for fewer replicas or start more nodes"
                                             : " are up and not drained: ask for fewer replicas, "
                                               "start more nodes, or run `jangada node undrain`")};
  }
  Load load(metadata, candidates, under_way);
  if (growing != nullptr) load.Focus(*growing);
  Assignment placed;
  for (int32_t i = 0; i < partitions; ++i) {
    std::vector<NodeId> replicas{*load.Best({}, {})};
    // Only the last turn of the nodes decides which of them get one replica more.
    const TieBreak tie_break =
        partitions - i > std::ssize(candidates) ? TieBreak::kPartners : TieBreak::kFollower;
    while (std::ssize(replicas) < replication_factor) {
      replicas.push_back(*load.Best(replicas, {}, tie_break));
    }
    load.PutLeaderFirst(&replicas);
    load.Add(replicas);
    placed.push_back(std::move(replicas));
  }
  load.LevelLeaders(&placed);
  return placed;
}

void SpreadLeadersOverShards(size_t shards, Assignment* placed) {
  std::set<NodeId> leaders;
  for (const std::vector<NodeId>& replicas : *placed) leaders.insert(replicas.front());
  std::vector<std::map<NodeId, int>> led_on_shard(shards);
  for (size_t i = 0; i < placed->size(); ++i) {
    // Two turns of the nodes are enough to choose from, and keep the cost linear.
    const auto near =
        std::span(*placed).subspan(i, std::min(2 * leaders.size(), placed->size() - i));
    std::map<NodeId, int>& led = led_on_shard[i % shards];
    const auto best = std::ranges::min_element(
        near, {}, [&led](const std::vector<NodeId>& replicas) { return led[replicas.front()]; });
    ++led[best->front()];
    std::rotate(near.begin(), best, best + 1);
  }
}

record::ReplicaChange ChangeTo(const PartitionInfo& partition, std::vector<NodeId> replicas) {
  const bool returns = std::any_of(replicas.begin(), replicas.end(),
                                   [&](NodeId node) { return Contains(partition.leaving, node); });
  return {partition.group, partition.revision, std::move(replicas), returns};
}

std::vector<record::ReplicaChange> PlanRemoval(const ClusterMetadata& metadata,
                                               const std::vector<Candidate>& candidates,
                                               NodeId node, size_t max_changes) {
  Load load(metadata, candidates);
  std::vector<record::ReplicaChange> changes;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (changes.size() == max_changes) return changes;
      if (!Contains(partition.replicas, node)) continue;
      load.Focus(*topic);
      load.Take(partition.replicas);
      std::vector<NodeId> replicas = partition.replicas;
      std::erase(replicas, node);
      std::vector<NodeId> excluded = partition.leaving;
      excluded.push_back(node);
      auto instead = load.Best(replicas, excluded);
      if (!instead) instead = load.Best(replicas, {node});
      if (instead) replicas.push_back(*instead);
      if (replicas.empty()) {  // nowhere to go: it keeps its only replica
        load.Add(partition.replicas);
        continue;
      }
      if (partition.replicas.front() == node) load.PutLeaderFirst(&replicas);
      load.Add(replicas);
      changes.push_back(ChangeTo(partition, std::move(replicas)));
      if (instead) changes.back().stand_in = *instead;
    }
  }
  return changes;
}

std::vector<record::ReplicaChange> PlanFillUp(const ClusterMetadata& metadata,
                                              const std::vector<Candidate>& candidates,
                                              size_t max_changes) {
  if (metadata.partitions.short_of_replicas == 0) return {};
  Load load(metadata, candidates);
  std::vector<record::ReplicaChange> changes;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (changes.size() == max_changes) return changes;
      const auto wanted = static_cast<size_t>(ReplicationFactorOf(*topic, partition));
      if (partition.replicas.size() >= wanted) continue;
      load.Focus(*topic);
      load.Take(partition.replicas);
      std::vector<NodeId> replicas = partition.replicas;
      while (replicas.size() < wanted) {
        const auto next = load.Best(replicas, partition.leaving);
        if (!next) break;
        replicas.push_back(*next);
      }
      load.PutLeaderFirst(&replicas);  // a node that came back gets its share of leaderships too
      load.Add(replicas);
      if (replicas.size() == partition.replicas.size()) continue;
      changes.push_back(ChangeTo(partition, std::move(replicas)));
    }
  }
  return changes;
}

std::optional<std::vector<record::ReplicaChange>> PlanReplacement(
    const ClusterMetadata& metadata, const std::vector<Candidate>& candidates, NodeId newcomer) {
  std::vector<record::ReplicaChange> changes;
  if (metadata.FindNode(newcomer) == nullptr) return changes;
  const auto is_amiss = [&](const auto& node) {
    return (node.first == newcomer || !node.second.disk_id.IsZero()) &&
           std::ranges::count(candidates, node.first, &Candidate::node) == 0;
  };
  if (std::ranges::any_of(metadata.nodes, is_amiss) || IsAnyReplicaLeaving(metadata))
    return std::nullopt;
  Load load(metadata, candidates);
  // It gets its share of a large topic in any case, so only small ones can level the totals.
  std::multimap<size_t, const TopicInfo*, std::greater<>> largest_first;
  for (const auto& [name, topic] : metadata.topics)
    largest_first.emplace(topic->partitions.size(), topic.get());
  for (const auto& [size, topic] : largest_first) {
    load.Focus(*topic);
    for (const PartitionInfo& partition : topic->partitions) {
      if (changes.size() == kReplacementsAtOnce) return changes;
      std::vector<NodeId> replicas = partition.replicas;
      if (Contains(replicas, newcomer)) continue;
      for (const NodeId stand_in : StandIns(metadata, partition)) {
        if (!load.IsBetter(replicas, stand_in, newcomer)) continue;
        load.Take(replicas);
        std::ranges::replace(replicas, stand_in, newcomer);
        load.PutLeaderFirst(&replicas);
        load.Add(replicas);
        changes.push_back(ChangeTo(partition, replicas));
        break;
      }
    }
  }
  return changes;
}

bool HasStandIns(const ClusterMetadata& metadata) {
  return std::ranges::any_of(metadata.topics, [&](const auto& topic) {
    return std::ranges::any_of(topic.second->partitions, [&](const PartitionInfo& partition) {
      return !StandIns(metadata, partition).empty();
    });
  });
}

bool HoldsPartitions(const ClusterMetadata& metadata, NodeId node) {
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      if (Contains(partition.replicas, node) || Contains(partition.leaving, node)) return true;
    }
  }
  return false;
}

}  // namespace jangada::server
