#include "storage/rocks/entries/rocks_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/rocks/entries/payload_reader.h"
#include "storage/rocks/entries/row_salvage.h"

namespace jangada::storage {
namespace {

/// A reader that catches up is at most this many of its reads behind the disk.
constexpr uint64_t kReadsAhead = 16;
constexpr size_t kMaxPrefetchBytes = 32 << 20;  // by one read

std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

/// Why a walk over sparse rows ended early. They are few and small, and all of them stand in table
/// files that also hold others: if one is damaged, the store as a whole is in doubt.
Error SparseFailed(const RocksDb& db, GroupId group, const rocksdb::Iterator& row) {
  if (IsPassing(row.status())) return ToError(row.status(), "read a sparse row");
  MarkSuspect(db.path);
  return {ErrorCode::kIoError, "a sparse row of group " + std::to_string(group.value()) +
                                   " is damaged; the store must be checked at the next start"};
}

/// The chain of docs/storage-format.md: what one entry and the one after it must have in common.
bool Joins(const raft::Entry& before, const raft::Entry& after) {
  return after.index == before.index + 1 && after.term >= before.term &&
         after.base_offset == before.base_offset + before.record_count;
}

GroupId NextGroup(GroupId group) { return GroupId(group.value() + 1); }

}  // namespace

rocksdb::Status NextRow(const RocksDb& db, GroupId group, raft::Index index, rocksdb::Iterator& row,
                        rocksdb::PinnableSlice* value) {
  const auto is_there = [&] { return row.Valid() && IndexOfKey(View(row.key())) == index; };
  if (row.Valid()) row.Next();
  // Where an iterator goes on in the next file and can't read it, RocksDB before 8.7 ends the
  // walk, or leaves rows out, without an error (facebook/rocksdb#11782). A fresh search tells.
  if (!is_there()) row.Seek(EntryKey(group, index));
  value->Reset();
  // An iterator reads every table that may hold a key, and fails at a damaged block. Get stops at
  // the newest table, which holds the row if it was replaced.
  if (row.status().IsCorruption()) {
    rocksdb::Status status = db.db->Get({}, db.entries, EntryKey(group, index), value);
    if (!status.IsCorruption()) return status;
    const std::optional<std::string> salvaged = SalvageRow(status.ToString(), group, index);
    if (salvaged) value->PinSelf(*salvaged);
    return salvaged ? rocksdb::Status::OK() : status;
  }
  if (!row.status().ok()) return row.status();
  if (!is_there()) return rocksdb::Status::NotFound();
  value->PinSlice(row.value(), [](void*, void*) {}, nullptr, nullptr);
  return rocksdb::Status::OK();
}

Result<std::optional<raft::Index>> RocksReader::VisitRows(
    GroupId group, const GroupView& view, raft::IndexRange range,
    const std::function<bool(EntryRow)>& visit) const {
  const std::optional<raft::Index> none;
  const raft::IndexRange held{std::max(range.first, view.first), std::min(range.last, view.last)};
  if (held.empty()) return none;
  const std::string end = EntryKey(group, held.last + 1);
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.entries, &upper);
  rocksdb::PinnableSlice value;
  std::optional<raft::Entry> before;
  for (raft::Index index = held.first; index <= held.last; ++index) {
    const std::optional<raft::Index> suspect = index;
    const rocksdb::Status status = NextRow(db_, group, index, *row, &value);
    if (IsPassing(status)) {
      return ToError(status, "read entry " + std::to_string(index) + " of group " +
                                 std::to_string(group.value()));
    }
    if (!status.ok()) return suspect;
    Result<EntryRow> decoded = DecodeEntry(group, index, View(value));
    if (!decoded.ok() && decoded.error().code == ErrorCode::kUnsupportedVersion) {
      return decoded.error();
    }
    if (!decoded.ok() || decoded->entry.term != view.TermOf(index)) return suspect;
    if (before && !Joins(*before, decoded->entry)) return suspect;
    before = decoded->entry;
    if (!visit(*std::move(decoded))) break;
  }
  return none;
}

