// ManifestCopy: the sound records of the current MANIFEST, in memory. RocksDB cannot be asked to
// write that file again, and a start needs all of it. RocksDB's max_manifest_file_size bounds the
// copy. The calls block; one thread at a time.
#pragma once

#include <string>

#include "base/result.h"

namespace jangada::storage {

class ManifestCopy {
 public:
  /// Adds the records that RocksDB has appended to the file. Another path begins a new copy.
  Status Extend(const std::string& path);
  /// Writes the copy over the beginning of the file, if the device has other bytes there or cannot
  /// read them. False: it wrote nothing. RocksDB may append meanwhile.
  Result<bool> Restore(const std::string& path) const;

 private:
  std::string path_;
  std::string bytes_;
};

}  // namespace jangada::storage
