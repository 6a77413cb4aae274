#include "storage/rocks/entries/rocks_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/rocks/entries/index_ranges.h"
#include "storage/rocks/entries/payload_reader.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/rocks/slices.h"

namespace jangada::storage {
namespace {

/// A reader that catches up is at most this many of its reads behind the disk.
constexpr uint64_t kReadsAhead = 16;
constexpr size_t kMaxPrefetchBytes = 32 << 20;  // by one read

/// Why a walk over sparse rows ended early. They are few and small, and all of them stand in table
/// files that also hold others: if one is damaged, the store as a whole is in doubt.
Error SparseFailed(const RocksDb& db, GroupId group, const rocksdb::Iterator& row) {
  if (IsPassing(row.status())) return ToError(row.status(), "read a sparse row");
  MarkSuspect(db.path);
  return {ErrorCode::kIoError, "a sparse row of group " + std::to_string(group.value()) +
                                   " is damaged; the store must be checked at the next start"};
}

/// The chain of docs/internals/storage-format.md: a row goes on at the offset where the one before
/// it ends.
bool Joins(int64_t end_offset, const EntryRow& row) {
  return row.is_gap() ? row.entry.base_offset >= end_offset : row.entry.base_offset == end_offset;
}

}  // namespace

Result<std::optional<raft::IndexRange>> RocksReader::VisitRows(
    GroupId group, const GroupView& view, raft::IndexRange range,
    const std::function<bool(EntryRow)>& visit) const {
  const std::optional<raft::IndexRange> none;
  const raft::IndexRange held = Intersection(range, {view.first, view.last});
  if (held.empty()) return none;
  RowCursor cursor(db_, group, view.rewritten);
  std::optional<int64_t> end_offset;  // of the row before
  for (raft::Index index = held.first; index <= held.last;) {
    Result<RowOrHole> found = cursor.At(index);
    if (!found.ok()) return found.error();
    std::optional<EntryRow>& row = found->row;
    if (!row || !view.HasTermOf(row->entry) || (end_offset && !Joins(*end_offset, *row))) {
      return std::optional(raft::IndexRange{index, std::min(found->last, held.last)});
    }
    end_offset = row->end_offset();
    index = found->last + 1;
    if (!visit(*std::move(row))) break;
  }
  return none;
}

Status RocksReader::VisitAllRows(
    GroupId group, const GroupView& view, raft::IndexRange range,
    const std::function<bool(raft::IndexRange, std::optional<EntryRow>)>& visit) const {
  const auto visit_sound = [&visit](EntryRow row) {
    const raft::IndexRange indices{row.entry.first_index(), row.entry.index};
    return visit(indices, std::move(row));
  };
  while (true) {
    TRY_ASSIGN(const auto suspect, VisitRows(group, view, range, visit_sound));
    if (!suspect || !visit(*suspect, std::nullopt)) return {};
    range.first = suspect->last + 1;
  }
}

Result<std::optional<raft::IndexRange>> RocksReader::Visit(
    GroupId group, const GroupView& view, raft::IndexRange range,
    const std::function<bool(raft::Entry)>& visit) const {
  Result<size_t> sound = size_t{1};
  raft::Index index = 0;
  auto suspect = VisitRows(group, view, range, [&](EntryRow row) {
    index = row.entry.index;
    sound = ReadPayloads(*db_.segments, {&row, 1}, source_);
    return sound.ok() && *sound == 1 && visit(std::move(row.entry));
  });
  if (!sound.ok()) return sound.error();
  if (*sound == 0) return std::optional(raft::IndexRange{index, index});
  return suspect;
}

Result<ReadEntries> RocksReader::Read(GroupId group, const GroupView& view,
                                      const ReadLimits& limits) const {
  std::vector<EntryRow> rows;
  size_t bytes = 0;
  bool in_segments = false;
  const auto suspect = VisitRows(group, view, limits.range, [&](EntryRow row) {
    if (limits.records_only && row.entry.type != raft::EntryType::kRecords) return true;
    if (rows.empty() && limits.first_offset && row.first_offset != limits.first_offset)
      return false;
    bytes += row.size();
    if (!rows.empty() && bytes > limits.max_bytes) return false;
    in_segments |= !row.extents.empty();
    rows.push_back(std::move(row));
    return bytes < limits.max_bytes;
  });
  if (!suspect.ok() && rows.empty()) return suspect.error();
  if (read_ahead_ != nullptr && !rows.empty()) {
    if (in_segments) Prefetch(group, view, rows);
    read_ahead_->by_offset.Set(group, static_cast<uint64_t>(rows.back().end_offset()),
                               rows.back().entry.index + 1);
  }
  TRY_ASSIGN(const size_t sound, ReadPayloads(*db_.segments, rows, source_));
  ReadEntries found;
  if (sound < rows.size()) {
    found.suspect = rows[sound].entry.index;
  } else if (suspect.ok() && *suspect) {
    found.suspect = (*suspect)->first;
  }
  found.entries.reserve(sound);
  for (size_t i = 0; i < sound; ++i) found.entries.push_back(std::move(rows[i].entry));
  return found;
}

void RocksReader::Prefetch(GroupId group, const GroupView& view,
                           std::span<const EntryRow> rows) const {
  const raft::Entry& last = rows.back().entry;
  size_t bytes = 0;
  for (const EntryRow& row : rows) bytes += row.size();
  const uint64_t reads = std::clamp<uint64_t>(kMaxPrefetchBytes / 2 / bytes, 1, kReadsAhead);
  auto before = read_ahead_->prefetched.Find(group, rows.front().entry.first_index());
  // A window that was sized by far smaller entries was cut short by its bytes.
  if (before > last.index + 2 * reads * rows.size()) before = 0;
  const bool is_fast =
      read_ahead_->NoteRead(group, rows.front().entry.first_index(), last.index + 1, bytes);
  // What was asked for on behalf of a slow reader may be gone again.
  if (!is_fast || before.value_or(0) < last.index) PrefetchPayloads(*db_.segments, rows);
  raft::Index prefetched = std::max(before.value_or(0), last.index);
  const raft::IndexRange ahead{prefetched + 1,
                               std::min(last.index + reads * rows.size(), view.last)};
  // Half a window at a time: for less, to wake another thread costs what it saves.
  const bool is_due = 2 * (prefetched - last.index) <= reads * rows.size();
  if (before && is_due && !ahead.empty()) {
    read_ahead_->Run([this, group, view, ahead, is_fast] {
      (is_fast ? PreloadPayloads : PrefetchPayloads)(*db_.segments, RowsAhead(group, view, ahead));
    });
    prefetched = ahead.last;
  }
  read_ahead_->prefetched.Set(group, last.index + 1, prefetched);
}

std::vector<EntryRow> RocksReader::RowsAhead(GroupId group, const GroupView& view,
                                             raft::IndexRange range) const {
  std::vector<EntryRow> rows;
  size_t bytes = 0;
  // What goes wrong here is met again by the read that needs the row.
  (void)VisitRows(group, view, range, [&](EntryRow row) {
    bytes += row.size();
    if (!row.extents.empty()) rows.push_back(std::move(row));
    return bytes < kMaxPrefetchBytes;
  });
  return rows;
}

Result<RocksReader::Border> RocksReader::Find(
    GroupId group, const std::function<bool(const Stretch&)>& wanted) const {
  const std::string end = GroupKey(NextGroup(group));
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.sparse, &upper);
  const auto here = [&]() -> std::optional<Stretch> {
    if (!row->Valid() || GroupOfKey(View(row->key())) != group) return std::nullopt;
    return DecodeStretch(View(row->key()), View(row->value()));
  };
  constexpr raft::Index kLastIndex = std::numeric_limits<raft::Index>::max();

