// LogCleaning: has the node's cleaner bring this replica's copy to the clean points of its machine,
// whatever its role, and knows how far it has come. A part of Replica, on the group's shard.
//
// A pass touches only entries below a durable checkpoint, since cleaned entries yield no state.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/replication/applier.h"
#include "server/replication/checkpointer.h"
#include "server/replication/cleaning_calls.h"
#include "server/replication/replica_core.h"
#include "server/replication/write_queue.h"
#include "storage/log_store.h"

namespace jangada::storage {
struct CleaningProgress;
}

namespace jangada::server {

class LogCleaning {
 public:
  LogCleaning(ReplicaCore& core, ReplicaDriver& driver, const Applier& applier,
              Checkpointer& checkpointer, WriteQueue& writes)
      : core_(core),
        driver_(driver),
        applier_(applier),
        checkpointer_(checkpointer),
        writes_(writes) {}
  ~LogCleaning() { Cancel(); }
  LogCleaning(const LogCleaning&) = delete;
  LogCleaning& operator=(const LogCleaning&) = delete;

  /// The log is another one from now on, which is cleaned as `mark` says.
  void Reset(const storage::CleanedMark& mark);
  /// Begins a pass if one is due. In each turn.
  void CleanIfDue();
  /// Ends the pass under way: none of its steps is written any more.
  void Cancel();
  /// Another part is about to replace entries, which the pass under way may have read already.
  void OnReplacing();

  /// Durable.
  const storage::CleanedMark& mark() const { return mark_; }
  /// Below it this log must take no record that a pass has removed anywhere: other members may
  /// count on its being clean there.
  int64_t promised() const;
  /// Whether the others have agreed on "cleaned everywhere" beyond `entry` without this replica.
  /// Until its own pass it may hold values whose tombstones they have dropped, and fills nobody.
  bool MustWithhold(const raft::Entry& entry) const;
  /// Changes when a step of a pass begins, and when it ends. It is odd in between.
  uint64_t revision() const { return revision_; }
  /// Whether entries that were read from `revision` on may have been rewritten by now.
  bool HasRewrittenSince(uint64_t revision) const {
    return revision_ != revision || revision % 2 == 1;
  }
  CleaningReport report() const;
  /// For how long a pass has been due.
  int64_t pending_us() const;

 private:
  CleanPoints points() const { return applier_.machine().clean_points(); }
  bool IsDue(const CleanPoints& wanted) const;
  void Submit(const CleanPoints& wanted, raft::Index last_index);
  void WriteStep(std::vector<raft::Entry> entries, Callback<Status> done);
  void OnEnded(Result<storage::CleanedMark> mark);
  void OnFailed(const Error& error);
  void CountBytes();
  void TryAgainAfter(int64_t delay_us);

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  const Applier& applier_;
  Checkpointer& checkpointer_;
  WriteQueue& writes_;

  storage::CleanedMark mark_;
  int64_t marking_ = 0;  // the clean point of the newest mark, which may not be durable yet
  // Of the pass under way. While it is not cancelled, this object lives and its replica runs.
  std::shared_ptr<storage::CleaningProgress> progress_;
  uint64_t revision_ = 0;
  int64_t due_since_us_ = -1;
  std::string failure_;
  int64_t pause_us_ = 0;  // after the last failure
  Executor::TimerId timer_ = 0;
};

}  // namespace jangada::server
