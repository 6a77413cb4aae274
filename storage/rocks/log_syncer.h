// LogSyncer: the one place where the store is written. It takes what all groups and shards have
// queued, merges it into one synced write (from format 2 on, a frame), notes how far it got, shows
// the result to the readers and only then answers.
//
// Threads: Submit and Run from any; all else on the writer's executor. The queue is one of the two
// places of the store where threads meet under a mutex. After a failed write or sync nothing more
// is written, ever.
#pragma once

#include <rocksdb/write_batch.h>

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "base/latency_histogram.h"
#include "storage/disk/disk_space.h"
#include "storage/log_store.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/synced_mark.h"
#include "storage/rocks/entries/group_log.h"
#include "storage/rocks/entries/row_encoder.h"
#include "storage/rocks/replacer.h"
#include "storage/rocks/segment_log.h"
#include "storage/segments/sync_budget.h"
#include "storage/store_stats.h"

namespace jangada::storage {

class LogSyncer {
 public:
  using Groups = std::unordered_map<GroupId, GroupLog>;

  /// What the writer works on; all outlive it.
  struct Context {
    const RocksDb& db;
    DiskSpace& space;
    ViewTable& views;
    DamageTable& damage;
    SyncedMark& mark;
    Executor& executor;
  };

  /// `erased`: groups that the store held once; some of them may be among `groups` again.
  /// `position`: where the segment log goes on; nullopt: the store has format 1.
  LogSyncer(const Context& context, Groups groups, const std::vector<GroupId>& erased,
            bool lost_groups, const std::optional<LogPosition>& position, uint32_t format);

  void Submit(GroupWrite write, Executor& reply_to, Callback<Status> done);
  /// Submit for replacements with the same payloads, which were read at `revision` of the group's
  /// view. Nothing is replaced if the group has another by then. REQUIRES: format 3.
  void Move(GroupWrite write, uint64_t revision, Executor& reply_to, Callback<Status> done);
  /// Runs `task` on the writer's executor after everything submitted before it is durable.
  void Run(Callback<> task);

  // ---- on the writer's executor, from a task given to Run ----
  const GroupLog* Find(GroupId group) const;  // also before the first write, from any thread
  /// Enters those suspects in the table of damage that no write explains, and answers how many they
  /// are. Also before the first write, from any thread.
  Result<size_t> ConfirmDamage(GroupId group, const std::vector<Suspect>& suspects);
  Status ForgetLostGroups(GroupId next);
  /// Raises the format by one synced write; entries stay where they are. An error is final. Also
  /// before the first write, from any thread.
  Status UpgradeTo(uint32_t format);
  /// Seals the newest segment, and answers sealed_below(). An error but kDiskFull is final.
  Result<uint64_t> SealNewestSegment();
  /// What the next erasure must remove, and may forget afterwards.
  Result<std::vector<Replaced>> CloseReplaced() { return replacer_.CloseReplaced(); }

  /// REQUIRES: on the writer's executor, or after it stopped.
  bool met_io_error() const { return met_io_error_; }

  bool lost_groups() const { return lost_groups_; }
  uint32_t format() const { return format_; }
  /// Bytes of entries that were trimmed or erased so far: their space returns when tables are
  /// compacted. The views show them as gone by then.
  int64_t bytes_dropped() const { return bytes_dropped_; }
  /// Any thread.
  RewriteLedger& rewrites() { return replacer_.ledger(); }
  /// How many syncs have removed or rewritten entries. The views and rewrites() show them by then.
  /// Any thread.
  uint64_t removals() const { return removals_; }
  /// Segments below this one are complete, the views show their entries, and no new row will refer
  /// to them. 0 in format 1. Any thread.
  uint64_t sealed_below() const { return sealed_below_; }
  /// Any thread.
  WriterStats stats() const;
  /// How long the disk has been waited for in the write and sync under way; 0: it is not. Any
  /// thread.
  int64_t writing_us() const;

