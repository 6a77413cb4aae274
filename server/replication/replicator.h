// Replicator: the leader's side of a replica. It sends each follower the entries that the core
// ordered, from memory or from the store, or a checkpoint if they are trimmed, and notes which
// followers lag. The core's side is raft/replication.cc. A part of Replica, on the group's shard.
#pragma once

#include <cstdint>
#include <vector>

#include "server/replication/checkpointer.h"
#include "server/replication/cleaned_copies.h"
#include "server/replication/copy_throttle.h"
#include "server/replication/lag_watch.h"
#include "server/replication/log_reader.h"
#include "server/replication/replica_core.h"

namespace jangada::server {

class Replicator {
 public:
  Replicator(ReplicaCore& core, ReplicaDriver& driver, LogReader& log, Checkpointer& checkpointer,
             const LogCleaning& cleaning, const CleanedCopies& copies)
      : core_(core),
        driver_(driver),
        log_(log),
        checkpointer_(checkpointer),
        cleaning_(cleaning),
        copies_(copies) {}

  void ReplicateEntries(const raft::Replicate& order);
  void ReplicateCheckpoint(const raft::SendSnapshot& order);
  /// See Replica::LimitCopyRate.
  void LimitCopyRate(int64_t bytes_per_second, int64_t lease_us);

  /// True: lagging() has changed. REQUIRES: the replica is the ready leader.
  bool WatchLag(bool resting);
  void ForgetLag() { lag_.Forget(); }
  const std::vector<NodeId>& lagging() const { return lag_.lagging(); }

 private:
  void SendEntries(const raft::Replicate& order, std::vector<raft::Entry> entries);
  void SendCheckpoint(const raft::SendSnapshot& order, const storage::Checkpoint& checkpoint);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  LogReader& log_;
  Checkpointer& checkpointer_;
  const LogCleaning& cleaning_;
  const CleanedCopies& copies_;

  LagWatch lag_;
  CopyThrottle copy_throttle_;
};

}  // namespace jangada::server
