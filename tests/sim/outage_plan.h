// Draws which worlds have an outage (outage.h), and which of those have racks. Plain function.
#pragma once

#include "base/random.h"
#include "tests/sim/swarm.h"

namespace jangada::sim {

/// REQUIRES: all else of the swarm is drawn. A world with racks keeps little of that.
void ChooseOutage(Random random, Swarm* swarm);

}  // namespace jangada::sim