  // Halving by offset; stretches that share one (entries without records) are walked.
  row->SeekForPrev(SparseKey(group, std::numeric_limits<int64_t>::max(), kLastIndex));
  const std::optional<Stretch> last = here();
  if (!row->status().ok()) return SparseFailed(db_, group, *row);
  if (!last || !wanted(*last)) return Border{last, std::nullopt};
  int64_t low = 0;
  int64_t high = last->base_offset;
  while (low < high) {
    const int64_t middle = low + (high - low) / 2;
    row->SeekForPrev(SparseKey(group, middle, kLastIndex));
    const std::optional<Stretch> stretch = here();
    if (!row->status().ok()) return SparseFailed(db_, group, *row);
    if (stretch && wanted(*stretch)) {
      high = stretch->base_offset;
      if (high == low) break;
    } else {
      low = middle + 1;
    }
  }
  Border border;
  for (row->Seek(SparseKey(group, low, 0));; row->Next()) {
    border.after = here();
    if (!border.after) return SparseFailed(db_, group, *row);
    if (wanted(*border.after)) break;
  }
  row->Prev();
  border.before = here();
  if (!row->status().ok()) return SparseFailed(db_, group, *row);
  return border;
}

Result<RocksReader::Border> RocksReader::FindByIndex(GroupId group, raft::Index index) const {
  return Find(group, [index](const Stretch& stretch) { return stretch.next > index; });
}

