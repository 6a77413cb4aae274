// A run in which an overload passes. Three nodes with default options hold hundreds of partitions
// and take a few records a second. Their links carry that with ease, but not a heartbeat of each
// group in each interval. Then the network stalls, or a node is away, for some seconds. Afterwards
// the checker `overload` demands that the cluster serves again by itself, and stays calm.
//
// The checkers of the other runs look at every group after every turn, which is too slow here. This
// run checks only that no acknowledged record is lost. One thread.
#pragma once

#include <cstdint>

#include "tests/sim/run.h"
#include "tests/sim/swarm.h"

namespace jangada::sim {

/// Of seeds with faults.
bool IsOverloadSeed(uint64_t seed);
Swarm MakeOverloadSwarm(uint64_t seed);
Outcome RunOverloadSeed(uint64_t seed);

}  // namespace jangada::sim
