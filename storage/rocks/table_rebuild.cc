#include "storage/rocks/table_rebuild.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>
#include <utility>

#include "base/log.h"
#include "storage/disk/crash_points.h"
#include "storage/disk/sync_folder.h"
#include "storage/rocks/db/flush_pace.h"
#include "storage/rocks/db/rows.h"
#include "storage/rocks/db/segment_rows.h"
#include "storage/rocks/entries/row_cursor.h"
#include "storage/rocks/load.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kBatchBytes = 1 << 20;

class RowCopier {
 public:
  RowCopier(const RocksDb& from, const RocksDb& to) : from_(from), to_(to) {}

  /// The answer is how many entries could not be read.
  Result<uint64_t> CopyAll(const LoadedLogs& logs) {
    TRY(CopyFamily(from_.meta, to_.meta));
    TRY(CopyFamily(from_.sparse, to_.sparse));
    const std::map<GroupId, raft::Index> cut(logs.damaged_tails.begin(), logs.damaged_tails.end());
    for (const auto& [group, log] : logs.groups) {
      TRY(CopyEntries(group, log, cut.contains(group)));
    }
    TRY_ASSIGN(const Positions positions, ReadPositions(from_));
    to_.PutPosition(positions.oldest, &batch_);
    TRY(Write());
    TRY(FlushRows(to_));
    return unread_;
  }

 private:
  Status CopyFamily(rocksdb::ColumnFamilyHandle* from, rocksdb::ColumnFamilyHandle* to) {
    const auto row = from_.Walk(from, nullptr);
    std::string last;
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      last = row->key().ToString();
      TRY(Put(to, row->key(), row->value()));
    }
    if (!row->status().ok()) return ToError(row->status(), "copy the store's rows");
    // The store's own rows come last. RocksDB may end a walk without its error: see RowCursor.
    if (!last.empty() && GroupOfKey(last) == kStoreRows) return {};
    return Error{ErrorCode::kIoError, "cannot copy the store's rows: they end too early"};
  }

  /// `hides_end`: more may have followed. The copy then ends with a damaged row, so that the start
  /// cuts and marks it.
  Status CopyEntries(GroupId group, const GroupLog& log, bool hides_end) {
    const raft::IndexRange range{log.first, log.last.index};
    RowCursor rows(from_, group, log.rewritten.indices);
    for (raft::Index index = range.first; index <= range.last;) {
      TRY_ASSIGN(const RowOrHole found, rows.At(index));
      const raft::IndexRange indices{index, std::min(found.last, range.last)};
      const bool is_cut = hides_end && indices.last == range.last;
      if (found.has_unreadable || is_cut) {
        unread_ += IsShort(indices) ? indices.last + 1 - indices.first : 1;
      }
      TRY(Put(to_.entries, EntryKey(group, indices.last),
              found.row && !is_cut ? rocksdb::Slice(rows.value()) : rocksdb::Slice()));
      index = indices.last + 1;
    }
    return {};
  }

  Status Put(rocksdb::ColumnFamilyHandle* family, const rocksdb::Slice& key,
             const rocksdb::Slice& value) {
    batch_.Put(family, key, value);
    return batch_.GetDataSize() < kBatchBytes ? Status() : Write();
  }

  Status Write() {
    const rocksdb::Status status = to_.WriteUnlogged(&batch_);
    batch_.Clear();
    return status.ok() ? Status() : ToError(status, "write the rebuilt store");
  }

  const RocksDb& from_;
  const RocksDb& to_;
  rocksdb::WriteBatch batch_;
  uint64_t unread_ = 0;
};

Status Rename(const fs::path& from, const fs::path& to) {
  std::error_code error;
  fs::rename(from, to, error);
  if (error) {
    return Error{ErrorCode::kIoError, "cannot rename " + from.string() + ": " + error.message()};
  }
  TRY(SyncFolder(to.parent_path()));
  TRY(SyncFolder(from.parent_path()));
  ReachCrashPoint(kCrashInRebuild);
  return {};
}

int64_t BytesOfFilesIn(const fs::path& folder) {
  std::error_code error;
  int64_t bytes = 0;
  for (const fs::directory_entry& file : fs::directory_iterator(folder, error)) {
    const uintmax_t size = file.file_size(error);
    if (!error) bytes += static_cast<int64_t>(size);
  }
  return bytes;
}

Result<uint64_t> CopyInto(const RocksOptions& target, const RocksDb& damaged, uint64_t synced,
                          DiskSpace& space) {
  TRY_ASSIGN(const uint32_t format, damaged.Format());
  if (format < kSegmentStoreFormat) return Error{ErrorCode::kDataCorrupt, "a table is damaged"};
  TRY_ASSIGN(const LoadedLogs logs, ReplayAndLoad(damaged, synced, space));
  if (!space.CanWrite(BytesOfFilesIn(fs::path(damaged.path) / "db") +
                      2 * damaged.BufferedBytes())) {
    return Error{ErrorCode::kDiskFull, "the disk has no room to rebuild the tables"};
  }
  std::error_code ignored;  // the database then fails to open, and says why
  fs::create_directory(target.path, ignored);
  TRY_ASSIGN(const RocksOpened copy, OpenRocksDb(target, /*is_new=*/true));
  FlushPace::Lift(*copy.db.db->GetDBOptions().rate_limiter);
  return RowCopier(damaged, copy.db).CopyAll(logs);
}

}  // namespace

Status RebuildTables(RocksDb damaged, const RocksOptions& options, SyncedMark* mark,
                     DiskSpace& space) {
  log::Warn("a table is damaged; copying all rows that can be read into new tables");
  const fs::path path = options.path;
  RocksOptions target = options;
  target.path = path / "rebuilding";
  const uint64_t synced = mark->noted();
  Result<uint64_t> unread = uint64_t{0};
  {
    const RocksDb closed = std::move(damaged);
    unread = CopyInto(target, closed, synced, space);
  }
  std::error_code ignored;  // what is left costs only space
  if (!unread.ok()) {
    fs::remove_all(target.path, ignored);
    return unread.error();
  }
  ReachCrashPoint(kCrashInRebuild);
  TRY(mark->Reset());  // it notes a MANIFEST that the copy does not have
  TRY(mark->Note(synced, {}));
  TRY(Rename(path / "rebuilding/db", path / "db.rebuilt"));
  const fs::path kept = FreePlaceAside(options.path);
  TRY(FinishRebuild(options.path));
  if (*unread == 0) fs::remove_all(kept, ignored);
  log::Warn("rebuilt the store's tables damaged_entries={} old_tables={}", *unread,
            *unread == 0 ? "removed" : kept.string());
  return {};
}

Status FinishRebuild(const std::string& path) {
  const fs::path db = fs::path(path) / "db";
  const fs::path rebuilt = fs::path(path) / "db.rebuilt";
  std::error_code error;
  fs::remove_all(fs::path(path) / "rebuilding", error);
  const bool is_decided = fs::exists(rebuilt, error);
  if (!error && is_decided && fs::exists(db / "segments", error))
    TRY(Rename(db / "segments", rebuilt / "segments"));
  if (!error && is_decided && fs::exists(db, error)) TRY(Rename(db, FreePlaceAside(path)));
  if (error) return Error{ErrorCode::kIoError, "cannot read " + path + ": " + error.message()};
  return is_decided ? Rename(rebuilt, db) : Status();
}

}  // namespace jangada::storage
