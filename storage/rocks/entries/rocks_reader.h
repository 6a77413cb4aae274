// Reading rows back: entries with every check that docs/internals/storage-format.md names, and
// searches over sparse rows. Blocks on the disk: called on the store's reader threads, and by the
// writer where it must know the past.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "storage/log_store.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/group_log.h"
#include "storage/segments/read_ahead.h"

namespace jangada::storage {

struct ReadLimits {
  raft::IndexRange range;
  size_t max_bytes = 0;
  bool records_only = false;
  /// If it is given, nothing is read unless the first entry begins at this offset.
  std::optional<int64_t> first_offset = {};
};

struct ReadEntries {
  std::vector<raft::Entry> entries;
  /// The first entry that is missing or fails a check. Only a suspicion while writes go on: the log
  /// may have been cut or trimmed since the view was taken.
  std::optional<raft::Index> suspect;
};

class RocksReader {
 public:
  /// `read_ahead` null: Read prefetches nothing.
  explicit RocksReader(const RocksDb& db, ReadAhead* read_ahead = nullptr,
                       SegmentFiles::Source source = SegmentFiles::Source::kCache)
      : db_(db), read_ahead_(read_ahead), source_(source) {}

  /// Entries of the range that the view holds, up to the limits but at least one. kIoError: the
  /// disk did not give the first one, which says nothing about it.
  Result<ReadEntries> Read(GroupId group, const GroupView& view, const ReadLimits& limits) const;
  /// Calls `visit` for entry after entry until it says false. A gap is cut to begin in the range,
  /// and may end beyond it. The first suspect indices end the walk and are the answer. So does an
  /// error of the disk (kIoError), which makes nothing suspect: it may pass.
  Result<std::optional<raft::IndexRange>> Visit(
      GroupId group, const GroupView& view, raft::IndexRange range,
      const std::function<bool(raft::Entry)>& visit) const;
  /// The same without reading a segment.
  Result<std::optional<raft::IndexRange>> VisitRows(
      GroupId group, const GroupView& view, raft::IndexRange range,
      const std::function<bool(EntryRow)>& visit) const;

  /// The same, but rows that are missing or fail a check end nothing: `visit` gets their indices,
  /// and nullopt.
  Status VisitAllRows(
      GroupId group, const GroupView& view, raft::IndexRange range,
      const std::function<bool(raft::IndexRange, std::optional<EntryRow>)>& visit) const;

  /// The index where a search for `offset` starts: at or before the entry that holds it.
  Result<raft::Index> StartForOffset(GroupId group, const GroupView& view, int64_t offset) const;
  /// The same for the first record at or after `timestamp_ms`; beyond the last entry if there is
  /// none.
  Result<raft::Index> StartForTimestamp(GroupId group, const GroupView& view,
                                        int64_t timestamp_ms) const;
  Result<std::vector<SparseRow>> Sparse(GroupId group, const GroupView& view) const;

  /// Two neighbours among the closed stretches.
  struct Border {
    std::optional<Stretch> before;  // the last one for which the search's condition does not hold
    std::optional<Stretch> after;   // the first one for which it does
  };
  /// `after` ends after entry `index`: it holds it or lies beyond.
  Result<Border> FindByIndex(GroupId group, raft::Index index) const;
  /// Calls `visit` for the closed stretches from `first` on, until it says false.
  Status VisitStretches(GroupId group, const Stretch& first,
                        const std::function<bool(const Stretch&)>& visit) const;
  /// Of the closed stretches.
  Result<std::optional<Stretch>> FirstStretch(GroupId group) const;

  Result<Checkpoint> ReadCheckpoint(GroupId group) const;

 private:
  /// `wanted`, once true for a stretch, is true for all later ones.
  Result<Border> Find(GroupId group, const std::function<bool(const Stretch&)>& wanted) const;

  /// Asks the disk for the payloads of `rows` and of the reads that are likely to follow.
  void Prefetch(GroupId group, const GroupView& view, std::span<const EntryRow> rows) const;
  /// Those with payloads in segments, up to the bytes of one prefetch.
  std::vector<EntryRow> RowsAhead(GroupId group, const GroupView& view,
                                  raft::IndexRange range) const;

  const RocksDb& db_;
  ReadAhead* const read_ahead_;
  const SegmentFiles::Source source_;  // of payloads
};

}  // namespace jangada::storage
