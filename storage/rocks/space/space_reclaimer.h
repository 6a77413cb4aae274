// SpaceReclaimer: gives the space of trimmed rows in RocksDB back to the disk. Trimming writes a
// range tombstone; the space returns when a compaction drops the keys and every value of a blob
// file is garbage. It compacts only where that frees a good part of what it rewrites, and keeps
// RocksDB from rewriting a level for a few new rows. It also sees to it that RocksDB compacts
// nothing by itself where there is no space for the results, and tends the ballast. On an executor
// of its own; it touches no state of the store.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "storage/rocks/space/segment_reclaimer.h"
#include "storage/rocks/space/space_context.h"
#include "storage/rocks/space/table_eraser.h"

namespace jangada::storage {

class SpaceReclaimer {
 public:
  SpaceReclaimer(const SpaceContext& context, const SegmentReclaimer& segments);

  /// Ends the compaction that runs soon. Any thread.
  void Cancel() { canceled_ = true; }
  Executor& executor() const { return context_.executor; }
  /// On executor().
  TableEraser& eraser() { return eraser_; }

 private:
  void Look();
  void Reclaim();
  /// RocksDB would try a damaged table every second, and stall all writes while new ones pile up.
  void StopCompactions();
  /// Allows RocksDB's own compactions, or stops them. `needed`: what one takes for a while.
  void AllowCompactions(int64_t needed);
  /// Merges the newest tables among themselves while they are small beside the older ones.
  void MergeSmallTables(rocksdb::ColumnFamilyHandle* handle);
  /// Does a compaction that is nearly due once writes have paused. Else the few rows of another
  /// topic would set it off, at any later time.
  void CompactAtRest(const rocksdb::LevelMetaData& waiting);
  /// Drops the keys of what was trimmed, and with them the blob files that hold nothing else; a
  /// step at a time, as long as there is space for one. `weight`: what a byte of keys stands for,
  /// with the values in blob files; 0: every step is worth it.
  void DropKeys(int64_t room_for_a_step, int64_t weight);
  /// Drops the rows that rewrites have left, where that pays: they take space, and readers must
  /// step over them.
  Status DropRewritten(int64_t room_for_a_step, bool full);
  /// Copies the kept values out of the oldest blob files where garbage outweighs them. False: of
  /// none.
  bool CopyOutOfGarbage();
  struct Copies {
    size_t oldest = 0;  // of the blob files, that are worth emptying
    size_t files = 0;
    int64_t bytes = 0;  // that are kept of them, and all keys, which are written anew with them
  };
  Copies WorthCopying() const;

  const SpaceContext context_;
  const RocksDb& db_ = context_.db;
  DiskSpace& space_ = context_.space;
  const SegmentReclaimer& segments_;
  std::atomic<bool> canceled_ = false;

  // Owned by the executor.
  TableEraser eraser_;
  uint64_t waiting_bytes_ = 0;  // in the first level, at the last look
  int64_t resting_looks_ = 0;   // since they changed
  bool has_stopped_compactions_ = false;
  bool may_compact_ = false;  // RocksDB by itself; not when the store opens
  int full_looks_ = 0;        // in a row that found the disk full
  bool searched_ = false;     // since it is: there is nothing more to give back
  int64_t dropped_seen_ = 0;  // of the writer's bytes_dropped, what is reclaimed already
  std::map<GroupId, DeadRows> rewritten_;
  int64_t dead_stretches_ = 0;
};

}  // namespace jangada::storage
