#include "storage/rocks/entries/payload_reader.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/crc32c.h"

namespace jangada::storage {
namespace {

/// To read a gap of this size costs a disk less than one more request.
constexpr uint64_t kPrefetchGapBytes = 16 << 10;

/// The extents in their order, joined where at most `gap_bytes` lie between two.
std::vector<SegmentRange> RunsOf(std::span<const EntryRow> rows, uint64_t gap_bytes) {
  std::vector<SegmentRange> runs;
  for (const EntryRow& row : rows) {
    for (const Extent& extent : row.extents) {
      const bool joins = !runs.empty() && runs.back().segment == extent.segment &&
                         extent.offset >= runs.back().end &&
                         extent.offset <= runs.back().end + gap_bytes;
      if (joins) {
        runs.back().end = extent.end();
      } else {
        runs.push_back({extent.segment, extent.offset, extent.end()});
      }
    }
  }
  return runs;
}

void Prefetch(SegmentFiles& files, std::span<const SegmentRange> runs) {
  for (const SegmentRange& run : runs)
    files.Prefetch(run.segment, run.offset, run.end - run.offset);
}

}  // namespace

Result<size_t> ReadPayloads(SegmentFiles& files, std::span<EntryRow> rows,
                            SegmentFiles::Source source) {
  const std::vector<SegmentRange> runs = RunsOf(rows, 0);
  if (runs.empty()) return rows.size();
  size_t total = 0;
  for (const SegmentRange& run : runs) total += run.end - run.offset;
  const std::shared_ptr<char[]> buffer = std::make_unique_for_overwrite<char[]>(total);
  size_t filled = 0;
  for (const SegmentRange& run : runs) {
    const std::span into(buffer.get() + filled, run.end - run.offset);
    TRY_ASSIGN(const size_t read, files.ReadPayload(run.segment, run.offset, into, source));
    filled += read;
    if (read < into.size()) break;
  }
  size_t at = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (rows[i].extents.empty()) continue;
    const size_t begin = at;
    for (const Extent& extent : rows[i].extents) {
      if (at + extent.length > filled) return i;
      if (Crc32c({buffer.get() + at, extent.length}) != extent.crc) return i;
      at += extent.length;
    }
    rows[i].entry.payload = Bytes(buffer, {buffer.get() + begin, at - begin});
  }
  return rows.size();
}

void PrefetchPayloads(SegmentFiles& files, std::span<const EntryRow> rows) {
  Prefetch(files, RunsOf(rows, kPrefetchGapBytes));
}

void PreloadPayloads(SegmentFiles& files, std::span<const EntryRow> rows) {
  const std::vector<SegmentRange> runs = RunsOf(rows, kPrefetchGapBytes);
  for (auto first = runs.begin(); first != runs.end();) {
    const auto end = std::find_if(first, runs.end(), [first](const SegmentRange& run) {
      return run.segment != first->segment;
    });
    if (!files.Preload({first, end})) Prefetch(files, {first, end});
    first = end;
  }
}

}  // namespace jangada::storage
