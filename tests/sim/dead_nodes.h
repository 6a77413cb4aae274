// Which nodes stay dead when all else is mended. One thread.
#pragma once

#include <set>

#include "tests/sim/cluster.h"

namespace jangada::sim {

/// Nodes that may stay dead although everybody else must go on: each group keeps a majority.
std::set<NodeId> ChooseDead(Cluster& cluster, const Swarm& swarm, Random& random);

}  // namespace jangada::sim
