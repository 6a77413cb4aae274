// StretchWindow: the stretches that one rewrite touches. It corrects their bytes, moves their
// borders out of gaps, merges those that have become small, and writes what has changed. The
// writer's executor only.
//
// Closed stretches never cover less than before, so a reader with an older view misses nothing.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstdint>
#include <set>
#include <vector>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/group_log.h"

namespace jangada::storage {

class StretchWindow {
 public:
  /// `log` outlives the window, and changes only by Write.
  StretchWindow(const RocksDb& db, GroupId group, GroupLog* log)
      : db_(db), group_(group), log_(log) {}

  /// Reads the stretches that hold the indices, and the one before. Once, before all else.
  Status Load(raft::IndexRange indices);
  /// As it was loaded.
  const Stretch& Holding(raft::Index index) const { return before_[Find(before_, index)]; }
  /// The row under `index` grows by `bytes`, or shrinks.
  void Add(raft::Index index, int64_t bytes) { after_[Find(after_, index)].bytes += bytes; }
  /// Nobody knows how large damaged rows were: the stretches of the hole are counted anew, without
  /// them. REQUIRES: no Swallow came before.
  Status Recount(raft::IndexRange hole);
  /// The stretch in which the gap begins takes all of it. REQUIRES: the rows that it replaces were
  /// subtracted.
  void Swallow(const raft::Entry& gap);
  /// Answers how many rows it has deleted.
  int64_t Write(rocksdb::WriteBatch* batch);

 private:
  static size_t Find(const std::vector<Stretch>& stretches, raft::Index index);
  void MergeSmall();
  int64_t DeleteGone(rocksdb::WriteBatch* batch) const;

  const RocksDb& db_;
  const GroupId group_;
  GroupLog* const log_;
  std::vector<Stretch> before_;
  std::vector<Stretch> after_;
  bool has_open_ = false;       // as the last of both
  std::set<size_t> recounted_;  // of before_
};

}  // namespace jangada::storage
