#include "storage/rocks/space/segment_census.h"

#include <functional>
#include <set>
#include <unordered_set>
#include <utility>

#include "storage/rocks/entries/index_ranges.h"
#include "storage/rocks/entries/rocks_reader.h"

namespace jangada::storage {
namespace {

/// The pause after a survey, for each row that it read.
constexpr int64_t kPausePerRowUs = 30;
constexpr int64_t kRowsPerSeek = 16;
constexpr int64_t kMaxPauseUs = 60'000'000;

uint64_t CountBetween(raft::Index first, raft::Index last) {
  return last < first ? 0 : last - first + 1;
}

/// The bytes of so many of its indices. Gaps make those too many to multiply with.
uint64_t PartOf(const SegmentUse& use, uint64_t indices) {
  const auto all = static_cast<double>(CountBetween(use.indices.first, use.indices.last));
  return static_cast<uint64_t>(static_cast<double>(use.bytes) *
                               (static_cast<double>(indices) / all));
}

}  // namespace

Result<std::vector<uint64_t>> SegmentCensus::ListSegments(bool all) const {
  const std::vector<uint64_t> files = context_.db.segments->List();
  std::set<uint64_t, std::greater<>> numbers(
      std::ranges::lower_bound(files, all ? 0 : surveyed_below_), files.end());
  if (all) {  // also those whose file was lost
    TRY_ASSIGN(const std::vector<uint64_t> listed, ListDirectories(context_.db));
    numbers.insert(listed.begin(), listed.end());
  }
  return std::vector(numbers.begin(), numbers.end());
}

Status SegmentCensus::Survey(bool urgent) {
  const int64_t now_us = context_.executor.NowUs();
  const uint64_t sealed_below = context_.writer.sealed_below();
  const uint64_t removals = context_.writer.removals();
  const bool all = surveyed_removals_ != removals && (urgent || now_us >= next_survey_us_);
  if (!all && sealed_below <= surveyed_below_) return {};
  TRY_ASSIGN(const std::vector<uint64_t> newest_first, ListSegments(all));
  if (all) NoteRewrites();
  Status outcome;
  bool is_complete = true;
  Truncations truncations;
  int64_t rows = 0;
  for (const uint64_t number : newest_first) {
    if (canceled_) break;
    const bool is_sealed = number < sealed_below;
    const Result<SegmentDirectory> directory = ReadDirectory(context_.db, number);
    if (!directory.ok()) {
      if (is_sealed) outcome = directory.error();
      is_complete = false;
      continue;
    }
    if (is_sealed && !segments_.contains(number)) {
      TRY_ASSIGN(const SegmentFiles::Size size, context_.db.segments->SizeOf(number));
      segments_[number] = {
          .length = size.length, .changed_at_us = now_us, .kept_bytes = size.allocated};
    }
    Segment unsealed;
    Segment& segment = is_sealed ? segments_.at(number) : unsealed;
    const SegmentDirectory rewritten = Estimate(*directory, &truncations, &segment);
    rows += kRowsPerSeek + std::ssize(*directory);
    if (!is_sealed) continue;
    if (Status measured = Measure(number, rewritten, &segment, &rows); !measured.ok()) {
      outcome = std::move(measured);
      is_complete = false;
    }
  }
  surveyed_below_ = sealed_below;
  if (all) {
    surveyed_removals_ = removals;
    next_survey_us_ = context_.executor.NowUs() + std::min(rows * kPausePerRowUs, kMaxPauseUs);
  }
  if (!is_complete) surveyed_removals_.reset();
  uint64_t live = 0;
  for (const auto& [number, segment] : segments_) live += segment.live_bytes;
  live_bytes_ = static_cast<int64_t>(live);
  return outcome;
}

void SegmentCensus::NoteRewrites() {
  const RewriteLedger::Segments touched = context_.writer.rewrites().TakeSegments();
  for (auto& [number, segment] : segments_) {
    segment.measured.is_stale |= touched.all || touched.numbers.contains(number);
  }
}

SegmentDirectory SegmentCensus::Estimate(const SegmentDirectory& directory,
                                         Truncations* truncations, Segment* segment) const {
  const uint64_t held_before = std::exchange(segment->held_entries, 0);
  segment->live_bytes = 0;
  SegmentDirectory rewritten;
  for (const SegmentUse& use : directory) {
    const auto view = context_.views.Find(use.group);
    if (!view) continue;
    const auto [first, last] = Intersection(use.indices, {view->first, view->last});
    raft::Index& truncated_from = truncations->try_emplace(use.group, UINT64_MAX).first->second;
    const uint64_t live = CountBetween(first, std::min(last, truncated_from - 1));
    segment->held_entries += CountBetween(first, last);
    if (Intersection({first, last}, view->rewritten).empty()) {
      segment->live_bytes += PartOf(use, live);
    } else {
      rewritten.push_back({use.group, {first, last}, use.bytes, use.replaces});
    }
    if (!use.replaces) truncated_from = std::min(truncated_from, use.indices.first);
  }
  if (segment->held_entries != held_before) segment->changed_at_us = context_.executor.NowUs();
  return rewritten;
}

Status SegmentCensus::Measure(uint64_t number, const SegmentDirectory& uses, Segment* segment,
                              int64_t* rows) const {
  Segment::Measured now;
  for (const SegmentUse& use : uses) {
    now.held_entries += CountBetween(use.indices.first, use.indices.last);
  }
  Segment::Measured& known = segment->measured;
  Status outcome;
  if (known.is_stale || known.held_entries != now.held_entries) {
    std::unordered_set<uint32_t> seen;  // uses may overlap
    const auto add = [&](raft::IndexRange, const std::optional<EntryRow>& row) {
      ++*rows;
      if (!row) return true;
      for (const Extent& extent : row->extents) {
        const bool counts = extent.segment == number && seen.insert(extent.offset).second;
        if (counts) now.live_bytes += extent.length;
      }
      return true;
    };
    for (const SegmentUse& use : uses) {
      const auto view = context_.views.Find(use.group);
      if (!view || !outcome.ok()) continue;
      outcome = RocksReader(context_.db).VisitAllRows(use.group, *view, use.indices, add);
    }
    now.is_stale = !outcome.ok();
    if (now.live_bytes != known.live_bytes) {
      segment->changed_at_us = context_.executor.NowUs();
      segment->held_when_marked = segment->held_when_dense = std::nullopt;
    }
    known = now;
  }
  segment->live_bytes += known.live_bytes;
  return outcome;
}

Result<std::vector<Extent>> SegmentCensus::LiveExtents(uint64_t segment) const {
  TRY_ASSIGN(const SegmentDirectory directory, ReadDirectory(context_.db, segment));
  std::vector<Extent> live;
  const auto add = [&](const EntryRow& row) {
    for (const Extent& extent : row.extents) {
      if (extent.segment == segment) live.push_back(extent);
    }
    return true;
  };
  const RocksReader reader(context_.db);
  for (const SegmentUse& use : directory) {
    const auto view = context_.views.Find(use.group);
    if (!view) continue;
    TRY_ASSIGN(const auto suspect, reader.VisitRows(use.group, *view, use.indices, add));
    if (suspect) return Error{ErrorCode::kNotFound, "a row cannot be read"};
  }
  std::ranges::sort(live, {}, &Extent::offset);
  live.erase(std::ranges::unique(live).begin(), live.end());  // uses may overlap
  return live;
}

}  // namespace jangada::storage
