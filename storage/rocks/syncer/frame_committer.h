// FrameCommitter: makes a batch durable as one frame of the segment log, and notes it in the mark
// of synced writes. After a failure it writes nothing more, ever. On the log syncer's executor,
// unless a method says otherwise.
#pragma once

#include <rocksdb/write_batch.h>

#include <atomic>

#include "base/executor.h"
#include "base/latency_histogram.h"
#include "storage/disk/disk_space.h"
#include "storage/rocks/db/synced_mark.h"
#include "storage/rocks/segment_log.h"
#include "storage/store_stats.h"

namespace jangada::storage {

class FrameCommitter {
 public:
  struct Cost {
    size_t bytes = 0;
    int64_t took_us = 0;
  };

  /// `start`: where the segment log goes on.
  FrameCommitter(const RocksDb& db, DiskSpace& space, SyncedMark& mark, const Executor& writer,
                 const LogPosition& start)
      : db_(db), space_(space), mark_(mark), writer_(writer), segments_(db, start) {}

  /// Where the payloads of the next frame are gathered.
  SegmentLog& segments() { return segments_; }
  /// Writes and syncs them with `rows`, which it clears. `group_writes`: how many writes they are
  /// made of. An error is final. REQUIRES: status().ok().
  Result<Cost> Commit(rocksdb::WriteBatch* rows, size_t group_writes);
  /// The next frame begins a new segment. kDiskFull: there is no space for one.
  Status EndSegment();
  /// No row that is written from now on refers to a segment below this one.
  void SealBelow(uint64_t segment);

  /// The first failure, which is the answer to every later write.
  const Status& status() const { return status_; }
  /// REQUIRES: status().ok().
  void Fail(const Error& error) { status_ = error; }
  bool met_io_error() const { return met_io_error_; }

  // ---- any thread ----
  uint64_t sealed_below() const { return sealed_below_; }
  /// Only what it counts itself.
  WriterStats stats() const;

 private:
  Status NoteInMark();

  const RocksDb& db_;
  DiskSpace& space_;
  SyncedMark& mark_;
  const Executor& writer_;

  SegmentLog segments_;
  Status status_;
  bool met_io_error_ = false;

  // Read by any thread.
  std::atomic<uint64_t> sealed_below_ = 0;
  LatencyHistogram sync_latency_;
  std::atomic<uint64_t> group_writes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
};

}  // namespace jangada::storage
