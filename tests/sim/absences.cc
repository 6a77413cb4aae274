// The part of the nemesis that aims at compaction: a replica stays away for longer than tombstones
// do, and then leads. Meanwhile its partition may be moved off its node and back, so that it
// returns with an old log as a new member. Or a clock is wrong.
#include <algorithm>
#include <utility>

#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {

bool Nemesis::SendAway(const Fault& fault, Random random) {
  constexpr int64_t kCatchUpUs = 1'500'000;
  const server::TopicPartition where = OneOf(swarm_.compaction.Partitions(), random);
  const auto topic = cluster_.Metadata()->FindTopic(where.topic);
  if (topic == nullptr) return false;
  const server::PartitionInfo& partition = topic->partitions[static_cast<size_t>(where.partition)];
  const NodeId victim = OneOf(partition.replicas, random);
  if (partition.replicas.size() < 3 || cluster_.Up() != cluster_.ids()) return false;
  if (!cluster_.node(victim).IsUp()) return false;  // one that joins or leaves is not in ids()
  cluster_.node(victim).Crash(random.Chance(1, 2));
  StartLater(fault, victim);

  const auto ask_after = [&](int64_t delay_us, auto ask, std::optional<Rare> reached) {
    Fault step = fault;
    step.for_us = delay_us;
    Later(step, [this, ask, reached, pick = Random(random.Next())]() mutable {
      const std::vector<NodeId> up = cluster_.Up();
      if (!up.empty()) AskAdmin(OneOf(up, pick), ask, reached);
    });
  };
  const auto move_to = [where](const std::vector<NodeId>& replicas) {
    return [where, replicas](server::Broker& broker, Callback<Status> reply) {
      broker.MovePartition(where, replicas, std::move(reply));
    };
  };
  if (random.Chance(1, 2)) {
    std::vector<NodeId> others = partition.replicas;
    std::erase(others, victim);
    const NodeId spare = OneOf(cluster_.ids(), random);
    if (std::ranges::count(partition.replicas, spare) == 0) others.push_back(spare);
    const bool drops = others.size() < partition.replicas.size();
    const auto has_rot = [this](NodeId id) { return cluster_.node(id).disk().rotten() > 0; };
    if (!drops || !std::ranges::all_of(others, has_rot)) {
      is_dropping_replica_ = drops;
      ask_after(fault.for_us / 10, move_to(others), std::nullopt);
      ask_after(fault.for_us * 9 / 10, move_to(partition.replicas), Rare::kAbsentReplicaAddedAgain);
      Later(fault, [this] { is_dropping_replica_ = false; });
    }
  }
  Fault back = fault;
  back.for_us += kCatchUpUs;
  Later(back, [this, where, victim, group = partition.group] {
    const std::optional<NodeId> leader = cluster_.LeaderOf(group);
    if (!leader) return;
    const auto hand_over = [where, victim](server::Broker& broker, Callback<Status> reply) {
      broker.TransferLeadership(where, victim, std::move(reply));
    };
    AskAdmin(*leader, hand_over, Rare::kAbsentReplicaLeads);
  });
  return true;
}

/// Always the same node's, by so much that the others can tell, and only where they are a majority.
bool Nemesis::SetWrongClock(Random random) {
  if (cluster_.ids().size() < 3 || growth_.IsUnderWay()) return false;
  const auto off_ms = static_cast<int64_t>(random.Between(600'000, 7'200'000));
  const uint64_t way = random.Below(3);
  cluster_.node(cluster_.ids().back())
      .clock()
      .Synchronize(way == 0   ? 0
                   : way == 1 ? off_ms
                              : -off_ms);
  return true;
}

}  // namespace jangada::sim
