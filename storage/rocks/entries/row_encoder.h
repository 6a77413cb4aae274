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
  /// Marks the group, and truncates its log from `first_bad` on, or from the damaged rows just
  /// before it; never what the checkpoint covers. kIoError, with nothing done: the disk did not
  /// answer.
  Status CutDamage(raft::Index first_bad);

  /// `forgot_votes`: the hard state may have been lost, too. What was marked so stays so.
  void MarkDamaged(bool forgot_votes);

 private:
  /// The open stretch as it was before entry `index` came.
  Result<EntryChecker::Sum> OpenStretchBefore(raft::Index index) const;
  void TruncateFrom(raft::Index index, const Stretch& open);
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
