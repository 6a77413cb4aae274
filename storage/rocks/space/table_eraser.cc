#include "storage/rocks/space/table_eraser.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <utility>

#include "storage/rocks/space/deleted_keys.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kPileOfBlobFiles = 64;
constexpr uint64_t kSmallBlobFileBytes = 1 << 20;
constexpr int64_t kLookAtTablesEveryUs = 50'000;
constexpr int kMaxLooks = 6000;  // five minutes: a compaction may be writing one of the files

Error NoSpace() {
  return {ErrorCode::kDiskFull, "the disk has no space to rewrite the tables of deleted records"};
}

uint64_t NumberOf(const fs::path& file) {
  const std::string name = file.filename();
  uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number;
}

}  // namespace

void TableEraser::Erase(const std::vector<Replaced>& replaced, Callback<Status> done) {
  Status status = CompactTables(replaced);
  if (status.ok()) status = EmptyBlobs();
  if (!status.ok() && *context_.db.cannot_compact) {
    status = Error{ErrorCode::kDataCorrupt,
                   "a table is damaged, so it cannot be rewritten; see `jangada status`"};
  }
  if (!status.ok()) return done(std::move(status));
  AwaitRemoval(UnusedFiles(), kMaxLooks, std::move(done));
}

Status TableEraser::CompactTables(const std::vector<Replaced>& replaced) {
  const RocksDb& db = context_.db;
  if (!context_.space.CanWrite(db.BufferedBytes())) return NoSpace();
  const rocksdb::Status flushed = db.Flush();
  if (!flushed.ok()) return ToError(flushed, "flush the store's rows");
  TRY_ASSIGN(std::vector<KeyRange> ranges, FindDeletedKeys(db, context_.views));
  for (const Replaced& one : replaced) {
    ranges.push_back(
        {EntryKey(one.group, one.indices.first), EntryKey(one.group, one.indices.last + 1)});
  }
  for (const KeyRange& step : JoinIntoSteps(db, std::move(ranges))) {
    if (!context_.space.CanWrite(context_.space.to_compact() + db.BufferedBytes())) {
      return NoSpace();
    }
    TRY(DropDeletedKeys(db, step, &canceled_));
  }
  return {};
}

Status TableEraser::EmptyBlobs() {
  rocksdb::ColumnFamilyMetaData family;
  context_.db.db->GetColumnFamilyMetaData(context_.db.entries, &family);
  std::vector<rocksdb::BlobMetaData>& files = family.blob_files;
  std::ranges::sort(files, {}, &rocksdb::BlobMetaData::blob_file_number);
  const bool is_pile = files.size() >= kPileOfBlobFiles &&
                       family.blob_file_size < files.size() * kSmallBlobFileBytes;
  size_t oldest = 0;
  uint64_t kept_bytes = 0;
  uint64_t copied_bytes = 0;
  for (size_t i = 0; i < files.size(); ++i) {
    kept_bytes += files[i].total_blob_bytes - files[i].garbage_blob_bytes;
    if (!is_pile && files[i].garbage_blob_count == 0) continue;
    oldest = i + 1;
    copied_bytes = kept_bytes;
  }
  if (oldest == 0) return {};
  // The copies are there before the old files go.
  if (!context_.space.HasRoom(static_cast<int64_t>(2 * copied_bytes + family.size))) {
    return NoSpace();
  }
  return EmptyBlobFiles(context_.db, oldest, files.size(), &canceled_);
}

std::set<std::string> TableEraser::UnusedFiles() const {
  rocksdb::DB& db = *context_.db.db;
  uint64_t oldest_log = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &oldest_log);
  std::set<std::string> unused;
  std::error_code ignored;  // a folder that cannot be listed ends the node at the next flush
  for (fs::directory_iterator at(db.GetName(), ignored), end; at != end; at.increment(ignored)) {
    const fs::path& file = at->path();
    // RocksDB leaves an empty log of an earlier start.
    const bool is_old_log =
        file.extension() == ".log" && NumberOf(file) < oldest_log && at->file_size(ignored) > 0;
    if (is_old_log || file.extension() == ".sst" || file.extension() == ".blob") {
      unused.insert("/" + file.filename().string());
    }
  }
  std::vector<std::string> live;
  uint64_t manifest_bytes = 0;
  db.GetLiveFiles(live, &manifest_bytes, /*flush_memtable=*/false).PermitUncheckedError();
  for (const std::string& name : live) unused.erase(name);
  return unused;
}

void TableEraser::AwaitRemoval(std::set<std::string> files, int looks_left, Callback<Status> done) {
  const std::set<std::string> unused = UnusedFiles();
  std::erase_if(files, [&unused](const std::string& file) { return !unused.contains(file); });
  if (files.empty()) {
    if (context_.db.parity) context_.db.parity->RemoveUnused();
    return done({});
  }
  if (looks_left == 0) {
    return done(Error{ErrorCode::kTimeout,
                      "RocksDB has not removed " + context_.db.db->GetName() + *files.begin()});
  }
  context_.executor.After(kLookAtTablesEveryUs, [this, files = std::move(files), looks_left,
                                                 done = std::move(done)]() mutable {
    AwaitRemoval(std::move(files), looks_left - 1, std::move(done));
  });
}

}  // namespace jangada::storage
