// A world of three nodes with the product's default options, for tests that measure virtual time.
#pragma once

#include <cstdint>

#include "tests/sim/swarm.h"

namespace jangada::sim {

inline Swarm DefaultNodes(int64_t round_trip_us) {
  for (uint64_t seed = 0;; ++seed) {
    Swarm swarm = MakeSwarm(seed, /*faults=*/false);
    if (swarm.nodes != 3 || swarm.seed_nodes != 3 || swarm.replaced != 0) continue;
    swarm.checks_logs = false;
    swarm.config.raft = server::Config().raft;
    swarm.config.storage.checkpoint_bytes = server::Config().storage.checkpoint_bytes;
    swarm.config.storage.cache_bytes = 64 << 20;
    swarm.base = {};
    swarm.call_jitter_us = 0;
    swarm.weather = {.min_delay_us = round_trip_us / 2, .max_delay_us = round_trip_us / 2};
    return swarm;
  }
}

}  // namespace jangada::sim
