#include "storage/rocks/segment_reclaimer.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/log.h"
#include "storage/disk/crash_points.h"
#include "storage/rocks/entries/rocks_reader.h"

namespace jangada::storage {
namespace {

constexpr int64_t kIdleRounds = 5;
constexpr int64_t kRetryRounds = 10;
/// The pause after a survey, for each row that it read: it takes a few percent of a core.
constexpr int64_t kPausePerRowUs = 30;
constexpr int64_t kMaxPauseUs = 60'000'000;
constexpr uint64_t kMaxUnflushedSegments = 4;
/// Each flush adds tables that RocksDB must compact, so garbage is gathered for this many rounds.
constexpr int64_t kRoundsBetweenSweeps = 25;
constexpr size_t kMaxRetiredPerRound = 1024;
constexpr size_t kMaxPunchedPerRound = 16;
/// Holes are punched when this part of a segment is garbage.
constexpr uint64_t kGarbageDivisor = 8;
constexpr uint64_t kGarbageDivisorWhenShort = 64;
/// Retention frees at once what several seconds have written.
constexpr size_t kMaxSpares = 32;
constexpr size_t kMarginSegments = 8;
/// Spare files go when no segment was filled for this long.
constexpr int64_t kSpareUs = 10'000'000;
constexpr int64_t kReportEveryUs = 60'000'000;

uint64_t CountBetween(raft::Index first, raft::Index last) {
  return last < first ? 0 : last - first + 1;
}

}  // namespace

SegmentReclaimer::SegmentReclaimer(const Context& context)
    : context_(context), options_(context.db.segment_options), files_(*context.db.segments) {
  context_.executor.Post(
      [this] { context_.executor.After(options_.reclaim_every_us, [this] { Run(); }); });
}

void SegmentReclaimer::Run() {
  files_.ReleaseIdleMemory();
  const Result<bool> worked = RunRound();
  if (!worked.ok()) Report(worked.error());
  const bool is_busy = worked.ok() && (*worked || NowUs() < spares_until_us_);
  context_.executor.After(options_.reclaim_every_us * (is_busy ? 1 : kIdleRounds),
                          [this] { Run(); });
}

Result<bool> SegmentReclaimer::RunRound() {
  const uint64_t sealed_below = context_.writer.sealed_below();
  if (sealed_below == 0) return false;  // format 1
  if (flushed_below_ == 0) flushed_below_ = sealed_below;
  const bool has_grown = sealed_below > surveyed_below_;
  if (has_grown) spares_until_us_ = NowUs() + kSpareUs;
  const bool all = surveyed_removals_ != context_.writer.removals() &&
                   (NowUs() >= next_survey_us_ || IsShortOfSpace());
  if (all || has_grown) TRY(Survey(sealed_below, all));

  const bool short_of_space = IsShortOfSpace();
  if (short_of_space || NowUs() >= spares_until_us_) TRY(files_.RemoveSpares());
  const bool must_flush = sealed_below >= flushed_below_ + kMaxUnflushedSegments;
  if (!must_flush && !short_of_space && NowUs() < next_sweep_us_) return false;
  const std::vector<Marked> marked = Mark(short_of_space);
  if (marked.empty() && !must_flush) return false;
  if (canceled_ || !context_.space.MakeRoom(context_.db.BufferedBytes())) return false;
  for (const Marked& one : marked) {
    if (one.live.empty()) TRY(DeleteDirectory(context_.db, one.segment));
  }
  ReachCrashPoint(kCrashBeforeFlush);
  TRY(FlushRows(context_.db));
  next_sweep_us_ = NowUs() + kRoundsBetweenSweeps * options_.reclaim_every_us;
  flushed_below_ = sealed_below;
  for (const Marked& one : marked) {
    if (canceled_) break;
    ReachCrashPoint(kCrashBeforeSweep);
    if (const Status swept = Sweep(one, short_of_space); !swept.ok()) {
      segments_.at(one.segment).retry_at_us = NowUs() + kRetryRounds * options_.reclaim_every_us;
      Report(swept.error());
    }
  }
  return true;
}

Status SegmentReclaimer::Survey(uint64_t sealed_below, bool all) {
  std::optional<uint64_t> removals = all ? context_.writer.removals() : surveyed_removals_;
  const std::vector<uint64_t> files = files_.List();
  std::set<uint64_t, std::greater<>> newest_first(
      std::lower_bound(files.begin(), files.end(), all ? 0 : surveyed_below_), files.end());
  if (all) {  // also those whose file was lost
    TRY_ASSIGN(const std::vector<uint64_t> listed, ListDirectories(context_.db));
    newest_first.insert(listed.begin(), listed.end());
  }
  Rewritten rewritten;
  int64_t rows = 0;
  for (const uint64_t number : newest_first) {
    if (canceled_) break;
    const bool is_sealed = number < sealed_below;
    const Result<SegmentDirectory> directory = ReadDirectory(context_.db, number);
    if (!directory.ok()) {
      if (is_sealed) Report(directory.error());
      removals.reset();
      continue;
    }
    if (is_sealed && !segments_.contains(number)) {
      TRY_ASSIGN(const SegmentFiles::Size size, files_.SizeOf(number));
      segments_[number].kept_bytes = size.allocated;
    }
    Segment unsealed;
    Estimate(*directory, &rewritten, is_sealed ? &segments_.at(number) : &unsealed);
    constexpr int64_t kRowsPerSeek = 16;
    rows += kRowsPerSeek + std::ssize(*directory);
  }
  surveyed_below_ = sealed_below;
  surveyed_removals_ = removals;
  if (all) next_survey_us_ = NowUs() + std::min(rows * kPausePerRowUs, kMaxPauseUs);
  uint64_t live = 0;
  for (const auto& [number, segment] : segments_) live += segment.live_bytes;
  live_bytes_ = static_cast<int64_t>(live);
  return {};
}

void SegmentReclaimer::Estimate(const SegmentDirectory& directory, Rewritten* rewritten,
                                Segment* segment) const {
  segment->held_entries = segment->live_bytes = 0;
  for (const auto& [group, use] : directory) {
    const auto view = context_.views.Find(group);
    if (!view) continue;
    const raft::Index first = std::max(use.indices.first, view->first);
    const raft::Index last = std::min(use.indices.last, view->last);
    raft::Index& replaced_from = rewritten->try_emplace(group, UINT64_MAX).first->second;
    const uint64_t live = CountBetween(first, std::min(last, replaced_from - 1));
    segment->held_entries += CountBetween(first, last);
    segment->live_bytes += use.bytes * live / CountBetween(use.indices.first, use.indices.last);
    replaced_from = std::min(replaced_from, use.indices.first);
  }
}

// Garbage and spare files must be gone well before they could make the node refuse records.
bool SegmentReclaimer::IsShortOfSpace() const {
  uint64_t withheld = (kMarginSegments + files_.spares()) * options_.segment_bytes;
  for (const auto& [number, segment] : segments_) withheld += segment.garbage_bytes();
  const int64_t room = context_.space.usage().disk_free_bytes - context_.space.min_free_bytes();
  return room < 2 * static_cast<int64_t>(withheld);
}

std::vector<SegmentReclaimer::Marked> SegmentReclaimer::Mark(bool short_of_space) {
  const int64_t now_us = NowUs();
  const uint64_t divisor = short_of_space ? kGarbageDivisorWhenShort : kGarbageDivisor;
  std::vector<Marked> dead;
  std::vector<Marked> to_punch;
  // Most garbage first: after a restart, every segment with holes seems to have a little.
  std::vector<std::pair<uint64_t, uint64_t>> by_garbage;
  for (const auto& [number, segment] : segments_)
    by_garbage.emplace_back(segment.garbage_bytes(), number);
  std::ranges::sort(by_garbage, std::greater<>());
  for (const auto& [garbage, number] : by_garbage) {
    if (canceled_ || dead.size() == kMaxRetiredPerRound) break;
    Segment& segment = segments_.at(number);
    const bool has_garbage =
        garbage >= std::max(segment.kept_bytes / divisor, options_.block_bytes);
    if (has_garbage && !segment.garbage_since_us) segment.garbage_since_us = now_us;
    const bool is_due =
        has_garbage && to_punch.size() < kMaxPunchedPerRound &&
        (short_of_space || now_us >= *segment.garbage_since_us + options_.punch_after_us);
    const bool may_be_dead =
        segment.live_bytes == 0 && segment.held_when_marked != segment.held_entries;
    if ((!is_due && !may_be_dead) || now_us < segment.retry_at_us) continue;
    Result<std::vector<Extent>> live = LiveExtents(number);
    if (!live.ok()) {
      if (live.error().code != ErrorCode::kNotFound) Report(live.error());
      segment.retry_at_us = now_us + kRetryRounds * options_.reclaim_every_us;
    } else if (live->empty()) {
      dead.push_back({number, {}});
    } else {
      if (may_be_dead) segment.held_when_marked = segment.held_entries;
      if (is_due) to_punch.push_back({number, *std::move(live)});
    }
  }
  std::move(to_punch.begin(), to_punch.end(), std::back_inserter(dead));
  return dead;
}

Result<std::vector<Extent>> SegmentReclaimer::LiveExtents(uint64_t segment) const {
  TRY_ASSIGN(const SegmentDirectory directory, ReadDirectory(context_.db, segment));
  std::vector<Extent> live;
  const auto add = [&](const EntryRow& row) {
    for (const Extent& extent : row.extents) {
      if (extent.segment == segment) live.push_back(extent);
    }
    return true;
  };
  const RocksReader reader(context_.db);
  for (const auto& [group, use] : directory) {
    const auto view = context_.views.Find(group);
    if (!view) continue;
    TRY_ASSIGN(const auto suspect, reader.VisitRows(group, *view, use.indices, add));
    if (suspect) return Error{ErrorCode::kNotFound, "a row cannot be read"};
  }
  std::sort(live.begin(), live.end(),
            [](const Extent& a, const Extent& b) { return a.offset < b.offset; });
  return live;
}

Status SegmentReclaimer::Sweep(const Marked& marked, bool short_of_space) {
  TRY_ASSIGN(const SegmentFiles::Size size, files_.SizeOf(marked.segment));
  if (marked.live.empty()) {
    // What makes a recycled file fast is that all its blocks were written before.
    const bool is_whole = size.allocated >= std::max<uint64_t>(size.length, options_.segment_bytes);
    const bool is_wanted =
        !short_of_space && NowUs() < spares_until_us_ && files_.spares() < kMaxSpares;
    TRY(files_.Retire(marked.segment, is_whole && is_wanted));
    segments_.erase(marked.segment);
    ReachCrashPoint(kCrashAfterRetire);
    return {};
  }
  const uint64_t block = options_.block_bytes;
  uint64_t begin = 0;
  for (size_t i = 0; i <= marked.live.size() && !canceled_; ++i) {
    const bool is_tail = i == marked.live.size();
    const uint64_t end = (is_tail ? size.length : marked.live[i].offset) / block * block;
    if (begin < end) {
      TRY(files_.Punch(marked.segment, begin, end - begin));
      ReachCrashPoint(kCrashAfterPunch);
    }
    if (!is_tail) begin = std::max(begin, (marked.live[i].end() + block - 1) / block * block);
  }
  Segment& segment = segments_.at(marked.segment);
  segment.kept_bytes = segment.live_bytes;
  segment.garbage_since_us.reset();
  return {};
}

void SegmentReclaimer::Report(const Error& error) {
  if (NowUs() < next_report_us_) return;
  next_report_us_ = NowUs() + kReportEveryUs;
  log::Warn("space in the segments was not reclaimed; trying again error=\"{}\"", error.message);
}

}  // namespace jangada::storage
