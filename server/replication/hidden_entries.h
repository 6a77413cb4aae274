// HiddenEntries: gives up lost entries whose rows do not tell what they were, where an operator
// orders it. The leader replaces them by placeholders, and the other members are repaired from
// those. That takes no commit, because a leader that must apply such an entry never becomes ready.
// A part of Replica, on the group's shard.
#pragma once

#include <vector>

#include "base/callback.h"
#include "server/replication/applier.h"
#include "server/replication/checkpointer.h"
#include "server/replication/placeholders.h"
#include "server/replication/repairer.h"
#include "server/replication/replica_core.h"

namespace jangada::server {

class HiddenEntries {
 public:
  HiddenEntries(ReplicaCore& core, ReplicaDriver& driver, const Applier& applier,
                Checkpointer& checkpointer, Repairer& repairer)
      : core_(core),
        driver_(driver),
        applier_(applier),
        checkpointer_(checkpointer),
        repairer_(repairer) {}
  HiddenEntries(const HiddenEntries&) = delete;
  HiddenEntries& operator=(const HiddenEntries&) = delete;

  /// Sound entries in `named` stay, and so do lost ones that are known to be record batches.
  /// kUnavailable: not every member has said yet that it has no sound copy; kFailedPrecondition:
  /// the damage reaches beyond `named`.
  void GiveUp(const LogHole& named, Callback<Status> done);

 private:
  struct Order {
    LogHole named;
    Callback<Status> done;
    LogHole hole = {};  // that is being replaced
    raft::Index last_of_gaps = 0;
    std::vector<storage::AbortedTransaction> aborted = {};
  };

  /// Goes on with `step` while this replica leads and the store answers; else ends the order.
  template <class T, class Step>
  Callback<T> Then(Order order, Step step);

  /// A leader that has just started knows of no damage, and a disk may have come back.
  void Verify(Order order, raft::Index from);
  void TakeNextHole(Order order);
  Status CheckLost(const LogHole& hole, const LogHole& named) const;
  void ReadAborted(Order order);
  void Replace(Order order, const storage::GroupState& log);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  const Applier& applier_;
  Checkpointer& checkpointer_;
  Repairer& repairer_;
};

}  // namespace jangada::server
