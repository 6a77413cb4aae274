#include "tests/sim/outage_plan.h"

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

/// Large worlds are costly, so none is among the first seeds, which the tests run at every change.
constexpr uint64_t kFirstLargeSeed = 200;

int NodesInRacks(Random& random, uint64_t seed) {
  const uint64_t few = random.Between(7, 9);
  const bool is_large = seed >= kFirstLargeSeed && random.Chance(1, 3);
  return static_cast<int>(is_large ? random.Between(9, 15) : few);
}

/// Seven to fifteen nodes in three racks. Their outage may last for minutes of virtual time, so
/// they have slow heartbeats, few clients and a short phase of passing faults.
void MakeRackWorld(Random& random, Swarm* swarm) {
  swarm->outage.racks = 3;
  swarm->nodes = swarm->seed_nodes = NodesInRacks(random, swarm->seed);
  swarm->replaced = 0;
  swarm->shards = 1;
  swarm->drift_ppm.resize(static_cast<size_t>(swarm->nodes));
  swarm->config.cluster.seed_nodes.clear();
  for (int i = 1; i <= swarm->nodes; ++i) {
    swarm->config.cluster.seed_nodes.push_back({NodeId(i), {"node-" + std::to_string(i), 6092}});
  }
  swarm->config.raft.heartbeat_ms = 250;
  swarm->config.raft.election_timeout_ms = 1'000;
  swarm->config.raft.disk_stall_ms = server::Config::Raft().disk_stall_ms;

  swarm->theme = Theme::kNone;
  swarm->safety_us = 6 * kSecond;
  std::erase_if(swarm->faults, [swarm](const Fault& fault) {
    return fault.at_us >= swarm->safety_us || fault.kind >= FaultKind::kAbsence;
  });
  for (size_t i = 0; i < swarm->faults.size(); ++i) swarm->faults[i].id = static_cast<int>(i) + 1;

  swarm->topics.resize(1);
  swarm->topics.front().partitions = std::min(swarm->topics.front().partitions, 2);
  swarm->producers = swarm->consumers = 1;
  swarm->plain_producers = swarm->metadata_clients = swarm->groups = 0;
  swarm->think_us = kSecond;
  swarm->transactions = {};
  swarm->compaction = {};
  swarm->queues = {};
  swarm->mirrors = false;
}

}  // namespace

void ChooseOutage(Random random, Swarm* swarm) {
  // The judges of a bucket know every transaction and group, and would not know those of the
  // probes.
  if (swarm->nodes < 3 || swarm->bucket.is_on || !random.Chance(1, 3)) return;
  swarm->outage.is_on = true;
  swarm->outage.client_timeout_us = random.Chance(1, 2) ? 4 * kSecond : 12 * kSecond;
  if (random.Chance(1, 4)) MakeRackWorld(random, swarm);
  // The clients work on during the outage, and a run has only so many events.
  swarm->think_us = std::max(swarm->think_us, 100 * kMs);
  if (!swarm->HasTransactions()) swarm->config.transactions.partitions = 1;
  if (swarm->groups > 0) return;
  server::Config::Groups& groups = swarm->config.groups;
  groups.partitions = 1;
  groups.initial_rebalance_delay_ms = 0;
  groups.min_session_timeout_ms = 300;
}

}  // namespace jangada::sim