Status RocksReader::VisitStretches(GroupId group, const Stretch& first,
                                   const std::function<bool(const Stretch&)>& visit) const {
  const std::string end = GroupKey(NextGroup(group));
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.sparse, &upper);
  for (row->Seek(SparseKey(group, first.base_offset, first.first)); row->Valid();) {
    const auto stretch = DecodeStretch(View(row->key()), View(row->value()));
    if (!stretch) return SparseFailed(db_, group, *row);
    if (!visit(*stretch)) return {};
    row->Next();
    // Next may leave rows out without an error: see RowCursor.
    if (!row->Valid() || IndexOfKey(View(row->key())) != stretch->next) {
      row->Seek(SparseKey(group, stretch->base_offset, stretch->first + 1));
    }
  }
  if (!row->status().ok()) return SparseFailed(db_, group, *row);
  return {};
}

Result<std::optional<Stretch>> RocksReader::FirstStretch(GroupId group) const {
  const std::string end = GroupKey(NextGroup(group));
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.sparse, &upper);
  row->Seek(GroupKey(group));
  if (!row->status().ok()) return SparseFailed(db_, group, *row);
  if (!row->Valid()) return std::optional<Stretch>();
  return DecodeStretch(View(row->key()), View(row->value()));
}

Result<raft::Index> RocksReader::StartForOffset(GroupId group, const GroupView& view,
                                                int64_t offset) const {
  TRY_ASSIGN(const Border border,
             Find(group, [offset](const Stretch& stretch) { return stretch.end_offset > offset; }));
  return std::max(view.first, border.after ? border.after->first : view.open.first);
}

Result<raft::Index> RocksReader::StartForTimestamp(GroupId group, const GroupView& view,
                                                   int64_t timestamp_ms) const {
  TRY_ASSIGN(const Border border, Find(group, [timestamp_ms](const Stretch& stretch) {
               return stretch.max_timestamp_ms >= timestamp_ms;
             }));
  if (border.after) return std::max(view.first, border.after->first);
  if (view.open.max_timestamp_ms >= timestamp_ms) return std::max(view.first, view.open.first);
  return view.last + 1;
}

Result<std::vector<SparseRow>> RocksReader::Sparse(GroupId group, const GroupView& view) const {
  std::vector<SparseRow> rows;
  Stretch before;
  // The rows' own `bytes_before` knows nothing of rewrites.
  const auto add = [&](const Stretch& stretch) {
    SparseRow row = stretch.row();
    if (!rows.empty()) row.bytes_before = rows.back().bytes_before + before.bytes;
    rows.push_back(row);
    before = stretch;
  };
  TRY(VisitStretches(group, {.first = 0}, [&](const Stretch& stretch) {
    if (stretch.first >= view.open.first) return false;
    if (stretch.next > view.first) add(stretch);
    return true;
  }));
  // Since the view was taken, a gap may have drawn the open stretch's front into the one before.
  Stretch open = view.open;
  if (!rows.empty() && before.next > open.first) {
    open.first = before.next;
    open.base_offset = before.end_offset;
  }
  if (open.first < open.next) add(open);
  return rows;
}

Result<Checkpoint> RocksReader::ReadCheckpoint(GroupId group) const {
  std::string value;
  const rocksdb::Status status = db_.Get(db_.meta, MetaKey(group, MetaTag::kCheckpoint), &value);
  if (status.IsNotFound()) {
    return Error{ErrorCode::kNotFound,
                 "group " + std::to_string(group.value()) + " has no checkpoint yet"};
  }
  if (!status.ok()) return ToError(status, "read a checkpoint");
  return DecodeCheckpoint(value);
}

}  // namespace jangada::storage
