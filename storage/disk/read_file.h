// Reads of a file that tell how far they came before an error. They block; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace jangada::storage {

struct ReadBytes {
  size_t count = 0;  // fewer than were asked for: the file ends, or `error` says why
  int error = 0;     // errno
};

ReadBytes ReadAt(int descriptor, uint64_t offset, std::span<char> into);
/// Past the page cache. EINVAL: the file system cannot do that.
ReadBytes ReadDirect(const std::string& path, uint64_t offset, std::span<char> into);

/// Whether the error concerns the stored bytes: a bad sector, or a checksum of btrfs, XFS or ZFS.
bool IsMediaError(int error);

}  // namespace jangada::storage
