// Parity files: a checksum of each page of another file, and the XOR of every 32 pages. From them
// one damaged page of those 32 is written again exactly as it was, whatever the file holds. Never
// changes silently: docs/internals/storage-format.md. The calls block; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/result.h"

namespace jangada::storage {

inline constexpr size_t kParityPageBytes = 4096;
inline constexpr size_t kPagesInStripe = 32;

struct FileWithParity {
  std::string path;
  std::string parity_path;
  /// Bytes are appended to it. Otherwise parity that was made for another size is ignored.
  bool grows = false;
};

/// Covers the file as it is now, from the stripe that holds `from` on, and answers its size. The
/// parity is not synced: a torn part fails its own checksum.
Result<uint64_t> WriteParity(const FileWithParity& file, uint64_t from = 0);

struct ParityCheck {
  uint64_t checked_bytes = 0;
  size_t mended_pages = 0;
  size_t damaged_stripes = 0;    // with more damage than their parity restores
  size_t uncovered_stripes = 0;  // their parity is missing or damaged
};

/// Reads the file from the device, from the stripe that holds `from` on, and mends what it can.
/// kNotFound: there is no such file.
Result<ParityCheck> MendFromParity(const FileWithParity& file, uint64_t from = 0);

}  // namespace jangada::storage
