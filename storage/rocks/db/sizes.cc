#include "storage/rocks/db/sizes.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

namespace jangada::storage {
namespace {

/// A buffer takes at most this part of the disk, and a step of a compaction eight times as much.
constexpr int64_t kBuffersOnDisk = 256;
constexpr int64_t kStepsOnDisk = 32;
/// The newest segment is not reclaimed, so it must be a small part of the disk, too.
constexpr size_t kBuffersInSegment = 2;
constexpr size_t kLeastBuffer = 1 << 20;
constexpr size_t kMostSmallBuffer = 4 << 20;
constexpr size_t kLeastSmallBuffer = 256 << 10;
constexpr int64_t kSmallFamilies = 2;
/// RocksDB's MANIFEST, options and log of its own.
constexpr int64_t kOwnFiles = 4 << 20;

/// Votes, checkpoints and the like, which are never refused, and RocksDB's own files.
int64_t AlwaysWritten(const RocksOptions& options) {
  return kOwnFiles + static_cast<int64_t>(options.write_buffer_bytes / 4);
}

}  // namespace

RocksOptions FitToDisk(RocksOptions options, int64_t disk_bytes) {
  if (disk_bytes <= 0) return options;
  const auto buffer = std::max(kLeastBuffer, static_cast<size_t>(disk_bytes / kBuffersOnDisk));
  const auto step = static_cast<uint64_t>(disk_bytes / kStepsOnDisk);
  options.write_buffer_bytes = std::min(options.write_buffer_bytes, buffer);
  options.compaction_step_bytes = std::min(options.compaction_step_bytes, step);
  options.segments.segment_bytes =
      std::min(options.segments.segment_bytes, kBuffersInSegment * buffer);
  return options;
}

size_t SmallBufferBytes(const RocksOptions& options) {
  return std::clamp(options.write_buffer_bytes / 8, kLeastSmallBuffer, kMostSmallBuffer);
}

int64_t StillToWrite(const RocksOptions& options) {
  const auto buffer = static_cast<int64_t>(options.write_buffer_bytes);
  const auto small = static_cast<int64_t>(SmallBufferBytes(options));
  // Two more: RocksDB takes as much ahead for a new write-ahead log, and the last batch goes beyond
  // the buffer that it fills.
  return (kWriteBuffers + 2) * buffer + kWriteBuffers * kSmallFamilies * small +
         AlwaysWritten(options);
}

int64_t RoomToStart(const RocksOptions& options) {
  namespace fs = std::filesystem;
  int64_t logs = 0;
  std::error_code ignored;
  for (const auto& file : fs::directory_iterator(fs::path(options.path) / "db", ignored)) {
    if (file.path().extension() != ".log") continue;
    const auto size = file.file_size(ignored);
    if (!ignored) logs += static_cast<int64_t>(size);
  }
  return logs + AlwaysWritten(options);
}

}  // namespace jangada::storage
