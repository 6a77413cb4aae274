// Campaigner: decides when a replica starts an election: at its election timeout, or at once as the
// preferred leader of a new group; in both cases only when its shard's ElectionQueue admits it. A
// part of Replica, on the group's shard.
#pragma once

#include "server/replication/replica_core.h"

namespace jangada::server {

class Campaigner {
 public:
  Campaigner(ReplicaCore& core, ReplicaDriver& driver) : core_(core), driver_(driver) {}
  ~Campaigner() { Cancel(); }
  Campaigner(const Campaigner&) = delete;
  Campaigner& operator=(const Campaigner&) = delete;

  /// Campaigns once, without asking the queue.
  void Campaign();
  /// Campaigns a few times in quick succession, until the group has a leader: the other replicas of
  /// a new group may be made a little later than this one.
  void CampaignUntilLed();
  /// Postpones the first election of a new group, in favour of its preferred leader.
  void WaitForPreferredLeader();
  /// Ends the repeated campaigns.
  void Cancel();

  /// Whether the replica may campaign now. If not, it is in line and gets OnTurnToCampaign.
  bool AskToCampaign();
  bool WaitsToCampaign() const;
  void OnTurnToCampaign();

 private:
  void Try(int tries);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  Executor::TimerId timer_ = 0;
  int tries_in_line_ = 0;  // left to CampaignUntilLed, while the replica waits in line
};

}  // namespace jangada::server
