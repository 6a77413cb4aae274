// DatabaseParity: keeps parity (storage/disk/parity_file.h) of each table and of the MANIFEST, and
// mends them from it. RocksDB detects damage but repairs none: it cannot compact a damaged table,
// nor open a database with a damaged index or MANIFEST. A mended file has the bytes that RocksDB
// wrote, so it may be open meanwhile. The calls block; any thread.
#pragma once

#include <rocksdb/status.h>

#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "storage/disk/parity_file.h"
#include "storage/file_scrub.h"
#include "storage/rocks/db/manifest_copy.h"

namespace jangada::storage {

/// Whether its footer, properties and index are sound, which a start reads.
bool CanOpenTable(const std::string& path);

class DatabaseParity {
 public:
  /// `database`: RocksDB's folder.
  explicit DatabaseParity(std::string database) : database_(std::move(database)) {}

  // A file whose parity cannot be written, as on a full disk, has none until the next scrub.
  void OnTableCreated(const std::string& path) const;
  void OnTableDeleted(const std::string& path) const;
  void OnManifestGrew();
  /// Parity can reveal the records of a table that is gone.
  void RemoveUnused() const;

  /// Mends what RocksDB reads without a checksum, or would take for a torn write: CURRENT, the
  /// MANIFEST, and the end of each table.
  void MendBeforeOpen();
  /// Mends the table that a failed call names. False: a repetition of the call would fail again.
  bool MendNamedIn(const rocksdb::Status& failure);

  /// With CURRENT. Damage beyond parity is mended from a copy in memory.
  Result<FileScrub> ScrubManifest();
  /// A sound table without parity gets it. One that is missing counts as damaged.
  Result<FileScrub> ScrubTable(const std::string& path);

 private:
  FileWithParity WithParity(const std::string& path) const;
  Result<uint64_t> Cover(const FileWithParity& file, uint64_t from = 0) const;
  /// REQUIRES: manifest_mutex_ is held.
  Result<FileScrub> MendManifest();
  void CoverManifest();

  const std::string database_;

  std::mutex manifest_mutex_;
  std::string manifest_;         // the path of the one that is covered; under manifest_mutex_
  uint64_t manifest_bytes_ = 0;  // that are covered; likewise
  ManifestCopy manifest_copy_;   // likewise

  std::mutex failures_mutex_;
  std::set<std::string> hopeless_;  // failures that parity did not end; under failures_mutex_
};

}  // namespace jangada::storage
