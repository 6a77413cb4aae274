// SpaceReclaimer: gives the space of trimmed rows in RocksDB back to the disk. Trimming writes a
// range tombstone; the space returns when a compaction drops the keys and every value of a blob
// file is garbage. Files where trimmed values lie among kept ones (topics keep their data for
// different times) are emptied by copying the kept values, but only while that copies no more than
// it frees. It also sees to it that RocksDB compacts nothing by itself where there is no space for
// the results, and tends the ballast. On a thread of its own; it touches no state of the store.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "base/thread_executor.h"
#include "storage/disk/disk_space.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/log_syncer.h"
#include "storage/rocks/segment_reclaimer.h"

namespace jangada::storage {

class SpaceReclaimer {
 public:
  SpaceReclaimer(const RocksDb& db, DiskSpace& space, const LogSyncer& writer,
                 const SegmentReclaimer& segments);
  /// Cancels what runs and waits for its end.
  ~SpaceReclaimer();

 private:
  void Look();
  /// Allows RocksDB's own compactions, or stops them. `needed`: what one takes for a while.
  void AllowCompactions(int64_t needed);
  /// Keys that cut all others into ranges of a step each.
  std::vector<std::string> StepBorders() const;
  /// Drops the keys of what was trimmed, and with them the blob files that hold nothing else; a
  /// step at a time, as long as there is space for one.
  void DropKeys(int64_t room_for_a_step);
  /// Copies the kept values out of the oldest blob files where garbage outweighs them. False: of
  /// none.
  bool CopyOutOfGarbage();
  struct Copies {
    double part = 0;    // of the blob files, oldest first, that is worth emptying
    int64_t bytes = 0;  // that are kept of them, and all keys, which are written anew with them
  };
  Copies WorthCopying() const;

  const RocksDb& db_;
  DiskSpace& space_;
  const LogSyncer& writer_;
  const SegmentReclaimer& segments_;
  std::atomic<bool> canceled_ = false;

  // Owned by thread_.
  bool may_compact_ = false;  // RocksDB by itself; not when the store opens
  int full_looks_ = 0;        // in a row that found the disk full
  bool searched_ = false;     // since it is: there is nothing more to give back
  int64_t dropped_seen_ = 0;  // of the writer's bytes_dropped, what is reclaimed already

  ThreadExecutor thread_{"store-space"};
};

}  // namespace jangada::storage
