#include "storage/rocks/load.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "base/log.h"
#include "storage/rocks/entries/rocks_reader.h"
#include "storage/rocks/entries/row_encoder.h"
#include "storage/timestamps.h"

namespace jangada::storage {
namespace {

/// Larger than any index, and still far from the end of the numbers.
constexpr raft::Index kUnknownLast = std::numeric_limits<raft::Index>::max() / 2;

std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

Error RowsDamaged(GroupId group, const char* which) {
  return {ErrorCode::kDataCorrupt,
          std::string(which) + " of group " + std::to_string(group.value()) + " cannot be read"};
}

/// A row that RocksDB has checked and that does not read: one with more in it than this program
/// writes was written by a newer one.
Error RowNotRead(GroupId group, const char* which, bool is_newer) {
  if (!is_newer) return RowsDamaged(group, which);
  return {ErrorCode::kUnsupportedVersion,
          std::string(which) + " of group " + std::to_string(group.value()) +
              " has a format that this program does not know; run the version that wrote it"};
}

/// Bytes of the values that have no version of their own.
constexpr size_t kLogStartSize = 32;
constexpr size_t kHardStateSize = 13;

Error RowsUnread(const rocksdb::Status& status) { return ToError(status, "read the store's rows"); }

/// Walks over the meta rows of one group, from where `row` stands to the first row of the next
/// group.
Status LoadMeta(rocksdb::Iterator* row, GroupId group, GroupLog* log, GroupState* state) {
  bool has_start = false;
  for (; row->Valid() && GroupOfKey(View(row->key())) == group; row->Next()) {
    const std::string_view key = View(row->key());
    const std::string_view value = View(row->value());
    if (key.size() <= sizeof(uint64_t)) return RowsDamaged(group, "a row");
    switch (static_cast<MetaTag>(key[sizeof(uint64_t)])) {
      case MetaTag::kCheckpoint: {
        TRY_ASSIGN(state->checkpoint, DecodeCheckpoint(value));
        log->checkpoint = {state->checkpoint->meta.last, state->checkpoint->next_offset};
        break;
      }
      case MetaTag::kDamaged:
        log->damaged = true;
        log->forgot_votes = MayHaveForgottenVotes(value);
        break;
      case MetaTag::kGroup: {
        const auto start = DecodeLogStart(value);
        if (!start) return RowNotRead(group, "the log's start", value.size() > kLogStartSize);
        log->start = *start;
        has_start = true;
        break;
      }
      case MetaTag::kHardState: {
        const auto hard_state = DecodeHardState(value);
        if (!hard_state) {
          return RowNotRead(group, "the term and vote", value.size() > kHardStateSize);
        }
        state->hard_state = *hard_state;
        break;
      }
      case MetaTag::kMembership: {
        const auto membership = raft::DecodeMembership(value);
        if (!membership) {
          return RowNotRead(group, "a membership", IsNewerMembership(value));
        }
        log->memberships.push_back(IndexOfKey(key));
        state->memberships.push_back({IndexOfKey(key), *membership});
        break;
      }
      case MetaTag::kTermRun: {
        const auto term = DecodeTerm(value);
        if (!term) return RowNotRead(group, "a term run", value.size() > sizeof(raft::Term));
        log->terms.push_back({IndexOfKey(key), *term});
        break;
      }
      default: return RowNotRead(group, "a row", /*is_newer=*/true);
    }
  }
  if (!row->status().ok()) return RowsUnread(row->status());
  if (!has_start) return RowsDamaged(group, "the log's start");
  return {};
}

/// The last row of the group in a column family whose keys begin with the group. It reads no other
/// group's: theirs may be damaged.
class LastRow {
 public:
  LastRow(const RocksDb& db, rocksdb::ColumnFamilyHandle* family, GroupId group)
      : lowest_key_(GroupKey(group)),
        lowest_(lowest_key_),
        row_(db.Walk(family, nullptr, &lowest_)) {
    row_->SeekForPrev(EntryKey(group, std::numeric_limits<raft::Index>::max()) +
                      std::string(sizeof(uint64_t), '\xff'));
  }
  LastRow(const LastRow&) = delete;
  LastRow& operator=(const LastRow&) = delete;

  const rocksdb::Iterator& operator*() const { return *row_; }
  const rocksdb::Iterator* operator->() const { return row_.get(); }

