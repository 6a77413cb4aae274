// RowCursor: tells which row stands for an index. A gap lies under its last index, so that is the
// first row at or after the index, if it reaches back so far. Its work is in proportion to rows and
// never to indices, also where a table is damaged. It reads past a damaged block, as
// docs/internals/storage-format.md says under "Damage". The cursor checks a row's CRC, and not its
// term or the chain. Blocks on the disk; one thread.
#pragma once

#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "storage/rocks/entries/damaged_block.h"

namespace jangada::storage {

/// A hole is a run of indices for which there is no sound row.
struct RowOrHole {
  static constexpr raft::Index kNoEnd = std::numeric_limits<raft::Index>::max() - 1;

  raft::Index last = kNoEnd;         // of the row or the hole
  std::optional<EntryRow> row = {};  // a gap is cut to begin at the index that was asked for
  bool has_unreadable = false;       // a damaged block may hide a row of the hole
};

/// More rows than one block of a table holds. A longer hole is most likely that of one gap.
inline constexpr raft::Index kShortHole = 256;
inline bool IsShort(raft::IndexRange hole) { return hole.last - hole.first < kShortHole; }

class RowCursor {
 public:
  /// `rewritten`: no entry outside of these indices was thinned or replaced by a gap.
  RowCursor(const RocksDb& db, GroupId group, raft::IndexRange rewritten);
  RowCursor(const RowCursor&) = delete;
  RowCursor& operator=(const RowCursor&) = delete;

  /// Fastest where each call goes on behind the last. kIoError: the disk did not answer;
  /// kUnsupportedVersion.
  Result<RowOrHole> At(raft::Index index);
  /// The bytes of the row that At has just given.
  std::string_view value() const { return value_; }

 private:
  using Found = std::optional<RowOrHole>;

  raft::Index KeyIndex() const { return IndexOfKey(row_->key().ToStringView()); }
  /// What the first row at or after `index` means for it.
  Result<RowOrHole> Judge(raft::Index index, raft::Index key, std::string_view value);
  Result<RowOrHole> Search(raft::Index index);
  /// Looks for the next row by single keys, from `*from` on, where the iterator has failed. Without
  /// one, `*from` is where the iterator may be tried again.
  Result<Found> Probe(raft::Index index, raft::Index* from);
  Result<Found> Get(raft::Index index, raft::Index key);
  /// The row of `key`, where the block that `failure` names stands in RocksDB's way.
  Result<std::optional<std::string>> GetPastDamage(raft::Index key, const rocksdb::Status& failure);
  /// An index after `from` at which a search no longer fails so.
  raft::Index EndOfFailure(raft::Index from, const std::string& failure);
  Error Unread(const rocksdb::Status& status, raft::Index index) const;

  const RocksDb& db_;
  const GroupId group_;
  const raft::IndexRange rewritten_;
  const std::string end_;
  const rocksdb::Slice upper_;
  const std::unique_ptr<rocksdb::Iterator> row_;
  std::string got_;  // a row that the iterator did not give
  std::string_view value_;
  bool met_unreadable_ = false;                      // in this search
  std::optional<DamagedBlock> block_;                // that was met last
  std::unique_ptr<rocksdb::Iterator> other_tables_;  // all but the table of block_
};

}  // namespace jangada::storage
