// What a node tells of its replicas to `jangada recover`: of those that run, and of those that it
// found on its disk and that no metadata has named yet.
#pragma once

#include <vector>

#include "server/broker/recovery.h"
#include "server/replication/replica.h"

namespace jangada::server {

namespace groups {
class CoordinatorState;
}

struct ReplicaSurvey {
  std::vector<SurveyedReplica> replicas;
  CommittedOffsets committed;

  void Add(ReplicaSurvey other);
  /// What the groups of one shard have committed.
  void AddCommitted(const groups::CoordinatorState& state);
};

/// Its offsets but the end are its partition's to fill in.
SurveyedReplica SurveyOf(GroupId group, const Replica& replica);
SurveyedReplica SurveyOf(const storage::GroupState& state);
void AddDamage(const storage::DamageTable& damage, SurveyedReplica* replica);

}  // namespace jangada::server
