// LogSyncer: the one place where the store is written. It takes what all groups and shards have
// queued, merges it into one synced frame, shows the result to the readers and only then answers.
// It keeps that order; each step is done by one of the parts in syncer/.
//
// Threads: Submit and Run from any; all else on the writer's executor. After a failed write or sync
// nothing more is written, ever.
#pragma once

#include <vector>

#include "storage/log_store.h"
#include "storage/rocks/load.h"
#include "storage/rocks/syncer/damage_recorder.h"
#include "storage/rocks/syncer/frame_committer.h"
#include "storage/rocks/syncer/log_batch.h"
#include "storage/rocks/syncer/space_admission.h"
#include "storage/rocks/syncer/submission_queue.h"
#include "storage/rocks/syncer/sync_scheduler.h"
#include "storage/store_stats.h"

namespace jangada::storage {

class LogSyncer final : private SyncScheduler::Sink {
 public:
  /// What the writer works on; all outlive it.
  struct Context {
    const RocksDb& db;
    DiskSpace& space;
    ViewTable& views;
    DamageTable& damage;
    SyncedMark& mark;
    Executor& executor;
  };

  LogSyncer(const Context& context, LoadedLogs loaded);

  void Submit(GroupWrite write, Executor& reply_to, Callback<Status> done);
  /// Submit for replacements with the same payloads, which were read at `revision` of the group's
  /// view. Nothing is replaced if the group has another by then.
  void Move(GroupWrite write, uint64_t revision, Executor& reply_to, Callback<Status> done);
  /// Runs `task` on the writer's executor after everything submitted before it is durable.
  void Run(Callback<> task);

  // ---- on the writer's executor, from a task given to Run ----
  /// Also before the first write, from any thread.
  const GroupLog* Find(GroupId group) const { return batch_.Find(group); }
  /// Enters those suspects in the table of damage that no write explains, and answers how many they
  /// are. Also before the first write, from any thread.
  Result<size_t> ConfirmDamage(GroupId group, const std::vector<Suspect>& suspects);
  Status ForgetLostGroups(GroupId next);
  /// Seals the newest segment, and answers sealed_below(). An error but kDiskFull is final.
  Result<uint64_t> SealNewestSegment();
  /// What the next erasure must remove, and may forget afterwards.
  Result<std::vector<Replaced>> CloseReplaced() { return batch_.replacer().CloseReplaced(); }

  /// REQUIRES: on the writer's executor, or after it stopped.
  bool met_io_error() const { return committer_.met_io_error(); }

  // ---- any thread ----
  bool lost_groups() const { return batch_.lost_groups(); }
  /// Bytes of entries that were trimmed or erased so far: their space returns when tables are
  /// compacted. The views show them as gone by then.
  int64_t bytes_dropped() const { return batch_.bytes_dropped(); }
  RewriteLedger& rewrites() { return batch_.replacer().ledger(); }
  /// How many syncs have removed or rewritten entries. The views and rewrites() show them by then.
  uint64_t removals() const { return batch_.removals(); }
  /// Segments below this one are complete, the views show their entries, and no new row will refer
  /// to them.
  uint64_t sealed_below() const { return committer_.sealed_below(); }
  WriterStats stats() const;
  /// How long the disk has been waited for in the write and sync under way; 0: it is not.
  int64_t writing_us() const { return queue_.busy_us(); }

 private:
  struct Waiting {
    Executor* reply_to;
    Callback<Status> done;
    Status answer;  // if the batch that it waits for is synced
  };

  void Enqueue(PendingItem item);
  /// One round: the tasks that are next, then one sync. Looks again after each, so that what came
  /// while the disk was busy need not wait for megabytes that came before it.
  void Drain();
  bool TakePart(PendingWrite* write, size_t bytes) override;
  void Take(PendingWrite* write) override;
  Status AddToBatch(PendingWrite* pending);
  /// Writes and syncs the batch; if that fails, so does everything that waits.
  void Sync();
  Status WriteAndSync();
  void Answer();
  void SealSegments();

  const RocksDb& db_;
  Executor& executor_;

  SubmissionQueue queue_;
  SyncScheduler scheduler_;
  SpaceAdmission admission_;
  DamageRecorder damage_;
  FrameCommitter committer_;
  LogBatch batch_;
  std::vector<Waiting> waiting_;  // for the batch
};

}  // namespace jangada::storage