Status RocksReader::VisitAllRows(
    GroupId group, const GroupView& view, raft::IndexRange range,
    const std::function<bool(raft::Index, std::optional<EntryRow>)>& visit) const {
  const auto visit_sound = [&visit](EntryRow row) {
    const raft::Index index = row.entry.index;
    return visit(index, std::move(row));
  };
  while (true) {
    TRY_ASSIGN(const auto suspect, VisitRows(group, view, range, visit_sound));
    if (!suspect || !visit(*suspect, std::nullopt)) return {};
    range.first = *suspect + 1;
  }
}

Result<std::optional<raft::Index>> RocksReader::Visit(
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
  if (*sound == 0) return std::optional(index);
  return suspect;
}

Result<ReadEntries> RocksReader::Read(GroupId group, const GroupView& view,
                                      const ReadLimits& limits) const {
  std::vector<EntryRow> rows;
  size_t bytes = 0;
  bool in_segments = false;
  const auto suspect = VisitRows(group, view, limits.range, [&](EntryRow row) {
    if (limits.records_only && row.entry.type != raft::EntryType::kRecords) return true;
    bytes += row.size();
    if (!rows.empty() && bytes > limits.max_bytes) return false;
    in_segments |= !row.extents.empty();
    rows.push_back(std::move(row));
    return bytes < limits.max_bytes;
  });
  if (!suspect.ok() && rows.empty()) return suspect.error();
  if (in_segments && read_ahead_ != nullptr) Prefetch(group, view, rows);
  TRY_ASSIGN(const size_t sound, ReadPayloads(*db_.segments, rows, source_));
  ReadEntries found;
  if (sound < rows.size()) {
    found.suspect = rows[sound].entry.index;
  } else if (suspect.ok()) {
    found.suspect = *suspect;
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
  auto before = read_ahead_->prefetched.Find(group, rows.front().entry.index);
  // A window that was sized by far smaller entries was cut short by its bytes.
  if (before > last.index + 2 * reads * rows.size()) before = 0;
  const bool is_fast =
      read_ahead_->NoteRead(group, rows.front().entry.index, last.index + 1, bytes);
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
  read_ahead_->by_offset.Set(group, static_cast<uint64_t>(last.base_offset + last.record_count),
                             last.index + 1);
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

std::optional<raft::Index> RocksReader::ExpectedStart(GroupId group, const GroupView& view,
                                                      int64_t offset) const {
  if (read_ahead_ == nullptr) return std::nullopt;
  const auto hint = read_ahead_->by_offset.Find(group, static_cast<uint64_t>(offset));
  if (!hint) return std::nullopt;
  bool holds = false;  // the log may have been cut since
  (void)VisitRows(group, view, {*hint, *hint}, [&](const EntryRow& row) {
    holds = row.entry.base_offset == offset;
    return false;
  });
  return holds ? hint : std::nullopt;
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
  if (const auto expected = ExpectedStart(group, view, offset)) return *expected;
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
  const std::string end = GroupKey(NextGroup(group));
  const rocksdb::Slice upper(end);
  const auto row = db_.Walk(db_.sparse, &upper);
  std::vector<SparseRow> rows;
  for (row->Seek(GroupKey(group)); row->Valid(); row->Next()) {
    const auto stretch = DecodeStretch(View(row->key()), View(row->value()));
    if (!stretch) return SparseFailed(db_, group, *row);
    if (stretch->next > view.first && stretch->next <= view.open.first) {
      rows.push_back(stretch->row());
    }
  }
  if (!row->status().ok()) return SparseFailed(db_, group, *row);
  if (!view.open.empty()) rows.push_back(view.open.row());
  return rows;
}

Result<Checkpoint> RocksReader::ReadCheckpoint(GroupId group) const {
  std::string value;
  const rocksdb::Status status =
      db_.db->Get({}, db_.meta, MetaKey(group, MetaTag::kCheckpoint), &value);
  if (status.IsNotFound()) {
    return Error{ErrorCode::kNotFound,
                 "group " + std::to_string(group.value()) + " has no checkpoint yet"};
  }
  if (!status.ok()) return ToError(status, "read a checkpoint");
  return DecodeCheckpoint(value);
}

}  // namespace jangada::storage
