#include "storage/rocks/space/entry_mover.h"

#include <algorithm>
#include <span>
#include <tuple>

#include "storage/disk/crash_points.h"
#include "storage/rocks/entries/payload_reader.h"
#include "storage/rocks/entries/rocks_reader.h"

namespace jangada::storage {
namespace {

constexpr size_t kWriteBytes = 256 << 10;
/// A step is submitted at once, and other large writes wait behind it.
constexpr size_t kStepsInSegment = 8;

}  // namespace

void EntryMover::Move(std::set<uint64_t> segments, std::vector<SegmentUse> uses, Callback<> done) {
  CHECK(!busy());
  segments_ = std::move(segments);
  done_ = std::move(done);
  std::ranges::sort(uses, {},
                    [](const SegmentUse& use) { return std::pair(use.group, use.indices.first); });
  for (const SegmentUse& use : uses) {
    const bool overlaps = !ranges_.empty() && ranges_.back().first == use.group &&
                          ranges_.back().second.last >= use.indices.first;
    if (overlaps) {
      ranges_.back().second.last = std::max(ranges_.back().second.last, use.indices.last);
    } else {
      ranges_.emplace_back(use.group, use.indices);
    }
  }
  Step();
}

void EntryMover::Step() {
  const size_t step_bytes = context_.db.segment_options.segment_bytes / kStepsInSegment;
  size_t bytes = 0;
  while (!ranges_.empty() && bytes < step_bytes) {
    const GroupId group = ranges_.front().first;
    if (const auto view = context_.views.Find(group)) {
      bytes += Submit(group, view->revision, NextRows(group, *view));
    } else {
      ranges_.pop_front();
    }
  }
  burst_bytes_ += bytes;
  if (writes_under_way_ == 0) EndStep();
}

std::vector<EntryRow> EntryMover::NextRows(GroupId group, const GroupView& view) {
  std::vector<EntryRow> rows;
  size_t bytes = 0;
  const auto is_here = [this](const Extent& extent) { return segments_.contains(extent.segment); };
  while (!ranges_.empty() && ranges_.front().first == group && bytes < kWriteBytes) {
    raft::IndexRange& range = ranges_.front().second;
    const auto take = [&](raft::IndexRange indices, std::optional<EntryRow> row) {
      range.first = indices.last + 1;
      if (!row || std::ranges::none_of(row->extents, is_here)) return true;
      bytes += row->size();
      rows.push_back(*std::move(row));
      return bytes < kWriteBytes;
    };
    const Status read = RocksReader(context_.db).VisitAllRows(group, view, range, take);
    if (!read.ok() || bytes < kWriteBytes) ranges_.pop_front();
  }
  return rows;
}

size_t EntryMover::Submit(GroupId group, uint64_t revision, std::vector<EntryRow> rows) {
  SegmentFiles& files = *context_.db.segments;
  size_t bytes = 0;
  for (const EntryRow& row : rows) bytes += row.size();
  PrefetchPayloads(files, rows);
  GroupWrite write{.group = group};
  for (std::span<EntryRow> left = rows; !left.empty();) {
    const Result<size_t> read = ReadPayloads(files, left);
    const size_t sound = read.ok() ? *read : 0;
    for (EntryRow& row : left.first(sound)) write.replacements.push_back(std::move(row.entry));
    left = left.subspan(std::min(sound + 1, left.size()));
  }
  if (write.replacements.empty()) return bytes;
  ++writes_under_way_;
  context_.writer.Move(std::move(write), revision, context_.executor,
                       [this](const Status& status) { OnWritten(status); });
  return bytes;
}

void EntryMover::OnWritten(const Status& status) {
  if (!status.ok()) ranges_.clear();
  ReachCrashPoint(kCrashAfterMove);
  if (--writes_under_way_ == 0) EndStep();
}

void EntryMover::EndStep() {
  if (ranges_.empty()) return std::exchange(done_, {})();
  const SegmentOptions& options = context_.db.segment_options;
  int64_t rest_us = 0;
  if (burst_bytes_ >= options.segment_bytes) {
    const auto bytes = static_cast<int64_t>(std::exchange(burst_bytes_, 0));
    rest_us = bytes * 1'000'000 / options.move_bytes_per_second;
  }
  context_.executor.After(rest_us, [this] { Step(); });
}

}  // namespace jangada::storage
