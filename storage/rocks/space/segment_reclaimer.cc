#include "storage/rocks/space/segment_reclaimer.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/log.h"
#include "storage/disk/crash_points.h"

namespace jangada::storage {
namespace {

constexpr int64_t kIdleRounds = 5;
constexpr int64_t kRetryRounds = 10;
/// What could not be moved is damaged, or found no space.
constexpr int64_t kMoveRetryRounds = 300;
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

}  // namespace

SegmentReclaimer::SegmentReclaimer(const SpaceContext& context)
    : context_(context),
      options_(context.db.segment_options),
      files_(*context.db.segments),
      census_(context, canceled_),
      tidier_(context, census_),
      eraser_(context, census_) {
  context_.executor.Post(
      [this] { context_.executor.After(options_.reclaim_every_us, [this] { Run(); }); });
}

void SegmentReclaimer::Run() {
  files_.ReleaseIdleMemory();
  const Result<bool> worked = RunRound();
  if (!worked.ok()) Report(worked.error());
  const bool is_busy = worked.ok() && (*worked || tidier_.busy() || NowUs() < spares_until_us_);
  context_.executor.After(options_.reclaim_every_us * (is_busy ? 1 : kIdleRounds),
                          [this] { Run(); });
}

Result<bool> SegmentReclaimer::RunRound() {
  const uint64_t sealed_below = context_.writer.sealed_below();
  if (flushed_below_ == 0) flushed_below_ = sealed_below;
  if (census_.HasGrown()) spares_until_us_ = NowUs() + kSpareUs;
  if (const Status surveyed = census_.Survey(IsShortOfSpace()); !surveyed.ok()) {
    Report(surveyed.error());
  }

  const bool short_of_space = IsShortOfSpace();
  tidier_.Tidy(short_of_space);
  if (short_of_space || NowUs() >= spares_until_us_) TRY(files_.RemoveSpares());
  const bool must_flush = sealed_below >= flushed_below_ + kMaxUnflushedSegments;
  if (!must_flush && !short_of_space && NowUs() < next_sweep_us_) return false;
  const std::vector<Marked> marked = Mark(short_of_space);
  if (marked.empty() && !must_flush) return false;
  if (canceled_ || !context_.space.CanWrite(context_.db.BufferedBytes())) return false;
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
      census_.segments().at(one.segment).retry_at_us =
          NowUs() + kRetryRounds * options_.reclaim_every_us;
      Report(swept.error());
    }
  }
  return true;
}

// Garbage and spare files must be gone well before they could make the node refuse records.
bool SegmentReclaimer::IsShortOfSpace() const {
  uint64_t withheld = (kMarginSegments + files_.spares()) * options_.segment_bytes;
  for (const auto& [number, segment] : census_.segments()) withheld += segment.garbage_bytes();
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
  for (const auto& [number, segment] : census_.segments())
    by_garbage.emplace_back(segment.garbage_bytes(), number);
  std::ranges::sort(by_garbage, std::greater<>());
  for (const auto& [garbage, number] : by_garbage) {
    if (canceled_ || dead.size() == kMaxRetiredPerRound) break;
    Segment& segment = census_.segments().at(number);
    if (segment.move == Segment::Move::kUnderWay) continue;
    // The estimates know nothing of entries that were moved away.
    const bool was_moved = segment.move == Segment::Move::kDone;
    const bool has_garbage =
        garbage >= std::max(segment.kept_bytes / divisor, options_.block_bytes);
    if (has_garbage && !segment.garbage_since_us) segment.garbage_since_us = now_us;
    const bool is_due =
        has_garbage && to_punch.size() < kMaxPunchedPerRound &&
        (short_of_space || now_us >= *segment.garbage_since_us + options_.punch_after_us);
    const bool may_be_dead =
        segment.live_bytes == 0 && segment.held_when_marked != segment.held_entries;
    if ((!is_due && !may_be_dead && !was_moved) || now_us < segment.retry_at_us) continue;
    Result<std::vector<Extent>> live = census_.LiveExtents(number);
    if (!live.ok()) {
      if (live.error().code != ErrorCode::kNotFound) Report(live.error());
      segment.retry_at_us = now_us + kRetryRounds * options_.reclaim_every_us;
    } else if (live->empty()) {
      dead.push_back({number, {}});
    } else {
      if (may_be_dead) segment.held_when_marked = segment.held_entries;
      if (was_moved) {
        segment.move = Segment::Move::kNone;
        segment.retry_at_us = now_us + kMoveRetryRounds * options_.reclaim_every_us;
      }
      if (is_due || was_moved) to_punch.push_back({number, *std::move(live)});
    }
  }
  std::move(to_punch.begin(), to_punch.end(), std::back_inserter(dead));
  return dead;
}

Status SegmentReclaimer::Sweep(const Marked& marked, bool short_of_space) {
  TRY_ASSIGN(const SegmentFiles::Size size, files_.SizeOf(marked.segment));
  if (marked.live.empty()) {
    // What makes a recycled file fast is that all its blocks were written before.
    const bool is_whole = size.allocated >= std::max<uint64_t>(size.length, options_.segment_bytes);
    const bool is_wanted = !short_of_space && !eraser_.busy() && NowUs() < spares_until_us_ &&
                           files_.spares() < kMaxSpares;
    TRY(files_.Retire(marked.segment, is_whole && is_wanted));
    tidier_.OnDead(census_.segments().at(marked.segment));
    census_.segments().erase(marked.segment);
    ReachCrashPoint(kCrashAfterRetire);
    return {};
  }
  const uint64_t block = options_.block_bytes;
  uint64_t begin = 0;
  uint64_t pinned_bytes = size.length;
  for (size_t i = 0; i <= marked.live.size() && !canceled_; ++i) {
    const bool is_tail = i == marked.live.size();
    const uint64_t end = (is_tail ? size.length : marked.live[i].offset) / block * block;
    if (begin < end) {
      TRY(files_.Punch(marked.segment, begin, end - begin));
      pinned_bytes -= end - begin;
      ReachCrashPoint(kCrashAfterPunch);
    }
    if (!is_tail) begin = std::max(begin, (marked.live[i].end() + block - 1) / block * block);
  }
  Segment& segment = census_.segments().at(marked.segment);
  segment.kept_bytes = segment.live_bytes;
  uint64_t live_bytes = 0;
  for (const Extent& extent : marked.live) live_bytes += extent.length;
  segment.is_scattered = pinned_bytes > 2 * live_bytes;
  segment.garbage_since_us.reset();
  return {};
}

void SegmentReclaimer::Report(const Error& error) {
  if (NowUs() < next_report_us_) return;
  next_report_us_ = NowUs() + kReportEveryUs;
  log::Warn("space in the segments was not reclaimed; trying again error=\"{}\"", error.message);
}

}  // namespace jangada::storage
