// When an outage may begin, and which nodes it strikes: always a minority. One thread.
#pragma once

#include <optional>

#include "tests/sim/lasting_faults.h"

namespace jangada::sim {

/// Whether each group is led and has the voters that it should have, all of them undamaged. Only
/// then is it known which groups keep a majority. Followers may lag.
bool AreVotersSettled(Cluster& cluster);
/// Whether the controller has as many voters as the nodes allow, and no rack has most of them.
bool IsControllerSpread(Cluster& cluster, const Swarm& swarm);

struct OutageVictims {
  FaultyNodes first;
  /// After these have been unreachable for over a minute, one more voter of the controller fails.
  bool has_further_failure = false;
};
/// REQUIRES: AreVotersSettled.
OutageVictims ChooseVictims(Cluster& cluster, const Swarm& swarm, Random& random);
/// A sound voter of the controller. Empty: the controller has no leader that is sound.
FaultyNodes ChooseFurtherVictim(Cluster& cluster, const LastingFaults& faults, Random& random);

}  // namespace jangada::sim
