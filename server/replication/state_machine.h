// StateMachine: what a Raft group replicates, seen from its Replica. A partition, the controller
// and a shard of group offsets are the same Replica with different StateMachines. All calls on the
// shard.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/result.h"
#include "raft/types.h"

namespace jangada::server {

/// What the replicas of a compacted log agree on. None of the offsets ever goes back, and each is
/// at most the one before it.
struct CleanPoints {
  int64_t clean_point = 0;         // below it superseded and aborted records may go
  int64_t cleaned_everywhere = 0;  // every member has durably removed them
  int64_t delete_horizon = 0;      // tombstones and markers may go
  friend bool operator==(const CleanPoints&, const CleanPoints&) = default;
};

class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Committed entries in index order, each exactly once after the checkpoint that was restored.
  /// No-op and membership entries come too. Must depend on the entry and the state alone.
  virtual void Apply(const raft::Entry& entry) = 0;

  /// The state after the last applied entry, in the machine's own versioned encoding.
  virtual Bytes EncodeState() const = 0;
  /// False once it met an entry that it cannot apply: a checkpoint would claim that it did.
  virtual bool AppliedEverything() const { return true; }
  virtual int64_t log_start_offset() const { return 0; }
  /// Entries that end below it may leave the disk.
  virtual int64_t local_start_offset() const { return log_start_offset(); }
  virtual CleanPoints clean_points() const { return {}; }
  /// Those of an encoded state. An error: RestoreState would refuse it.
  virtual Result<CleanPoints> CleanPointsIn(std::string_view state, int64_t next_offset) const {
    return CleanPoints();
  }

  /// Replaces the state. An empty `state` is that of a new group.
  virtual Status RestoreState(std::string_view state, int64_t next_offset,
                              int64_t log_start_offset) = 0;

  /// This replica leads, and this term's no-op is committed and applied: it may serve.
  virtual void OnLeaderReady(raft::Term term) = 0;
  /// The ready leader is about to hand its leadership over, which may fail. What it proposes now
  /// reaches its successor; then proposals are refused until the transfer has ended.
  virtual void OnTransferBegins() {}
  /// It no longer leads (also called if it led without ever being ready). Proposals that it had
  /// accepted may still commit.
  virtual void OnLeadershipLost() = 0;
};

}  // namespace jangada::server
