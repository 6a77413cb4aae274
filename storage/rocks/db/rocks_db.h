// RocksDb: the one RocksDB of a node, opened with settings chosen for a log, and its column
// families. Opening it never loses data in silence: see RocksOpen. Only storage/rocks
// includes this header.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <atomic>
#include <memory>
#include <string>

#include "base/result.h"
#include "storage/rocks/db/database_parity.h"
#include "storage/rocks/db/deferred_rows.h"
#include "storage/rocks/db/manifest_check.h"
#include "storage/rocks/db/options.h"
#include "storage/segments/segment_files.h"

namespace jangada::storage {

struct RocksDb {
  std::string path;  // the store's folder
  int64_t compaction_step_bytes = 0;
  std::unique_ptr<rocksdb::Env> env;  // of `db`; may be null
  /// It may lack the deferred rows: rows are read and written through the methods below.
  std::unique_ptr<rocksdb::DB> db;
  std::shared_ptr<DeferredRows> deferred = std::make_shared<DeferredRows>();
  std::shared_ptr<DatabaseParity> parity;  // may be null
  // Owned by `db`, which destroys them.
  rocksdb::ColumnFamilyHandle* entries = nullptr;
  rocksdb::ColumnFamilyHandle* sparse = nullptr;
  rocksdb::ColumnFamilyHandle* meta = nullptr;
  /// In the database's folder, so that both are moved aside in one step.
  std::shared_ptr<SegmentFiles> segments;
  SegmentOptions segment_options;
  /// A write met an I/O error. With a RocksDB that cannot close the database then
  /// (base/compat/rocksdb.h), it is left open until the process ends, as it is to.
  bool abandoned = false;
  /// Set whenever RocksDB has written tables, and so its MANIFEST.
  std::shared_ptr<std::atomic<bool>> manifest_grew = std::make_shared<std::atomic<bool>>(true);
  /// A compaction has met damage that parity does not mend. Only the next start gets rid of it.
  std::shared_ptr<std::atomic<bool>> cannot_compact = std::make_shared<std::atomic<bool>>(false);

  RocksDb() = default;
  RocksDb(RocksDb&&) = default;
  RocksDb& operator=(RocksDb&&) = delete;
  ~RocksDb();

  /// How far the MANIFEST is synced now.
  ManifestLength Manifest() const;
  /// What a flush would write, at most.
  int64_t BufferedBytes() const;
  /// What the row kFormat says; 0: there is none yet. kUnsupportedVersion: an unknown one.
  Result<uint32_t> Format() const;
  /// kNewestStoreFormat. REQUIRES: the store has a position, or gets one in the same batch.
  void PutFormat(rocksdb::WriteBatch* batch) const;
  /// Each family has its own row. RocksDB 7.8 can leave a family out of an atomic flush
  /// (facebook/rocksdb#11148); replay begins at the oldest, and rows may be applied twice.
  void PutPosition(const LogPosition& position, rocksdb::WriteBatch* batch) const;

  /// RocksDB also writes a record into its MANIFEST for that.
  rocksdb::Status SetOption(rocksdb::ColumnFamilyHandle* family, const char* name, bool on) const;

  rocksdb::Status ApplyDeferred() const;
  /// True: the call has met damage that is mended now, so it can be repeated.
  bool Mend(const rocksdb::Status& status) const { return parity && parity->MendNamedIn(status); }

  // ---- RocksDB's calls on rows; each applies the deferred rows first, and reads mend ----

  /// Through RocksDB's write-ahead log.
  rocksdb::Status WriteSynced(rocksdb::WriteBatch* batch) const;
  /// Durable with the next flush.
  rocksdb::Status WriteUnlogged(rocksdb::WriteBatch* batch) const;
  /// Of all families.
  rocksdb::Status Flush() const;
  rocksdb::Status Compact(const rocksdb::CompactRangeOptions& options,
                          rocksdb::ColumnFamilyHandle* family,
                          const rocksdb::Slice* begin = nullptr,
                          const rocksdb::Slice* end = nullptr) const;

  /// `Value`: std::string or rocksdb::PinnableSlice.
  template <class Value>
  rocksdb::Status Get(rocksdb::ColumnFamilyHandle* family, const rocksdb::Slice& key, Value* value,
                      const rocksdb::ReadOptions& options = {}) const {
    rocksdb::Status status = ApplyDeferred();
    if (!status.ok()) return status;
    do status = db->Get(options, family, key, value);
    while (Mend(status));
    return status;
  }
  std::unique_ptr<rocksdb::Iterator> Iterate(rocksdb::ColumnFamilyHandle* family,
                                             const rocksdb::ReadOptions& options) const;
  /// Shorthand for a bounded walk over one column family; the bounds must outlive the iterator.
  std::unique_ptr<rocksdb::Iterator> Walk(rocksdb::ColumnFamilyHandle* family,
                                          const rocksdb::Slice* upper,
                                          const rocksdb::Slice* lower = nullptr) const;
};

/// Which part of the truth about the disk the open store still has.
enum class Found {
  kEverything,  // or the writes up to some point, if the mark of synced writes says so
  kNothing,     // a new store stands in for one that cannot be read
};

struct RocksOpened {
  RocksDb db;
  Found found = Found::kEverything;
  /// Damage was met before the last stop; the tables were checked, the entries' own checks were
  /// not.
  bool suspect = false;
  bool has_damaged_table = false;  // by that check
};

/// Opens `options.path`/db to read its `meta` rows, and no others, as they are: nothing on the disk
/// changes, and it takes a part of the time of a start.
rocksdb::Status LookInto(const RocksOptions& options, RocksDb* out);

/// Opens `options.path`/db, or makes it if the store is new (`is_new`). One that is damaged beyond
/// opening is moved aside, never removed, and an empty one takes its place. An error is one that a
/// repeated start may cure (no permission, no space, the disk does not answer).
Result<RocksOpened> OpenRocksDb(const RocksOptions& options, bool is_new);

/// A name in the store's folder for a damaged database.
std::string FreePlaceAside(const std::string& path);

/// Moves the database aside and opens a new one in its place, which knows that groups were lost.
Result<RocksOpened> OpenNewInstead(const RocksOptions& options, const std::string& why);

/// Notes that a table of the database was found unreadable: the next start checks them all before
/// it trusts, instead of failing in the same way for ever. Any thread.
void MarkSuspect(const std::string& path);

void ClearSuspect(const std::string& path);

/// Whether the store's own rows are such as this program writes, and name the disk that `options`
/// name. kUnsupportedVersion or kFailedPrecondition if not; kNotFound: it has none yet.
Status CheckStoreRows(const RocksDb& db, const RocksOptions& options);

/// Writes the id of the disk where it is missing, because an older program made the store.
/// REQUIRES: what the store lost is noted.
Status CompleteStoreRows(RocksDb* db, const RocksOptions& options);

/// Whether a failed call says nothing about what is on the disk: it did not answer, and to try
/// again later, or after a restart, may help; or RocksDB does not know what it found. Otherwise the
/// call succeeded or met damage: files that are missing or say what they must not.
bool IsPassing(const rocksdb::Status& status);

/// Our words for a failed call.
Error ToError(const rocksdb::Status& status, const std::string& doing);

/// RocksDB counts each comparison of keys for each thread, unless it is told not to. Nobody reads
/// those counters, and they cost a tenth of an insert.
void StopCountingOnThisThread();

}  // namespace jangada::storage
