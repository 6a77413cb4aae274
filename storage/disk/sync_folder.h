// SyncFolder: a name in a folder is durable only once the folder is synced. Blocks; any thread.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <string>

#include "base/descriptors.h"
#include "base/result.h"

namespace jangada::storage {

inline Status SyncFolder(const std::string& path) {
  const int folder = descriptors::Open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool synced = folder >= 0 && ::fsync(folder) == 0;
  if (folder >= 0) ::close(folder);
  if (!synced) return Error{ErrorCode::kIoError, "cannot sync the directory " + path};
  return {};
}

}  // namespace jangada::storage
