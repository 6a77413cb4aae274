// SyncScheduler: decides which of the pending writes the next sync carries, so that small writes
// do not wait for megabytes of other groups. The writes of one group keep their order, and none
// passes a task. On the log syncer's executor.
#pragma once

#include <deque>
#include <optional>

#include "storage/rocks/entries/group_log.h"
#include "storage/rocks/syncer/pending_write.h"
#include "storage/rocks/syncer/submission_queue.h"
#include "storage/segments/sync_budget.h"

namespace jangada::storage {

class SyncScheduler {
 public:
  /// Receives the writes of a round.
  class Sink {
   public:
    virtual ~Sink() = default;
    /// Adds `bytes` of a write's payloads to the frame. False: the write can be taken now.
    virtual bool TakePart(PendingWrite* write, size_t bytes) = 0;
    virtual void Take(PendingWrite* write) = 0;
  };

  SyncScheduler(const Executor& writer, size_t min_sync_bytes)
      : writer_(writer), small_bytes_(min_sync_bytes / 4), budget_(min_sync_bytes) {}

  void Refill(SubmissionQueue& queue) { queue.MoveTo(&pending_); }
  /// The oldest pending item, if that is a task.
  std::optional<Callback<>> PopTask();
  /// What one sync carries, up to the next task: small writes by themselves, and the next time also
  /// larger ones, as they came. So neither kind waits for more than one sync of the other. Where a
  /// sync takes as long whatever it carries, each carries both.
  void TakeRound(Sink& sink);

  /// Tells the budget whether somebody would suffer from large syncs.
  void OnAppend(size_t bytes, GroupLog* log);
  void OnSync(size_t bytes, int64_t took_us) { budget_.OnSync(bytes, took_us); }

  size_t size() const { return pending_.size(); }
  /// The oldest segment that holds payloads of a pending write; UINT64_MAX: none does.
  uint64_t OldestSegmentInUse() const;

 private:
  /// Writes of at most `largest` bytes that no larger one of their group holds up, as many as fit a
  /// sync with the `bytes` that it has, but at least one. False: there are none.
  bool TakeUpTo(size_t largest, size_t* bytes, Sink& sink);

  const Executor& writer_;
  const size_t small_bytes_;  // a sync of writes as small as this is over in a moment

  std::deque<PendingItem> pending_;  // as they came
  bool gave_way_ = false;            // larger writes, to the small ones of the last sync
  SyncBudget budget_;
};

}  // namespace jangada::storage
