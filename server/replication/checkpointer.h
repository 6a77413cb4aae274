// Checkpointer: writes the checkpoints of one replica, one at a time, and trims its log. A
// checkpoint is written before, and with, the trim that it allows. A part of Replica, on the
// group's shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "server/replication/applier.h"
#include "server/replication/replica_core.h"
#include "server/replication/trim.h"
#include "server/replication/write_queue.h"

namespace jangada::server {

class Checkpointer {
 public:
  Checkpointer(ReplicaCore& core, ReplicaDriver& driver, Applier& applier, WriteQueue& writes)
      : core_(core), driver_(driver), applier_(applier), writes_(writes) {}
  ~Checkpointer() { CancelTrim(); }
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  /// `covered`: how far the state of the stored checkpoint reaches.
  void OnStart(raft::Index covered);
  /// The voters that a group begins with are part of no entry, so `write`, the group's first, gets
  /// a checkpoint that covers nothing.
  void WriteFirst(storage::GroupWrite write);
  /// At a clean stop. REQUIRES: MayCheckpoint() held before the core stopped.
  void WriteLast() { WriteCheckpoint(std::nullopt); }

  bool MayCheckpoint() const;
  /// Writes a checkpoint and trims below the log start offset, or joins the one under way. `done`
  /// (optional) runs once it is durable.
  void Take(Callback<Status> done);
  /// Writes the machine's state, which may be ahead of the log. Entries that are written later may
  /// count on it. `done` (optional) runs if it becomes durable. REQUIRES: MayWriteAhead().
  void WriteAhead(Callback<> done);
  bool MayWriteAhead() const;
  /// Another part has queued a checkpoint whose state reaches so far.
  void OnInstalling(raft::Index covered) { covered_ = covered; }
  /// How far the state of the newest checkpoint reaches, which may be waiting to be written.
  raft::Index covered() const { return covered_; }
  /// No record below it is held, or will be once the checkpoint under way is written.
  int64_t first_offset() const { return std::max(trimmed_to_, state().base.next_offset); }
  /// Takes one if a restart would replay too much.
  void TakeIfDue();
  /// Answers all who wait for the checkpoint under way.
  void EndCheckpoint(const Status& status);

  /// Trims a while later, so that one checkpoint serves many moves of the log start offset.
  void OnLogStartMoved() { ArmTrim(core_.options().trim_interval_us); }
  void CancelTrim();
  /// Trims to exactly this point, unless no checkpoint may be written now (kUnavailable). `done` is
  /// optional. REQUIRES: no readable record and no unapplied entry lies before the point.
  void TrimTo(const TrimPoint& point, Callback<Status> done = {});

 private:
  const AppliedState& state() const { return applier_.state(); }
  StateMachine& machine() const { return applier_.machine(); }

  bool CanCheckpoint() const;
  void ArmTrim(int64_t delay_us);
  void WriteTrimmedCheckpoint(const std::vector<storage::SparseRow>& rows);
  void WriteCheckpoint(const std::optional<TrimPoint>& trim);
  void OnCheckpointDurable(const LogBase& base, bool trimmed);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  Applier& applier_;
  WriteQueue& writes_;

  raft::Index covered_ = 0;
  int64_t trimmed_to_ = 0;
  bool checkpointing_ = false;
  std::vector<Callback<Status>> waiting_;
  Executor::TimerId trim_timer_ = 0;
};

}  // namespace jangada::server