 private:
  const std::string lowest_key_;
  const rocksdb::Slice lowest_;
  const std::unique_ptr<rocksdb::Iterator> row_;
};

bool IsOf(const rocksdb::Iterator& row, GroupId group) {
  return row.Valid() && GroupOfKey(View(row.key())) == group;
}

/// REQUIRES: the group has a sparse row.
Result<int64_t> BytesBeforeFirstStretch(const RocksDb& db, GroupId group) {
  auto row = db.Walk(db.sparse, nullptr);
  row->Seek(GroupKey(group));
  if (!row->status().ok()) return RowsUnread(row->status());
  if (!IsOf(*row, group)) return RowsDamaged(group, "the first sparse row");
  const auto stretch = DecodeStretch(View(row->key()), View(row->value()));
  if (!stretch) return RowsDamaged(group, "a sparse row");
  return stretch->bytes_before;
}

/// Completes the log from its sparse rows and its last entries. An index: the first damaged entry.
Result<std::optional<raft::Index>> LoadTail(const RocksDb& db, GroupId group, bool check_all,
                                            GroupLog* log) {
  log->first = log->start.first_index;
  log->last = log->checkpoint ? log->checkpoint->last : raft::Position{};
  log->end_offset = log->checkpoint ? log->checkpoint->next_offset : 0;
  log->open = {log->first,
               log->first,
               log->start.base_offset,
               log->start.base_offset,
               log->start.bytes_before,
               0,
               log->start.max_timestamp_ms};
  const LastRow sparse(db, db.sparse, group);
  if (!sparse->status().ok()) return RowsUnread(sparse->status());
  if (IsOf(*sparse, group)) {
    const auto stretch = DecodeStretch(View(sparse->key()), View(sparse->value()));
    if (!stretch) return RowsDamaged(group, "a sparse row");
    log->open = stretch->Next();
    TRY_ASSIGN(log->bytes_gone, BytesBeforeFirstStretch(db, group));
  } else {
    log->bytes_gone = log->start.bytes_before;
  }

  const LastRow entry(db, db.entries, group);
  raft::Index last = log->first - 1;
  if (IsOf(*entry, group)) {
    last = IndexOfKey(View(entry->key()));
  } else if (IsPassing(entry->status())) {
    return RowsUnread(entry->status());
  } else if (!entry->status().ok()) {
    last = kUnknownLast;  // the last value is damaged; the walk below finds the first that is
  }
  if (last < log->first) return std::optional<raft::Index>();
  if (log->terms.empty() || log->terms.front().first_index > log->first) {
    return RowsDamaged(group, "the term runs");
  }
  log->last = {last, log->terms.back().term};
  log->end_offset = log->open.end_offset;
  const raft::Index from = check_all ? log->first : std::max(log->open.first, log->first);
  const auto add = [log](const raft::Entry& held) {
    if (held.index >= log->open.next) log->open.Add(held, MaxTimestampMs(held));
    return true;
  };
  TRY_ASSIGN(const auto suspect, RocksReader(db).Visit(group, *log->View(), {from, last}, add));
  log->end_offset = log->open.end_offset;
  return suspect;
}

bool HasStoreRows(const RocksDb& db) {
  std::string value;
  return db.db->Get({}, db.meta, MetaKey(kStoreRows, MetaTag::kFormat), &value).ok();
}

Result<LoadedLogs> LoadLogs(const RocksDb& db, bool check_all) {
  LoadedLogs loaded;
  const auto row = db.Walk(db.meta, nullptr);
  bool to_the_end = false;
  for (row->SeekToFirst(); row->Valid();) {
    const GroupId group = GroupOfKey(View(row->key()));
    to_the_end = group == kStoreRows;
    if (to_the_end) break;
    GroupLog log;
    GroupState ignored;
    TRY(LoadMeta(row.get(), group, &log, &ignored));
    TRY_ASSIGN(const auto suspect, LoadTail(db, group, check_all, &log));
    if (suspect) loaded.damage.emplace_back(group, *suspect);
    loaded.groups.emplace(group, std::move(log));
  }
  if (!row->status().ok()) return RowsUnread(row->status());
  // The store has rows of its own behind those of all groups. A walk that ends before them may have
  // met an error that RocksDB forgot: see RocksReader::VisitRows.
  if (!to_the_end && HasStoreRows(db)) {
    return RowsUnread(rocksdb::Status::IOError("the rows end too early"));
  }
  const std::string erased = MetaKey(kStoreRows, MetaTag::kErased);
  for (row->Seek(erased); row->Valid() && View(row->key()).starts_with(erased); row->Next()) {
    const auto group = GroupOfErasedKey(View(row->key()));
    if (!group) return RowsDamaged(kStoreRows, "a row");
    loaded.erased.push_back(*group);
  }
  if (!row->status().ok()) return RowsUnread(row->status());
  std::string value;
  const rocksdb::Status below =
      db.db->Get({}, db.meta, MetaKey(kStoreRows, MetaTag::kErasedBelow), &value);
  if (!below.ok() && !below.IsNotFound()) return RowsUnread(below);
  if (below.ok() && value.size() != sizeof(uint64_t)) return RowsDamaged(kStoreRows, "a row");
  if (below.ok()) loaded.erased_below = GroupId(LoadBig<uint64_t>(value.data()));
  const rocksdb::Status lost =
      db.db->Get({}, db.meta, MetaKey(kStoreRows, MetaTag::kLostGroups), &value);
  if (!lost.ok() && !lost.IsNotFound()) return RowsUnread(lost);
  loaded.lost_groups = lost.ok();
  return loaded;
}

/// The rows that mark and cut what is damaged. `lost_writes`: the newest synced writes are gone, of
/// which groups nobody knows, so every group is marked, and some may be missing.
Result<rocksdb::WriteBatch> RecordDamage(const RocksDb& db, LoadedLogs* loaded, bool lost_writes) {
  rocksdb::WriteBatch batch;
  for (const auto& [group, index] : loaded->damage) {
    log::Error("a damaged entry was found; the replica is cut there and repaired group={} index={}",
               group.value(), index);
    TRY(RowEncoder(db, &batch, group, &loaded->groups.at(group)).CutDamage(index));
  }
  if (lost_writes) {
    log::Error(
        "the newest synced writes of the store are gone; every replica is repaired groups={}",
        loaded->groups.size());
    batch.Put(db.meta, MetaKey(kStoreRows, MetaTag::kLostGroups), "");
    loaded->lost_groups = true;
    for (auto& [group, log] : loaded->groups) {
      RowEncoder(db, &batch, group, &log).MarkDamaged(/*forgot_votes=*/true);
    }
  }
  return batch;
}

Result<LoadedLogs> LoadFirstFormat(const RocksOpened& opened, const SyncedMark* mark) {
  TRY_ASSIGN(LoadedLogs loaded, LoadLogs(opened.db, opened.suspect));
  const bool lost_writes = opened.db.db->GetLatestSequenceNumber() < mark->noted();
  TRY_ASSIGN(rocksdb::WriteBatch batch, RecordDamage(opened.db, &loaded, lost_writes));
  if (batch.Count() == 0) return loaded;
  const rocksdb::Status status = opened.db.WriteSynced(&batch);
  if (!status.ok()) return ToError(status, "note which groups are damaged");
  return loaded;
}

Result<LoadedLogs> LoadSegmentFormat(const RocksOpened& opened, uint64_t synced, DiskSpace& space) {
  const RocksDb& db = opened.db;
  TRY_ASSIGN(const Replayed replayed, ReplaySegments(db, synced, space));
  if (replayed.lost_frames) {
    log::Error("a synced frame is damaged or missing segment={} offset={}", replayed.end.segment,
               replayed.end.offset);
  }
  TRY_ASSIGN(const bool misses_segments, MissesSegments(db));
  if (misses_segments) log::Warn("checking all of the store, since segment files are missing");
  TRY_ASSIGN(LoadedLogs loaded, LoadLogs(db, opened.suspect || misses_segments));
  TRY_ASSIGN(rocksdb::WriteBatch batch, RecordDamage(db, &loaded, replayed.lost_frames));
  TRY_ASSIGN(loaded.position, ResumeSegments(db, replayed.end, synced, &batch));
  return loaded;
}

}  // namespace

Status CheckRows(const RocksDb& db) {
  const auto row = db.Walk(db.meta, nullptr);
  for (row->SeekToFirst(); row->Valid();) {
    const GroupId group = GroupOfKey(View(row->key()));
    if (group == kStoreRows) break;
    GroupLog log;
    GroupState ignored;
    TRY(LoadMeta(row.get(), group, &log, &ignored));
  }
  if (!row->status().ok()) return RowsUnread(row->status());
  return {};
}

Result<LoadedLogs> LoadAndSettle(const RocksOpened& opened, SyncedMark* mark, DiskSpace& space) {
  const RocksDb& db = opened.db;
  if (opened.found == Found::kNothing) {
    // Noted at once: its first write says that groups were lost, and may be lost itself.
    TRY(mark->Reset());
    TRY(mark->Note(db.db->GetLatestSequenceNumber(), db.Manifest()));
  }
  TRY_ASSIGN(const uint32_t format, db.Format());
  Result<LoadedLogs> loaded = format == kSegmentStoreFormat
                                  ? LoadSegmentFormat(opened, mark->noted(), space)
                                  : LoadFirstFormat(opened, mark);
  if (!loaded.ok()) return loaded;
  const uint64_t synced =
      loaded->position ? loaded->position->frame : db.db->GetLatestSequenceNumber();
  TRY(mark->Note(synced, db.Manifest()));
  if (opened.suspect) ClearSuspect(db.path);
  return loaded;
}

Result<GroupState> LoadState(const RocksDb& db, GroupId group, const GroupLog& log) {
  GroupState state;
  GroupLog ignored;
  const auto row = db.Walk(db.meta, nullptr);
  row->Seek(GroupKey(group));
  TRY(LoadMeta(row.get(), group, &ignored, &state));
  state.group = group;
  state.first_index = log.first;
  state.last = log.last;
  state.end_offset = log.end_offset;
  state.damaged = log.damaged;
  state.forgot_votes = log.forgot_votes;
  if (!log.empty()) state.terms = log.terms;
  if (!state.terms.empty()) {
    state.terms.front().first_index = std::max(state.terms.front().first_index, log.first);
  }
  return state;
}

}  // namespace jangada::storage
