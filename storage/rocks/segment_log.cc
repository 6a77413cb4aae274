#include "storage/rocks/segment_log.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/disk/crash_points.h"
#include "storage/file_scrub.h"
#include "storage/rocks/db/row_batch_check.h"

namespace jangada::storage {

size_t SegmentLog::OpenDirectory::Cover(GroupId group, bool replaces, raft::Index index) {
  // Whoever looks for what is live in a segment reads all rows that its uses cover.
  constexpr raft::Index kMaxGapInRun = 1024;
  const auto [known, is_first] = newest.try_emplace({group, replaces}, uses.size());
  if (!is_first && replaces) {
    const raft::IndexRange& run = uses[known->second].indices;
    if (index < run.first || index > run.last + kMaxGapInRun) known->second = uses.size();
  }
  if (known->second == uses.size()) {
    uses.push_back({.group = group, .indices = {index, index}, .replaces = replaces});
  }
  raft::IndexRange& indices = uses[known->second].indices;
  indices = {std::min(indices.first, index), std::max(indices.last, index)};
  return known->second;
}

void SegmentLog::AddToDirectories(const GroupWrite& write, const Placement& placement,
                                  rocksdb::WriteBatch* batch) {
  const bool replaces = !write.replacements.empty();
  const std::vector<raft::Entry>& entries = replaces ? write.replacements : write.entries;
  std::optional<std::pair<uint64_t, size_t>> changed;  // the segment, and its use
  SegmentUse* use = nullptr;
  const auto put_changed = [&] {
    if (!changed) return;
    const auto [segment, number] = *changed;
    PutSegmentUse(db_, segment, number, directories_.at(segment).uses[number], batch);
  };
  for (size_t i = 0; i < entries.size(); ++i) {
    for (const Extent& extent : placement.ExtentsOf(i)) {
      if (!replaces && changed && changed->first == extent.segment) {
        // Appended entries follow each other, so the use that covers one covers the next.
        use->indices.last = std::max(use->indices.last, entries[i].index);
        use->bytes += extent.length;
        continue;
      }
      OpenDirectory& directory = directories_[extent.segment];
      const size_t size_before = directory.uses.size();
      const size_t number = directory.Cover(write.group, replaces, entries[i].index);
      if (number == size_before) PutDirectorySize(db_, extent.segment, number + 1, batch);
      use = &directory.uses[number];
      use->bytes += extent.length;
      if (changed != std::pair(extent.segment, number)) put_changed();
      changed = {extent.segment, number};
    }
  }
  put_changed();
}

void SegmentLog::SealBelow(uint64_t segment) {
  directories_.erase(directories_.begin(), directories_.lower_bound(segment));
}

rocksdb::Status SegmentLog::WriteAndSync(rocksdb::WriteBatch* batch, DiskSpace& space) {
  const size_t bytes = frames_.payload_bytes() + batch->GetDataSize() + frames_.reserve_bytes();
  while (true) {
    const Status synced = frames_.WriteAndSync(batch->Data());
    if (synced.ok()) break;
    // Another program took the space. The same bytes go to the same place again.
    if (synced.error().code != ErrorCode::kDiskFull ||
        !space.ReleaseBallast(static_cast<int64_t>(bytes))) {
      return rocksdb::Status::IOError(synced.error().message);
    }
  }
  ReachCrashPoint(kCrashAfterFrameSync);
  if (db_.deferred->Add(*batch, frames_.position())) return {};
  return ApplyRows(db_, frames_.position(), batch);
}

Result<LogPosition> BeginSegments(const RocksDb& db, uint64_t synced, rocksdb::WriteBatch* batch) {
  // Frame numbers go on from the sequence number after this write, so the mark shows its loss. They
  // also begin beyond the mark, so a loss that `batch` records is not found again.
  constexpr uint32_t kPositionRows = 3;  // one in each family
  const uint64_t sequence = db.db->GetLatestSequenceNumber() + batch->Count() + kPositionRows;
  TRY_ASSIGN(const LogPosition start,
             StartNewSegment(*db.segments, {.frame = std::max(sequence, synced + 1)}));
  db.PutPosition(start, batch);
  ReachCrashPoint(kCrashBeforeBegin);
  // Through the write-ahead log: a flush may leave a family out (see PutPosition), and a store with
  // the new format and without a position would be taken for damaged.
  const rocksdb::Status status = db.WriteSynced(batch);
  if (!status.ok()) return ToError(status, "begin the segment log");
  ReachCrashPoint(kCrashAfterBegin);
  return start;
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
  RowsCheck are_sound;
  if (db.parity) are_sound = [&db](std::string_view rows) { return AreRowsSound(db, rows); };
  TRY_ASSIGN(const Replayed replayed,
             ReplayFrames(*db.segments, positions.oldest, synced, apply, are_sound));
  if (replayed.mended_segment) ReportMendedFile(db.segments->NameOf(*replayed.mended_segment));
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
    for (const SegmentUse& use : directory) payload_bytes += use.bytes;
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
  ReachCrashPoint(kCrashInResume);
  TRY(FlushRows(db));
  ReachCrashPoint(kCrashAfterResume);
  return start;
}

}  // namespace jangada::storage
