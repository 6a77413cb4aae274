// RocksSizes: how large the buffers and compaction steps of a store may be on a disk of some size,
// and what it may therefore have to write, whatever it refuses. Room for that is spared
// (DiskSpace), so on a small disk all of it is small. Pure but for RoomToStart; any thread.
#pragma once

#include <cstdint>

#include "storage/rocks/db/options.h"

namespace jangada::storage {

/// Of each family alike: they are written out together, so the one with the fewest stops all
/// writes.
inline constexpr int kWriteBuffers = 3;

/// The options, with buffers and steps that fit a disk of `disk_bytes`.
RocksOptions FitToDisk(RocksOptions options, int64_t disk_bytes);

/// Whether FitToDisk has made the steps smaller.
inline bool IsOnSmallDisk(const RocksOptions& options) {
  return options.compaction_step_bytes < RocksOptions().compaction_step_bytes;
}

/// Of the families without payloads.
size_t SmallBufferBytes(const RocksOptions& options);

/// What the store may still have to write when it takes no more records: full buffers, the next
/// write-ahead log, votes, checkpoints, and files of RocksDB's own.
int64_t StillToWrite(const RocksOptions& options);

/// What must be free for the store in `options.path` to open: its write-ahead logs are written out
/// then.
int64_t RoomToStart(const RocksOptions& options);

}  // namespace jangada::storage
