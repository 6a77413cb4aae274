#include "storage/rocks/store_files.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "storage/rocks/db/families.h"

namespace jangada::storage {
namespace {

using LiveTable = rocksdb::LiveFileMetaData;

/// The one with the highest number below `number`.
std::optional<LiveTable> TableBelow(const RocksDb& db, uint64_t number) {
  std::vector<LiveTable> tables;
  db.db->GetLiveFilesMetaData(&tables);
  std::erase_if(tables, [number](const LiveTable& table) { return table.file_number >= number; });
  if (tables.empty()) return std::nullopt;
  return std::ranges::max(tables, {}, &LiveTable::file_number);
}

bool IsLive(const RocksDb& db, const LiveTable& table) {
  const std::optional<LiveTable> found = TableBelow(db, table.file_number + 1);
  return found && found->file_number == table.file_number;
}

/// RocksDB may still have the damaged part in memory, or a deleted file open. A compaction then
/// writes a sound table.
void TryToRewrite(const RocksDb& db, DiskSpace& space, const LiveTable& table) {
  if (!space.CanWrite(db.compaction_step_bytes + db.BufferedBytes())) return;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  for (rocksdb::ColumnFamilyHandle* family : {db.entries, db.sparse, db.meta}) {
    if (family->GetName() != table.column_family_name) continue;
    db.db->CompactFiles(options, family, {table.name}, table.level).PermitUncheckedError();
  }
}

/// What becomes of a table that parity has not mended.
FileScrub Rescue(const RocksDb& db, DiskSpace& space, const LiveTable& table) {
  if (!IsLive(db, table)) return {};
  TryToRewrite(db, space, table);
  const std::string path = db.db->GetName() + table.name;
  if (!IsLive(db, table)) {
    ReportMendedFile(path);
    return {.mended = 1};
  }
  log::Error("a table is damaged and cannot be repaired file={}", path);
  // A start does without damaged rows of entries, and the scrub of the logs has those repaired.
  const bool start_needs_it = table.column_family_name != kEntriesFamily || !CanOpenTable(path);
  return {.damaged = start_needs_it ? 1U : 0U};
}

}  // namespace

Status FlushIfThereIsRoom(const RocksDb& db, DiskSpace& space) {
  if (!space.CanWrite(db.BufferedBytes())) return {};
  const rocksdb::Status flushed = db.Flush();
  return flushed.ok() ? Status() : ToError(flushed, "flush the store's rows");
}

FileScrub ScrubMark(SyncedMark& mark, const std::string& path) {
  const Result<bool> was_damaged = mark.Mend();
  if (!was_damaged.ok()) {
    log::Error("cannot repair a file file={} error=\"{}\"", path, was_damaged.error().message);
    return {.damaged = 1};
  }
  if (*was_damaged) ReportMendedFile(path);
  return {.mended = *was_damaged ? 1U : 0U};
}

// After the MANIFEST the place is a table's number, and the scrub goes from there down.
Result<FileScrub> ScrubNextFile(const RocksDb& db, DiskSpace& space, uint64_t place) {
  if (place == 0) {
    TRY(FlushIfThereIsRoom(db, space));
    TRY_ASSIGN(FileScrub found, db.parity->ScrubManifest());
    found.next = UINT64_MAX;
    return found;
  }
  const std::optional<LiveTable> table = TableBelow(db, place);
  if (!table) return FileScrub();
  TRY_ASSIGN(FileScrub found, db.parity->ScrubTable(table->name));
  if (found.damaged > 0) found = Rescue(db, space, *table);
  found.next = table->file_number;
  return found;
}

}  // namespace jangada::storage
