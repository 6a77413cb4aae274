#include "storage/rocks/segment_log.h"

#include <algorithm>
#include <utility>

#include "storage/disk/crash_points.h"

namespace jangada::storage {

void SegmentLog::AddToDirectories(const GroupWrite& write, const Placement& placement,
                                  rocksdb::WriteBatch* batch) {
  const std::vector<Extent>& all = placement.extents();
  size_t done = 0;
  for (size_t i = 0; done < all.size(); ++i) {
    const raft::Index index = write.entries[i].index;
    for (const Extent& extent : placement.ExtentsOf(i)) {
      SegmentDirectory& directory = directories_[extent.segment];
      const auto [row, is_new] = directory.try_emplace(write.group, SegmentUse{{index, index}});
      if (is_new) PutDirectorySize(db_, extent.segment, directory.size(), batch);
      SegmentUse& use = row->second;
      use.indices = {std::min(use.indices.first, index), std::max(use.indices.last, index)};
      use.bytes += extent.length;
      const bool is_last_there = ++done == all.size() || all[done].segment != extent.segment;
      if (is_last_there) PutSegmentUse(db_, extent.segment, write.group, use, batch);
    }
  }
}

void SegmentLog::SealBelow(uint64_t segment) {
  directories_.erase(directories_.begin(), directories_.lower_bound(segment));
}

rocksdb::Status SegmentLog::WriteAndSync(rocksdb::WriteBatch* batch, DiskSpace& space) {
  constexpr int kMaxAttempts = 10;  // the ballast goes in eighths
  for (int attempt = 1;; ++attempt) {
    const Status synced = frames_.WriteAndSync(batch->Data());
    if (synced.ok()) break;
    if (synced.error().code != ErrorCode::kDiskFull || attempt == kMaxAttempts) {
      return rocksdb::Status::IOError(synced.error().message);
    }
    // Another program took the space just now. The same bytes go to the same place again.
    space.BeforeWrite(frames_.payload_bytes() + batch->GetDataSize());
  }
  ReachCrashPoint(kCrashAfterFrameSync);
  return ApplyRows(db_, frames_.position(), batch);
}

Result<Replayed> ReplaySegments(const RocksDb& db, uint64_t synced, DiskSpace& space) {
  constexpr size_t kRoomStep = 1 << 20;  // a start has made sure of a few of these
  TRY_ASSIGN(const Positions positions, ReadPositions(db));
  size_t unchecked_bytes = 0;
  const auto apply = [&](std::string rows, const LogPosition& end) -> Status {
    unchecked_bytes += rows.size();
    if (unchecked_bytes >= kRoomStep) {
      const auto more = static_cast<int64_t>(std::exchange(unchecked_bytes, 0) + 2 * kRoomStep);
      TRY(space.MakeRoomToStart(db.path, db.BufferedBytes() + more));
    }
    rocksdb::WriteBatch batch(std::move(rows));
    const rocksdb::Status status = ApplyRows(db, end, &batch);
    if (!status.ok()) return ToError(status, "replay frame " + std::to_string(end.frame));
    ReachCrashPoint(kCrashInReplay);
    return {};
  };
  TRY_ASSIGN(const Replayed replayed, ReplayFrames(*db.segments, positions.oldest, synced, apply));
  if (replayed.end.frame >= positions.newest.frame) return replayed;
  return Error{ErrorCode::kDataCorrupt, "frames that a column family still needs are damaged"};
}

Result<std::map<uint64_t, SegmentDirectory>> FindShortSegments(const RocksDb& db) {
  TRY_ASSIGN(const std::vector<uint64_t> segments, ListDirectories(db));
  std::map<uint64_t, SegmentDirectory> found;
  for (const uint64_t segment : segments) {
    TRY_ASSIGN(const SegmentFiles::Size size, db.segments->SizeOf(segment));
    if (size.length >= db.segment_options.segment_bytes) continue;
    TRY_ASSIGN(SegmentDirectory directory, ReadDirectory(db, segment));
    uint64_t payload_bytes = 0;
    for (const auto& [group, use] : directory) payload_bytes += use.bytes;
    if (size.length < payload_bytes) found.emplace(segment, std::move(directory));
  }
  return found;
}

Result<LogPosition> ResumeSegments(const RocksDb& db, LogPosition end, uint64_t synced,
                                   rocksdb::WriteBatch* batch) {
  // Beyond the mark: a loss that `batch` records is not found again, and that of this flush is.
  end.frame = std::max(end.frame, synced) + 1;
  TRY_ASSIGN(const LogPosition start, StartNewSegment(*db.segments, end));
  const rocksdb::Status status = ApplyRows(db, start, batch);
  if (!status.ok()) return ToError(status, "note where the log goes on");
  TRY(FlushRows(db));
  ReachCrashPoint(kCrashAfterResume);
  return start;
}

}  // namespace jangada::storage
