// ManifestCopy: the sound records of the current MANIFEST, in memory. RocksDB cannot be asked to
// write that file again, and a start needs all of it. RocksDB's max_manifest_file_size bounds the
// copy. The calls block; one thread at a time.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "storage/disk/open_file.h"

namespace jangada::storage {

class ManifestCopy {
 public:
  /// Adds the records that RocksDB has appended to the file. Another path begins a new copy.
  Status Extend(const std::string& path);
  /// Writes the copy over the beginning of the file, if the device has other bytes there or cannot
  /// read them. False: it wrote nothing. RocksDB may append meanwhile.
  Result<bool> Restore(const std::string& path) const;
  /// Another file has taken the path, so what RocksDB appends does not reach the next start.
  bool WasReplaced(const std::string& path) const;

 private:
  std::optional<OpenFile> file_;  // its path may come to name a file of another store
  std::string bytes_;
};

}  // namespace jangada::storage
