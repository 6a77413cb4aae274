// LogRewriter: turns one write of replacements into rows of a batch. It first reads what the log
// holds at their indices, so the write must be the first of its group in a batch. The writer's
// executor only.
#pragma once

#include <rocksdb/write_batch.h>

#include <memory>
#include <vector>

#include "storage/rocks/db/key_run.h"
#include "storage/rocks/entries/aborted_rows.h"
#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/rocks/entries/stretch_window.h"
#include "storage/rocks/space/rewrite_ledger.h"
#include "storage/segments/frame_writer.h"

namespace jangada::storage {

class LogRewriter {
 public:
  LogRewriter(const RocksDb& db, GroupId group, GroupLog* log)
      : db_(db),
        group_(group),
        log_(log),
        view_(log->View()),
        rows_(db, group, log->rewritten.indices),
        stretches_(db, group, log) {}

  /// Only reads. Once, before Write.
  Status Plan(const std::vector<raft::Entry>& replacements);
  /// `placement`: of the same replacements.
  void Write(const Placement& placement, rocksdb::WriteBatch* batch);

  /// The indices that get new rows, ascending.
  std::vector<raft::IndexRange> Changed() const;
  /// What is left of the holes that were filled in part.
  const std::vector<Suspect>& still_damaged() const { return still_damaged_; }
  /// After Write.
  const RewriteGarbage& garbage() const { return garbage_; }

 private:
  struct Change {
    raft::Entry entry;
    size_t number = 0;  // among the replacements
    bool fills_hole = false;
    // Of a gap.
    int64_t first_offset = raft::kUnassignedOffset;
    KeyRun deleted;
  };

  /// Those that the log holds, cut to it and without overlaps.
  std::vector<Change> Admit(const std::vector<raft::Entry>& replacements) const;
  /// As RowCursor::At; a row of another term is a hole.
  Result<RowOrHole> At(raft::Index index);
  Status PlanEntry(Change change);
  Status PlanGap(Change change);
  /// Subtracts the rows from `index` to the gap's end, which a gap there may move on. Markers go
  /// from `offset` on; if it is unassigned, from the first sound row on.
  Status Absorb(raft::Index index, int64_t offset, Change* change);
  /// kUnassignedOffset: damage hides it.
  Result<int64_t> OffsetAtHole(raft::Index index);
  void NoteReplaced(const EntryRow& row);
  /// A hole, or a part of it, is `filled`.
  Status NoteHole(raft::IndexRange filled, const raft::Entry& by);

  const RocksDb& db_;
  const GroupId group_;
  GroupLog* const log_;
  const std::shared_ptr<const GroupView> view_;
  RowCursor rows_;
  StretchWindow stretches_;

  std::vector<Change> changes_;
  std::vector<AbortedRows::Offsets> without_markers_;
  raft::IndexRange resized_;
  std::vector<Suspect> still_damaged_;
  RewriteGarbage garbage_;
};

}  // namespace jangada::storage
