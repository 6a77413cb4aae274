// DeferredRows: the rows of the newest small frames, which are durable there and not yet in the
// database. A write to RocksDB has a fixed cost, above all in cache misses after a sync, that is
// many times that of a small append's rows; so the rows of many frames go in with one write.
//
// Nobody can tell: RocksDb applies them before each read, write, flush and compaction, and a crash
// loses them as it loses the memtables, which a start refills from the frames.
//
// Threads: Add from the log's writer; all else from any.
#pragma once

#include <rocksdb/write_batch.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "storage/segments/frame.h"

namespace jangada::storage {

class DeferredRows {
 public:
  /// So many frames wait at most, each with at most so many bytes of rows.
  static constexpr size_t kMaxFrames = 32;
  static constexpr size_t kMaxFrameBytes = 8 << 10;

  /// Writes the rows of the frames up to `end` to the database.
  using Write = std::function<rocksdb::Status(const LogPosition& end, rocksdb::WriteBatch* rows)>;

  /// Takes a copy of the rows of the frame that ends at `end`. False: they cannot wait; the caller
  /// writes them, after Apply.
  bool Add(const rocksdb::WriteBatch& rows, const LogPosition& end);

  /// True: all rows that were added before the call are in the database.
  bool empty() const { return bytes_.load(std::memory_order_acquire) == 0; }
  size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  /// Hands all that waits to `write`, as one batch. After a failure every call fails, with an I/O
  /// error: a reader must not take the missing rows for damage.
  rocksdb::Status Apply(std::span<rocksdb::ColumnFamilyHandle* const> families, const Write& write);

  /// The database refuses writes. No rows wait from now on, so the next frame meets its error.
  void Stop() { stopped_ = true; }

 private:
  std::atomic<size_t> bytes_ = 0;  // that wait or are being applied
  std::atomic<bool> stopped_ = false;

  // Under mutex_, which is never held during a write.
  std::mutex mutex_;
  std::vector<std::string> frames_;
  LogPosition end_;

  // Under apply_mutex_, which keeps the writes in the order of their frames. It is taken first.
  std::mutex apply_mutex_;
  rocksdb::Status failure_;
};

}  // namespace jangada::storage