 private:
  struct Write {
    GroupWrite write;
    Executor* reply_to;
    Callback<Status> done;
    size_t bytes;        // of its records
    bool taken = false;  // by this round
    Placement placement{};
    std::optional<uint64_t> moved_at_revision = {};
  };
  using Item = std::variant<Write, Callback<>>;
  struct Waiting {
    Executor* reply_to;
    Callback<Status> done;
    Status answer;  // if the batch that it waits for is synced
  };

  void Enqueue(Item item);
  /// Moves the queue to pending_. The appends of a chain become one write, whose records lie
  /// together.
  void TakeFromQueue();
  /// One round: the tasks that are next, then one sync. Looks again after each, so that what came
  /// while the disk was busy need not wait for megabytes that came before it.
  void Drain();
  void RunTasks();
  /// What one sync carries, up to the next task: small writes by themselves, and the next time also
  /// larger ones, as they came. So neither kind waits for more than one sync of the other. Where a
  /// sync takes as long whatever it carries, each carries both.
  void TakeRound();
  /// Writes of at most `largest` bytes that no larger one of their group holds up, as many as fit a
  /// sync with the `bytes` that it has, but at least one. False: there are none.
  bool TakeUpTo(size_t largest, size_t* bytes);
  /// Adds `bytes` of a write's payloads to the frame. False: the write can be taken now.
  bool TakePart(Write* write, size_t bytes);
  void Take(Write* write);
  /// Those of the write whose payloads may go into a segment.
  const std::vector<raft::Entry>& EntriesToPlace(const GroupWrite& write) const;
  /// Whether there is space for what the write has not placed yet.
  bool Admits(const Write& write);
  Status AddToBatch(Write* pending);
  Status AddReplacements(Write* pending, GroupLog* log);
  /// Tells the views, the table of damage and the reclaimers of the batch that was synced.
  void Publish();
  /// Damage in the range ends with the batch.
  void NoteOverwritten(GroupId group, raft::IndexRange range);
  /// Tells the budget whether somebody would suffer from large syncs.
  void NoteAppend(size_t bytes, GroupLog* log);
  void SealSegments();
  /// Writes and syncs the batch; if that fails, so does everything that waits.
  void Sync();
  Status WriteAndSync();
  /// From now on the disk is waited for anew, or no longer.
  void NoteWriting(bool writing) { writing_since_us_ = writing ? context_.executor.NowUs() : 0; }
  void Answer();

  // Constant after construction.
  const Context context_;
  const size_t small_bytes_;  // a sync of writes as small as this is over in a moment

  // Shared, under mutex_.
  mutable std::mutex mutex_;
  std::deque<Item> queue_;
  bool drain_posted_ = false;
  size_t left_over_ = 0;  // of pending_, by the last round

  // Owned by the writer's executor.
  std::deque<Item> pending_;  // as they came
  bool gave_way_ = false;     // larger writes, to the small ones of the last sync
  Groups groups_;
  rocksdb::WriteBatch batch_;
  std::vector<GroupId> touched_;                                   // by the batch
  std::vector<std::pair<GroupId, raft::IndexRange>> overwritten_;  // by the batch
  bool batch_removes_ = false;                                     // entries
  bool batch_erases_ = false;                                      // a group
  int64_t batch_dropped_bytes_ = 0;
  size_t admitted_bytes_ = 0;           // of records that this round still has space for
  std::optional<SegmentLog> segments_;  // from format 2 on
  Replacer replacer_{context_.db};
  SyncBudget budget_;
  std::vector<Waiting> waiting_;
  std::optional<Error> failed_;
  bool met_io_error_ = false;

  // Written by the writer's executor, read by any.
  std::atomic<bool> lost_groups_;
  std::atomic<uint32_t> format_;
  std::atomic<int64_t> bytes_dropped_ = 0;
  std::atomic<uint64_t> removals_ = 0;
  std::atomic<uint64_t> sealed_below_ = 0;
  std::atomic<int64_t> writing_since_us_ = 0;  // 0: nothing is being written
  LatencyHistogram sync_latency_;
  std::atomic<uint64_t> group_writes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> moved_bytes_ = 0;
  std::atomic<uint64_t> refused_writes_ = 0;
};

}  // namespace jangada::storage
