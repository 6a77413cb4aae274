// CleanedCopies: the terms on which cleaned entries pass from one member to another, in appends and
// in repairs. A part of Replica, on the group's shard.
//
// 1. They travel with the sender's state, which the receiver writes first. A replica that held the
//    entries alone could be elected without a state.
// 2. A replica that holds older entries, and was not asked when the members agreed on "cleaned
//    everywhere", starts over. It may have been out of the group for a while, with a value whose
//    tombstone is gone by now.
#pragma once

#include <cstdint>
#include <span>

#include "server/replication/applier.h"
#include "server/replication/checkpointer.h"
#include "server/replication/log_cleaning.h"
#include "server/replication/message_check.h"
#include "server/replication/replica_core.h"

namespace jangada::server {

class CleanedCopies {
 public:
  enum class Verdict : uint8_t {
    kTake,
    kLater,
    kStopped,  // the replica starts over, or has failed
  };

  CleanedCopies(ReplicaCore& core, ReplicaDriver& driver, Applier& applier,
                Checkpointer& checkpointer, const LogCleaning& cleaning)
      : core_(core),
        driver_(driver),
        applier_(applier),
        checkpointer_(checkpointer),
        cleaning_(cleaning) {}

  /// The checkpoint that must go with these entries of this log; empty: none is cleaned.
  Bytes CheckpointFor(std::span<const raft::Entry> entries) const;

  /// Before the core sees a message that has passed CheckMessage. It may take the entries out of
  /// an append. False: the message must be dropped.
  bool Admit(raft::Message* message);
  /// Before a replica takes cleaned entries up to `last`. After kTake, `durable` (optional) runs
  /// once they may be written out of order, unless the replica stops.
  Verdict Cover(const Bytes& checkpoint, raft::Index last, Callback<> durable);

 private:
  bool AdmitSnapshot(const raft::InstallSnapshot& install);
  Result<bool> MustStartOver(const OpenedCheckpoint& opened) const;

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  Applier& applier_;
  Checkpointer& checkpointer_;
  const LogCleaning& cleaning_;
};

}  // namespace jangada::server
