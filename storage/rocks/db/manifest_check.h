// ManifestCheck: whether RocksDB's MANIFEST still says all that it once said. The MANIFEST is a log
// of which files make up the database, and RocksDB takes a damaged record at its end for a torn
// write: it would go on with older files, delete the newer ones and replay the write-ahead logs
// after a hole. So the mark of synced writes also notes how long the MANIFEST was, and a start
// checks that it reads that far. What a flush adds is covered from the next sync on. Any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::storage {

/// How far a MANIFEST was synced. number 0: not known.
struct ManifestLength {
  uint64_t number = 0;  // of the file name
  uint64_t bytes = 0;
  friend bool operator==(const ManifestLength&, const ManifestLength&) = default;
};

/// Where the last sound record of these bytes of a MANIFEST ends. REQUIRES: one begins at `from`.
size_t EndOfSoundRecords(std::string_view log, size_t from = 0);

/// False: the MANIFEST in `db_path` is not the noted one or a newer one, or has a damaged record
/// before the noted length. kIoError: it can't be read, which says nothing of what is in it.
Result<bool> ManifestReaches(const std::string& db_path, const ManifestLength& noted);

/// The path of the MANIFEST that the file CURRENT names; empty: it names none that exists.
Result<std::string> CurrentManifest(const std::string& db_path);

/// Whether its records are sound, read from the device, up to `bytes` or else to its end. One that
/// RocksDB has removed meanwhile counts as sound.
Result<bool> IsManifestSound(const std::string& path, uint64_t bytes = UINT64_MAX);

/// Where CURRENT is damaged or missing and the folder has one MANIFEST, writes that one's name into
/// it. False: it changed nothing.
Result<bool> MendCurrent(const std::string& db_path);

}  // namespace jangada::storage
