// Rot on several replicas at once, and the demand that comes with it: every entry that keeps a
// sound copy is whole again on every replica after one scrub.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/random.h"

namespace jangada::sim {

class Cluster;

/// One of `groups`, with a liking for one that is compacted. REQUIRES: there are some.
GroupId GroupToStrike(Cluster& cluster, const std::vector<GroupId>& groups, Random& random);

/// Damages one entry on one node. False if the node holds none of the group that was drawn.
bool RotOneEntry(Cluster& cluster, NodeId victim, Random random);

/// Damages committed entries of one group on all its voters, the leader too. Each entry keeps a
/// sound copy, and no log loses its end. False: no group can bear that now.
bool ScatterRot(Cluster& cluster, Random random);

/// Errors that look like rot and are none. The node's next few reads fail. Or all its reads of
/// entries fail during a scrub, also those with which the store confirms a suspicion.
void FailReads(Cluster& cluster, NodeId victim, Random random);

/// As `jangada node scrub` on every node that runs.
void ScrubAll(Cluster& cluster);
/// As `jangada node erase`, which destroys bytes beside those that a repair may need.
void EraseAll(Cluster& cluster);

/// A node that runs and holds a damaged entry; empty: none does.
std::string WhoHoldsRot(Cluster& cluster);

}  // namespace jangada::sim
