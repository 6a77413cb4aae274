#include "storage/rocks/load.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/log.h"
#include "storage/disk/crash_points.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/rocks/entries/row_encoder.h"
#include "storage/rocks/segment_log.h"
#include "storage/rocks/slices.h"

namespace jangada::storage {
namespace {

constexpr size_t kInspectBytes = 4 << 20;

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
constexpr size_t kCleanedSize = 40;
constexpr size_t kRewrittenSize = 24;

Error RowsUnread(const rocksdb::Status& status) { return ToError(status, "read the store's rows"); }

/// A row that only a compacted log has, or an unknown one.
Status LoadCompactionRow(std::string_view key, std::string_view value, GroupLog* log,
                         GroupState* state) {
  const GroupId group = GroupOfKey(key);
  if (key == MetaKey(group, MetaTag::kCleaned)) {
    const auto mark = DecodeCleanedMark(value);
    if (!mark) return RowNotRead(group, "the cleaner's mark", value.size() > kCleanedSize);
    state->cleaned = *mark;
    return {};
  }
  if (key != MetaKey(group, MetaTag::kRewritten)) return RowNotRead(group, "a row", true);
  const auto rewritten = DecodeRewritten(value);
  if (!rewritten) return RowNotRead(group, "the rewritten bytes", value.size() > kRewrittenSize);
  log->rewritten = *rewritten;
  return {};
}

/// Walks over the meta rows of one group, from where `row` stands to the first row of the next
/// group.
Status LoadMeta(rocksdb::Iterator* row, GroupId group, GroupLog* log, GroupState* state) {
  bool has_start = false;
  // They come first, are many, and are read when a fetch needs them.
  if (row->Valid() && row->key().starts_with(MetaKey(group, MetaTag::kAborted))) {
    row->Seek(MetaKey(group, MetaTag::kCheckpoint));
  }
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
      default: TRY(LoadCompactionRow(key, value, log, state));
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

struct LogEnd {
  raft::Index last = 0;
  bool is_known = true;  // else `last` is the first of the damaged rows that hide the end
};

/// Where a damaged block stops an iterator: asks for one row after the other, from the open stretch
/// on.
Result<LogEnd> ProbeEnd(const RocksDb& db, GroupId group, const GroupLog& log) {
  RowCursor rows(db, group, log.rewritten.indices);
  for (raft::Index index = std::max(log.open.first, log.first);;) {
    TRY_ASSIGN(const RowOrHole next, rows.At(index));
    if (next.last == RowOrHole::kNoEnd) {
      return next.has_unreadable ? LogEnd{index, false} : LogEnd{index - 1};
    }
    index = next.last + 1;
  }
}

Result<LogEnd> FindEnd(const RocksDb& db, GroupId group, const GroupLog& log) {
  const LastRow entry(db, db.entries, group);
  if (IsOf(*entry, group)) return LogEnd{IndexOfKey(View(entry->key()))};
  if (IsPassing(entry->status())) return RowsUnread(entry->status());
  if (entry->status().ok()) return LogEnd{log.first - 1};
  return ProbeEnd(db, group, log);
}

/// Completes the log from its sparse rows and its last entries.
Status LoadTail(const RocksDb& db, GroupId group, GroupLog* log, LoadedLogs* loaded) {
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

  TRY_ASSIGN(LogEnd end, FindEnd(db, group, *log));
  const raft::Index covered = log->checkpoint ? log->checkpoint->last.index : 0;
  // A gap whose row is lost leaves no key behind, but the log reaches at least to its checkpoint.
  end.last = std::max(end.last, end.is_known ? covered : covered + 1);
  if (end.last < log->first) return {};
  if (log->terms.empty() || log->terms.front().first_index > log->first) {
    if (end.is_known) return RowsDamaged(group, "the term runs");
    log->terms = {{log->first, log->last.term}};  // the log may be empty, and the cut makes it so
  }
  log->last = {end.last, log->terms.back().term};
  TRY_ASSIGN(EntryChecker::Sum sum,
             EntryChecker(db, group, *log->View()).AddUp(log->open, end.last));
  log->open = sum.stretch;
  if (end.last == covered) {
    log->open.end_offset = log->checkpoint->next_offset;
  } else if (!end.is_known || sum.exact_to < end.last) {
    loaded->damaged_tails.emplace_back(group, std::min(end.last, sum.exact_to + 1));
  }
  log->end_offset = log->open.end_offset;
  if (!sum.suspects.empty()) loaded->suspects[group] = std::move(sum.suspects);
  return {};
}

Status Inspect(const RocksDb& db, GroupId group, raft::IndexRange range, LoadedLogs* loaded) {
  const auto log = loaded->groups.find(group);
  if (log == loaded->groups.end()) return {};
  const auto view = log->second.View();
  while (true) {
    TRY_ASSIGN(Inspection found, EntryChecker(db, group, *view).Inspect(range, kInspectBytes));
    if (found.entries.empty()) return {};
    for (Suspect& suspect : found.suspects) loaded->suspects[group].push_back(std::move(suspect));
    range.first = found.entries.last + 1;
  }
}

bool HasOneMember(const GroupState& state) {
  if (!state.memberships.empty()) return state.memberships.back().membership.Members().size() == 1;
  return state.checkpoint && state.checkpoint->meta.membership.membership.Members().size() == 1;
}

bool HasStoreRows(const RocksDb& db) {
  std::string value;
  return db.Get(db.meta, MetaKey(kStoreRows, MetaTag::kFormat), &value).ok();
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
    GroupState state;
    TRY(LoadMeta(row.get(), group, &log, &state));
    TRY(LoadTail(db, group, &log, &loaded));
    if (HasOneMember(state)) loaded.only_copies.insert(group);
    loaded.groups.emplace(group, std::move(log));
    if (check_all) TRY(Inspect(db, group, {0, UINT64_MAX}, &loaded));
  }
  if (!row->status().ok()) return RowsUnread(row->status());
  // The store has rows of its own behind those of all groups. A walk that ends before them may have
  // met an error that RocksDB forgot: see RowCursor.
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
  const rocksdb::Status below = db.Get(db.meta, MetaKey(kStoreRows, MetaTag::kErasedBelow), &value);
  if (!below.ok() && !below.IsNotFound()) return RowsUnread(below);
  if (below.ok() && value.size() != sizeof(uint64_t)) return RowsDamaged(kStoreRows, "a row");
  if (below.ok()) loaded.erased_below = GroupId(LoadBig<uint64_t>(value.data()));
  const rocksdb::Status lost = db.Get(db.meta, MetaKey(kStoreRows, MetaTag::kLostGroups), &value);
  if (!lost.ok() && !lost.IsNotFound()) return RowsUnread(lost);
  loaded.lost_groups = lost.ok();
  return loaded;
}

/// The rows that mark and cut what is damaged. `lost_writes`: the newest synced writes are gone, of
/// which groups nobody knows, so every group is marked, and some may be missing.
Result<rocksdb::WriteBatch> RecordDamage(const RocksDb& db, LoadedLogs* loaded, bool lost_writes) {
  rocksdb::WriteBatch batch;
  for (const auto& [group, index] : loaded->damaged_tails) {
    log::Error("a damaged entry was found at the end of a log; it is cut there group={} index={}",
               group.value(), index);
    ReachCrashPoint(kCrashBeforeCut);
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

/// A store that is new or has format 1. It gets its segment log.
Result<LoadedLogs> LoadWithoutSegments(const RocksOpened& opened, uint64_t synced) {
  const RocksDb& db = opened.db;
  TRY_ASSIGN(LoadedLogs loaded, LoadLogs(db, opened.suspect));
  const bool lost_writes = db.db->GetLatestSequenceNumber() < synced;
  TRY_ASSIGN(rocksdb::WriteBatch batch, RecordDamage(db, &loaded, lost_writes));
  db.PutFormat(&batch);
  TRY_ASSIGN(loaded.position, BeginSegments(db, synced, &batch));
  return loaded;
}

/// A file may only be on a disk that is not mounted, or left out of a restore. Where other nodes
/// have no copy, the operator must decide.
Error RefuseWithout(const SegmentFiles& files, const std::set<uint64_t>& segments) {
  constexpr size_t kMaxNamed = 20;
  std::string names;
  size_t named = 0;
  for (auto at = segments.begin(); at != segments.end() && named++ < kMaxNamed; ++at) {
    names += " " + files.NameOf(*at);
  }
  if (segments.size() > kMaxNamed) {
    names += " and " + std::to_string(segments.size() - kMaxNamed) + " more";
  }
  return {ErrorCode::kFailedPrecondition,
          "files are missing whose records have no other copy:" + names +
              "; put them back and start again, or give their records up: create each as an empty "
              "file, with touch"};
}

/// Of the first frame that could not be replayed.
uint64_t NextSegment(const RocksDb& db, const Replayed& replayed) {
  const bool is_full = replayed.end.offset >= db.segment_options.segment_bytes;
  return replayed.end.segment + (is_full ? 1 : 0);
}

Error RefuseAlone(const RocksDb& db, const Replayed& replayed, const std::string& consent) {
  return {ErrorCode::kFailedPrecondition,
          "the newest writes, from " + db.segments->NameOf(NextSegment(db, replayed)) +
              " on, are damaged or missing, and have no other copy; put that file back, or, if "
              "this is still the cluster's only node, give them up: touch " +
              consent};
}

/// Checks the entries of segments whose files are missing or too short.
Status CheckSegments(const RocksDb& db, const Replayed& replayed, LoadedLogs* loaded) {
  const std::vector<uint64_t> files = db.segments->List();
  const auto is_missing = [&files](uint64_t segment) {
    return !std::ranges::binary_search(files, segment);
  };
  std::set<uint64_t> needed;
  if (replayed.lost_frames && !loaded->only_copies.empty()) {
    const uint64_t next = NextSegment(db, replayed);
    if (is_missing(next)) needed.insert(next);
  }
  TRY_ASSIGN(const auto shortened, FindShortSegments(db));
  for (const auto& [segment, directory] : shortened) {
    for (const SegmentUse& use : directory) {
      const GroupId group = use.group;
      const size_t known = loaded->suspects[group].size();
      TRY(Inspect(db, group, use.indices, loaded));
      const bool has_lost = loaded->suspects[group].size() > known;
      if (has_lost && is_missing(segment) && loaded->only_copies.contains(group)) {
        needed.insert(segment);
      }
    }
  }
  if (!needed.empty()) return RefuseWithout(*db.segments, needed);
  return {};
}

Result<LoadedLogs> LoadSegmentFormat(const RocksOpened& opened, uint64_t synced, DiskSpace& space) {
  const RocksDb& db = opened.db;
  TRY_ASSIGN(Replayed replayed, ReplaySegments(db, synced, space));
  if (replayed.lost_frames) {
    log::Error("a synced frame is damaged or missing segment={} offset={}", replayed.end.segment,
               replayed.end.offset);
  }
  TRY_ASSIGN(LoadedLogs loaded, LoadLogs(db, opened.suspect));
  TRY(db.Format());  // a frame may have raised it beyond what this program knows
  const std::string consent = db.path + "/give-up-newest-writes";
  std::error_code ignored;
  if (replayed.lost_frames && loaded.only_copies.contains(kControllerGroup)) {
    // Nobody could refill a cluster's only node. What it replayed is all its writes up to a moment.
    if (!std::filesystem::exists(consent, ignored)) return RefuseAlone(db, replayed, consent);
    replayed.lost_frames = false;
  }
  TRY(CheckSegments(db, replayed, &loaded));
  TRY_ASSIGN(rocksdb::WriteBatch batch, RecordDamage(db, &loaded, replayed.lost_frames));
  db.PutFormat(&batch);
  TRY_ASSIGN(loaded.position, ResumeSegments(db, replayed.end, synced, &batch));
  std::filesystem::remove(consent, ignored);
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
  Result<LoadedLogs> loaded = format >= kSegmentStoreFormat
                                  ? LoadSegmentFormat(opened, mark->noted(), space)
                                  : LoadWithoutSegments(opened, mark->noted());
  if (!loaded.ok()) return loaded;
  TRY(mark->Note(loaded->position.frame, db.Manifest()));
  if (format != 0 && format < kNewestStoreFormat) {
    log::Info("upgraded the store format={}", kNewestStoreFormat);
  }
  if (opened.suspect) ClearSuspect(db.path);
  return loaded;
}

Result<LoadedLogs> ReplayAndLoad(const RocksDb& db, uint64_t synced, DiskSpace& space) {
  TRY(ReplaySegments(db, synced, space));
  return LoadLogs(db, /*check_all=*/false);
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
