// RowEncoder: turns one GroupWrite into rows of a batch and keeps the group's GroupLog in step.
// The writer's executor only. What it must know of the past it reads from the database, so a write
// for which NeedsWrittenRows is true must be the first of its group in a batch.
#pragma once

#include <rocksdb/write_batch.h>

#include "storage/log_store.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/entries/group_log.h"
#include "storage/segments/frame_writer.h"

namespace jangada::storage {

class RowEncoder {
 public:
  RowEncoder(const RocksDb& db, rocksdb::WriteBatch* batch, GroupId id, GroupLog* log)
      : db_(db), batch_(batch), id_(id), log_(log) {}

  /// The write removes entries that are held, or asks where rows are.
  static bool NeedsWrittenRows(const GroupWrite& write, const GroupLog& log);

  /// Apply, for a group that is new to the store. `damaged`: it may have been here before, and was
  /// lost with its votes.
  Status Make(const GroupWrite& write, const Placement& placement, bool damaged);
  void Erase();
  /// In the batch that erases it for good.
  void NoteErased();
  /// Everything in `write` but erase and replacements. An error is final.
  Status Apply(const GroupWrite& write, const Placement& placement);

  /// Whether the log holds the position.
  bool Holds(const raft::Position& position) const;
  /// Without `extents` the payload goes into the row. REQUIRES: Holds(entry.position()).
  void Replace(const raft::Entry& entry, std::span<const Extent> extents);
  /// Only its row. `first_offset`: see EntryRow.
  void PutGap(const raft::Entry& gap, int64_t first_offset);
  /// Writes GroupLog::rewritten.
  void PutRewritten();
  /// Marks the group, and truncates its log from `first_bad` on, or from the damaged rows just
  /// before it; never what the checkpoint covers. kIoError, with nothing done: the disk did not
  /// answer.
  Status CutDamage(raft::Index first_bad);

  /// `forgot_votes`: the hard state may have been lost, too. What was marked so stays so.
  void MarkDamaged(bool forgot_votes);

 private:
  /// The open stretch as it was before entry `index` came.
  Result<EntryChecker::Sum> OpenStretchBefore(raft::Index index) const;
  /// Makes room for `entry`. False: damage hides at which offset the log ends now.
  Result<bool> TruncateFor(const raft::Entry& entry);
  Status TruncateFrom(raft::Index index, const Stretch& open);
  /// The closed stretches from `first` on that begin below `end` no longer count.
  Status ForgetStretches(const Stretch& first, raft::Index end);
  void PutCleaned(const CleanedMark& mark);
  void Install(const GroupWrite::Install& install);
  void Append(const raft::Entry& entry, std::span<const Extent> extents);
  void PutEntry(const raft::Entry& entry, std::span<const Extent> extents);
  Status TrimBelow(raft::Index index);
  void PutCheckpoint(const Checkpoint& checkpoint);
  void CloseStretch();
  void EraseLog();
  void PutLogStart();

  const RocksDb& db_;
  rocksdb::WriteBatch* const batch_;
  const GroupId id_;
  GroupLog* const log_;
};

}  // namespace jangada::storage
