// Applier: hands committed entries to the state machine, in order and in bounded slices, from
// memory or from the store. It knows how far the log and the machine have come. A part of Replica,
// on the group's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "server/replication/checkpoint_state.h"
#include "server/replication/log_reader.h"
#include "server/replication/replica_core.h"
#include "server/replication/state_machine.h"

namespace jangada::server {

/// How far the log was applied. While a new follower gets entries that its checkpoint
/// already covers, the machine is ahead of the log; else both places are one.
struct AppliedState {
  LogBase base;             // before the first entry held
  raft::Index applied = 0;  // told to the core
  int64_t next_offset = 0;  // of the first record after `applied`
  raft::Index machine = 0;  // the machine's; >= applied
  size_t replay_bytes = 0;  // applied since the last checkpoint
  // Of the machine's last entry, and of the first record after it.
  raft::Term machine_term = 0;
  int64_t machine_next_offset = 0;

  void SetMachine(const raft::Position& last, int64_t end_offset) {
    machine = last.index;
    machine_term = last.term;
    machine_next_offset = end_offset;
  }
};

class Applier {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnEntryApplied(const raft::Entry& entry) = 0;
    /// The entries up to `last` count as applied, and were not read.
    virtual void OnSkipped(const raft::Position& last) = 0;
    /// After a slice of entries, of which `index` was the last.
    virtual void OnApplied(raft::Index index) = 0;
  };

  Applier(ReplicaCore& core, ReplicaDriver& driver, Listener& listener, LogReader& log,
          StateMachine& machine)
      : core_(core), driver_(driver), listener_(listener), log_(log), machine_(machine) {}

  const AppliedState& state() const { return state_; }
  StateMachine& machine() const { return machine_; }

  /// Starts from what the store holds.
  void Start(const AppliedState& state);
  /// Goes on from a leader's checkpoint, whose log begins at `contents.base`.
  Status Install(const CheckpointState& contents, raft::Index last, int64_t log_start_offset);
  /// Takes the state of another member's checkpoint if it is newer, and keeps the log.
  Status Adopt(const CheckpointState& contents, int64_t log_start_offset);
  /// The machine's state as a checkpoint that names the log's base, and so claims no entry.
  storage::Checkpoint CheckpointAtBase() const;
  void OnCommitted(raft::Index index) { apply_to_ = index; }
  /// A restart replays from here on.
  void OnCheckpoint() { state_.replay_bytes = 0; }
  void OnTrimmed(const LogBase& base) { state_.base = base; }

  /// For the next seconds a follower leaves applied entries in the cache, as a leader does.
  void ExpectReaders();

  /// Applies one slice, or starts to read it from the store.
  void Apply();
  /// Whether another call of Apply would do something.
  bool HasMore() const;
  /// The next entry is lost and may have been a command. It is passed only once it is given up.
  bool AwaitsOperator() const;

 private:
  /// The next entry, if the store has found it damaged.
  std::optional<storage::DamagedEntry> NextIfDamaged() const;
  /// Cleaned entries are never applied, and all of them lie at or before the machine's index.
  bool MustSkip() const;
  void SkipToMachine();
  void PassLost(const storage::DamagedEntry& entry);
  void ReadFromStore();
  void OnRead(const Result<std::vector<raft::Entry>>& read);
  void ApplyOne(const raft::Entry& entry);
  void EndSlice();
  void WatchReaders();

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  Listener& listener_;
  LogReader& log_;
  StateMachine& machine_;

  // 1. state_.applied <= apply_to_: committed entries up to there may be applied.
  AppliedState state_;
  raft::Index apply_to_ = 0;
  bool reading_ = false;                                      // from the store
  enum class Readers : uint8_t { kNone, kEarlier, kLately };  // lately: since the last look
  Readers readers_ = Readers::kNone;
};

}  // namespace jangada::server
