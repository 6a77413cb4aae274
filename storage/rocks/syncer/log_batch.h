// LogBatch: the logs of all groups, and the rows that the next sync adds to them. It turns each
// write into rows at once, and shows the result to readers only after that sync. On the log
// syncer's executor, unless a method says otherwise.
#pragma once

#include <rocksdb/write_batch.h>

#include <atomic>
#include <optional>
#include <vector>

#include "storage/rocks/entries/group_log.h"
#include "storage/rocks/load.h"
#include "storage/rocks/replacer.h"
#include "storage/rocks/segment_log.h"
#include "storage/rocks/syncer/damage_recorder.h"
#include "storage/rocks/syncer/pending_write.h"

namespace jangada::storage {

class LogBatch {
 public:
  /// Shows the loaded logs in `views`.
  LogBatch(const RocksDb& db, ViewTable& views, SegmentLog& segments, DamageRecorder& damage,
           LoadedLogs loaded);

  /// The write reads rows of its group that are in the batch, so the batch must be synced first.
  bool MustSyncBefore(const PendingWrite& pending) const;
  /// kIoError is final. REQUIRES: !MustSyncBefore(*pending).
  Status Add(PendingWrite* pending);
  /// See LogStore::ForgetLostGroups.
  void ForgetLostGroups(GroupId next);
  /// The rows are durable: tells the views, the table of damage and the reclaimers.
  void Publish();

  rocksdb::WriteBatch& rows() { return rows_; }
  size_t group_writes() const { return touched_.size(); }
  /// With the writes of the batch. Null: the store holds nothing of this group.
  const GroupLog* Find(GroupId group) const;
  GroupLog& At(GroupId group) { return logs_.at(group); }
  Replacer& replacer() { return replacer_; }

  // ---- any thread; LogSyncer says what they mean ----
  bool lost_groups() const { return totals_.lost_groups; }
  int64_t bytes_dropped() const { return totals_.bytes_dropped; }
  uint64_t removals() const { return totals_.removals; }
  uint64_t moved_bytes() const { return totals_.moved_bytes; }

 private:
  /// What the batch does, for Publish.
  struct Effects {
    bool removes_entries = false;
    bool erases_group = false;
    int64_t dropped_bytes = 0;
    std::optional<GroupId> erased_below;  // it forgets the lost groups
  };
  struct Totals {
    std::atomic<bool> lost_groups = false;
    std::atomic<int64_t> bytes_dropped = 0;
    std::atomic<uint64_t> removals = 0;
    std::atomic<uint64_t> moved_bytes = 0;
  };

  Status AddWrite(PendingWrite* pending, bool is_known);
  Status AddReplacements(PendingWrite* pending, GroupLog* log);

  const RocksDb& db_;
  ViewTable& views_;
  SegmentLog& segments_;
  DamageRecorder& damage_;

  GroupLogs logs_;
  Replacer replacer_{db_};
  rocksdb::WriteBatch rows_;
  std::vector<GroupId> touched_;  // by the batch, once for each write
  Effects effects_;
  Totals totals_;
};

}  // namespace jangada::storage
