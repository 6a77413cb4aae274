// DiskRoom: how much a process may still write into a folder, by the file system's blocks and
// inodes and by the quotas of its user and group. Blocks on a disk that hangs; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace jangada::storage {

struct DiskRoom {
  int64_t free_bytes = 0;
  int64_t total_bytes = 0;
};

/// A limit of 0 is none. Past a soft limit, writes fail after a while, so it counts as the limit.
struct Quota {
  uint64_t used_bytes = 0;
  uint64_t soft_bytes = 0;
  uint64_t hard_bytes = 0;
  uint64_t used_inodes = 0;
  uint64_t soft_inodes = 0;
  uint64_t hard_inodes = 0;
};

DiskRoom WithinQuota(DiskRoom room, const Quota& quota);

/// nullopt: it cannot be told now.
std::optional<DiskRoom> AskDiskRoom(const std::string& path);

}  // namespace jangada::storage
