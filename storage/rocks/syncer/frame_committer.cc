#include "storage/rocks/syncer/frame_committer.h"

#include "base/log.h"
#include "storage/disk/crash_points.h"

namespace jangada::storage {

Result<FrameCommitter::Cost> FrameCommitter::Commit(rocksdb::WriteBatch* rows,
                                                    size_t group_writes) {
  CHECK(status_.ok());
  const size_t bytes = rows->GetDataSize() + segments_.frames().payload_bytes();
  written_bytes_ += bytes;
  group_writes_ += group_writes;
  const int64_t began_us = writer_.NowUs();
  const rocksdb::Status written = segments_.WriteAndSync(rows, space_);
  const int64_t took_us = writer_.NowUs() - began_us;
  sync_latency_.Record(took_us);
  rows->Clear();
  if (!written.ok()) {
    met_io_error_ = written.IsIOError();
    Fail({ErrorCode::kIoError,
          "writing to the store failed, so nothing is known of the disk "
          "any more and the node must stop: " +
              written.ToString()});
    log::Error("writing to the store failed error=\"{}\"", written.ToString());
    return status_.error();
  }
  ReachCrashPoint(kCrashAfterSync);
  status_ = NoteInMark();
  if (!status_.ok()) return status_.error();
  ReachCrashPoint(kCrashAfterMark);
  return Cost{bytes, took_us};
}

Status FrameCommitter::NoteInMark() {
  const ManifestLength manifest =
      db_.manifest_grew->exchange(false) ? db_.Manifest() : mark_.manifest();
  return mark_.Note(segments_.frames().position().frame, manifest);
}

Status FrameCommitter::EndSegment() {
  // It gives up the blocks that it keeps for votes.
  if (!space_.HasRoom(2 * static_cast<int64_t>(segments_.frames().reserve_bytes()))) {
    return Error{ErrorCode::kDiskFull, "the disk has no space for a new segment"};
  }
  segments_.frames().EndSegment();
  return {};
}

void FrameCommitter::SealBelow(uint64_t segment) {
  segments_.SealBelow(segment);
  sealed_below_ = segment;
}

WriterStats FrameCommitter::stats() const {
  return {.sync = sync_latency_.Snapshot(),
          .group_writes = group_writes_,
          .written_bytes = written_bytes_};
}

}  // namespace jangada::storage
