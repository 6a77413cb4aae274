// AuditFile: lines appended to a file of bounded size. A full file becomes PATH.1, in place of the
// one before. The file is opened for each batch, so it may be moved away at any time. Blocks; one
// thread at a time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::security {

struct AuditFile {
  std::string path;
  int64_t max_bytes = 0;  // of each of the two files
  bool sync = false;

  /// Creates the file even for no `lines`. Each line ends in a newline. What was written is taken
  /// off `lines`; after an error the file holds no partial line.
  Status Append(std::string_view& lines) const;
};

}  // namespace jangada::server::security
