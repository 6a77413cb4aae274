// A cluster that got its first topic before it had heard from all its nodes waits for its operator
// before it uses what is new. One thread.
#pragma once

#include "tests/sim/cluster.h"

namespace jangada::sim {

/// Asks, again and again, until the cluster has the newest feature level.
void FinalizeUpgrade(Cluster& cluster, Random random);

}  // namespace jangada::sim
