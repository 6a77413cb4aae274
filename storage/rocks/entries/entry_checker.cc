#include "storage/rocks/entries/entry_checker.h"

#include <algorithm>
#include <utility>

#include "storage/rocks/entries/payload_reader.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/timestamps.h"

namespace jangada::storage {
namespace {

/// Bounds the work that one inspection gives the syncer, which confirms each suspect.
constexpr size_t kMaxDamagedRows = 64;

}  // namespace

void AddSuspects(raft::IndexRange hole, std::vector<Suspect>* suspects) {
  if (!IsShort(hole)) return suspects->push_back({hole.first, {}, hole.last + 1 - hole.first});
  for (raft::Index index = hole.first; index <= hole.last; ++index) {
    suspects->push_back({index, {}});
  }
}

Result<Inspection> EntryChecker::Inspect(raft::IndexRange range, size_t max_bytes) const {
  range = {std::max(range.first, view_.first), std::min(range.last, view_.last)};
  Inspection found{.entries = {range.first, range.first - 1}};
  if (range.empty()) return found;
  std::vector<EntryRow> rows;
  const auto take = [&](raft::IndexRange indices, std::optional<EntryRow> row) {
    if (indices.last < range.first) return true;  // it was read to check that the first joins it
    found.entries.last = indices.last;
    if (!row) {
      AddSuspects({std::max(indices.first, range.first), indices.last}, &found.suspects);
      return found.suspects.size() < kMaxDamagedRows;
    }
    found.bytes += row->size();
    if (!row->extents.empty()) rows.push_back(*std::move(row));
    return found.bytes < max_bytes;
  };
  TRY(reader_.VisitAllRows(group_, view_, {range.first - 1, range.last}, take));
  TRY(InspectPayloads(rows, &found.suspects));
  std::ranges::sort(found.suspects, {}, &Suspect::index);
  return found;
}

/// One bad block fails a whole direct read, so after a failure each entry is read by itself.
Status EntryChecker::InspectPayloads(std::span<EntryRow> rows,
                                     std::vector<Suspect>* suspects) const {
  constexpr auto kDevice = SegmentFiles::Source::kDevice;
  TRY_ASSIGN(const size_t sound, ReadPayloads(*db_.segments, rows, kDevice));
  for (EntryRow& row : rows.subspan(sound)) {
    TRY_ASSIGN(const size_t read, ReadPayloads(*db_.segments, {&row, 1}, kDevice));
    if (read == 0) suspects->push_back({row.entry.index, row.extents});
  }
  return {};
}

Result<std::optional<DamagedEntry>> EntryChecker::Confirm(const Suspect& suspect) const {
  using Verdict = std::optional<DamagedEntry>;
  if (suspect.index < view_.first || suspect.index > view_.last) return Verdict();
  std::optional<EntryRow> row;
  TRY(reader_.VisitAllRows(group_, view_, {suspect.index - 1, suspect.index},
                           [&row](raft::IndexRange, std::optional<EntryRow> next) {
                             row = std::move(next);
                             return true;
                           }));
  if (!row) {
    TRY_ASSIGN(const DamagedEntry described, DescribeByNeighbours(suspect.index));
    return Verdict(described);
  }
  // Space is never given to a row twice, so a row that still names it held it all the time.
  if (row->extents.empty() || row->extents != suspect.extents) return Verdict();
  const raft::Entry& entry = row->entry;
  return Verdict(DamagedEntry{.position = entry.position(),
                              .type = entry.type,
                              .base_offset = entry.base_offset,
                              .end_offset = entry.base_offset + entry.record_count});
}

Result<DamagedEntry> EntryChecker::DescribeByNeighbours(raft::Index index) const {
  TRY_ASSIGN(const RocksReader::Border border, reader_.FindByIndex(group_, index));
  const Stretch stretch = border.after.value_or(view_.open);
  DamagedEntry entry{.position = {index, view_.TermOf(index)},
                     .base_offset = stretch.base_offset,
                     .end_offset = stretch.end_offset,
                     .ends_exactly = index + 1 == stretch.next,
                     .hole = {std::max(stretch.first, view_.first), stretch.next - 1}};
  bool begins_exactly = index == stretch.first;
  const auto narrow = [&](raft::IndexRange at, const std::optional<EntryRow>& row) {
    if (!row || (at.first <= index && index <= at.last)) return true;
    if (at.last < index) {
      entry.base_offset = row->end_offset();
      entry.hole.first = at.last + 1;
      begins_exactly = at.last + 1 == index;
      return true;
    }
    const bool is_known = row->first_offset >= entry.base_offset;
    entry.end_offset = is_known || !row->is_gap() ? row->first_offset : row->end_offset();
    entry.hole.last = at.first - 1;
    entry.ends_exactly = at.first == index + 1 && entry.end_offset == row->first_offset;
    return false;
  };
  TRY(reader_.VisitAllRows(group_, view_, {stretch.first, stretch.next - 1}, narrow));
  // Only a record batch takes offsets, and a gap of one index has those of one batch.
  if (begins_exactly && entry.ends_exactly && entry.end_offset > entry.base_offset) {
    entry.type = raft::EntryType::kRecords;
  }
  return entry;
}

void EntryChecker::DropCached(raft::Index index) const {
  // An error here is met again by the read that follows.
  (void)reader_.VisitRows(group_, view_, {index, index}, [this](const EntryRow& row) {
    for (const Extent& extent : row.extents) {
      db_.segments->DropCached({extent.segment, extent.offset, extent.end()});
    }
    return false;
  });
}

Result<EntryChecker::Sum> EntryChecker::AddUp(const Stretch& stretch, raft::Index last) const {
  Sum sum{.stretch = stretch, .exact_to = std::max(stretch.next, view_.first) - 1};
  Status status;
  const auto add = [&](raft::IndexRange indices, std::optional<EntryRow> row) {
    if (!row || indices.last > last) {
      indices.last = std::min(indices.last, last);
      AddSuspects(indices, &sum.suspects);
      sum.stretch.Add({.index = indices.last, .base_offset = sum.stretch.end_offset}, -1);
      sum.cut_gap = std::move(row);
      return true;
    }
    const auto bytes = static_cast<int64_t>(row->size());
    const Result<size_t> sound = ReadPayloads(*db_.segments, {&*row, 1});
    if (!sound.ok()) status = sound.error();
    if (sound.ok() && *sound == 0) status = InspectPayloads({&*row, 1}, &sum.suspects);
    sum.stretch.Add(row->entry, MaxTimestampMs(row->entry));
    sum.stretch.bytes += bytes - static_cast<int64_t>(row->entry.size());  // of a damaged payload
    sum.exact_to = indices.last;
    return status.ok();
  };
  TRY(reader_.VisitAllRows(group_, view_, {stretch.next, last}, add));
  if (!status.ok()) return status.error();
  return sum;
}

}  // namespace jangada::storage
