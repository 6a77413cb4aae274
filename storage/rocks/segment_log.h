// SegmentLog: how the store makes a batch durable. Payloads and rows go into one frame of
// the segment log; then the database gets the rows, without a log of its own; those of small frames
// with a delay (db/deferred_rows.h). So every row that the database shows is durable. Owned by the
// log syncer.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "storage/disk/disk_space.h"
#include "storage/rocks/db/segment_rows.h"
#include "storage/segments/frame_replay.h"
#include "storage/segments/frame_writer.h"

namespace jangada::storage {

class SegmentLog {
 public:
  /// REQUIRES: `start` is from StartNewSegment, and durable in the database.
  SegmentLog(const RocksDb& db, const LogPosition& start)
      : db_(db), frames_(*db.segments, db.segment_options, start) {}

  FrameWriter& frames() { return frames_; }

  /// Enters the payloads of `write`, appended or replacing, in the directories of their segments.
  void AddToDirectories(const GroupWrite& write, const Placement& placement,
                        rocksdb::WriteBatch* batch);
  /// No row that is written from now on refers to a segment below this one.
  void SealBelow(uint64_t segment);
  rocksdb::Status WriteAndSync(rocksdb::WriteBatch* batch, DiskSpace& space);

 private:
  struct OpenDirectory {
    std::vector<SegmentUse> uses;
    std::map<std::pair<GroupId, bool>, size_t> newest;  // in `uses`, by group and `replaces`

    /// The use that covers the entry from now on.
    size_t Cover(GroupId group, bool replaces, raft::Index index);
  };

  const RocksDb& db_;
  FrameWriter frames_;
  std::map<uint64_t, OpenDirectory> directories_;  // of the segments that are not sealed
};

// ---- opening; a crash at any step leaves what the next start needs to do the same again ----

/// Creates the first segment, and makes `batch` durable with the position in it. `synced`: what the
/// mark says. REQUIRES: the store has no position yet.
Result<LogPosition> BeginSegments(const RocksDb& db, uint64_t synced, rocksdb::WriteBatch* batch);

/// Brings the database up to date. `synced`: what the mark says. kDiskFull: the rows could not be
/// flushed; kDataCorrupt: the database and the frames do not fit together.
Result<Replayed> ReplaySegments(const RocksDb& db, uint64_t synced, DiskSpace& space);

/// The segments that the database refers to and whose files are gone, or shorter than the
/// payloads that were written to them.
Result<std::map<uint64_t, SegmentDirectory>> FindShortSegments(const RocksDb& db);

/// Makes the replayed rows and `batch` durable, with a position in a new segment. Its new salt
/// voids whatever lies behind `end`, so no frame is ever written behind a torn one.
Result<LogPosition> ResumeSegments(const RocksDb& db, LogPosition end, uint64_t synced,
                                   rocksdb::WriteBatch* batch);

}  // namespace jangada::storage
