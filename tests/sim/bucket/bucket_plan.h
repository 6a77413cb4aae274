// What a seed draws of its bucket: the sizes, the tiered topics, the operator and the faults.
#pragma once

#include <string>

#include "tests/sim/swarm.h"

namespace jangada::sim {

class SimBucket;

/// A bucket, in a quarter of the worlds. The others stay as they are.
void ChooseBucket(Random random, bool faults, Swarm* swarm);
std::string DescribeBucket(const Swarm& swarm);

void StrikeBucket(const Fault& fault, NodeId victim, Random random, SimBucket* bucket);

}  // namespace jangada::sim
