#include "storage/rocks/space/segment_tidier.h"

#include <algorithm>
#include <set>
#include <utility>

namespace jangada::storage {
namespace {

constexpr int64_t kGarbagePerCopiedByte = 8;
constexpr int64_t kMaxCreditSegments = 16;
/// Short segments, which starts and erasures leave, are gathered until there are so many.
constexpr size_t kFilesWorthAPass = 8;
/// Of one pass. Segments are freed only when it has ended.
constexpr size_t kMaxFiles = 256;
constexpr uint64_t kMaxCopiedSegments = 4;
/// When one segment is due, those go with it that have waited for this part of its time.
constexpr int64_t kCompanionDivisor = 4;

}  // namespace

std::vector<uint64_t> SegmentTidier::Candidates(bool short_of_space) const {
  const int64_t now_us = context_.executor.NowUs();
  const int64_t due_us = short_of_space ? 0 : context_.db.segment_options.punch_after_us;
  std::vector<std::pair<uint64_t, uint64_t>> by_live_bytes;
  uint64_t garbage = 0;
  bool is_due = false;
  for (const auto& [number, segment] : census_.segments()) {
    const bool is_sparse = segment.live_bytes > 0 && 2 * segment.live_bytes <= segment_bytes() &&
                           segment.held_when_dense != segment.held_entries;
    const int64_t waited_us = now_us - segment.changed_at_us;
    if (!is_sparse || segment.move != Segment::Move::kNone || now_us < segment.retry_at_us ||
        waited_us < due_us / kCompanionDivisor) {
      continue;
    }
    is_due |= waited_us >= due_us;
    garbage += segment.length - std::min(segment.length, segment.live_bytes);
    by_live_bytes.emplace_back(segment.live_bytes, number);
  }
  if (!is_due || (2 * garbage < segment_bytes() && by_live_bytes.size() < kFilesWorthAPass)) {
    return {};
  }
  std::ranges::sort(by_live_bytes);
  std::vector<uint64_t> numbers;
  for (const auto& [live_bytes, number] : by_live_bytes) numbers.push_back(number);
  numbers.resize(std::min(numbers.size(), kMaxFiles));
  return numbers;
}

/// A short file counts as a whole segment: it costs as much to keep.
int64_t SegmentTidier::EarningOf(const Segment& segment, uint64_t live_bytes) const {
  if (segment.has_earned) return 0;
  return static_cast<int64_t>(segment_bytes() - live_bytes) / kGarbagePerCopiedByte;
}

void SegmentTidier::Earn(Segment& segment, uint64_t live_bytes) {
  const int64_t most = kMaxCreditSegments * static_cast<int64_t>(segment_bytes());
  credit_ += EarningOf(segment, live_bytes) - static_cast<int64_t>(live_bytes);
  credit_ = std::clamp<int64_t>(credit_, 0, most);
  segment.has_earned = true;
}

void SegmentTidier::Tidy(bool short_of_space) {
  if (busy()) return;
  const auto can_afford = [&](const Segment& segment, uint64_t live_bytes) {
    return short_of_space || segment.is_scattered ||
           credit_ + EarningOf(segment, live_bytes) >= static_cast<int64_t>(live_bytes);
  };
  std::set<uint64_t> chosen;
  std::vector<SegmentUse> uses;
  uint64_t bytes = 0;
  for (const uint64_t number : Candidates(short_of_space)) {
    Segment& segment = census_.segments().at(number);
    if (bytes >= kMaxCopiedSegments * segment_bytes()) break;
    // Copies are there before their segments go.
    const auto needed = static_cast<int64_t>(bytes + segment.live_bytes);
    if (!can_afford(segment, segment.live_bytes)) continue;
    if (short_of_space && !context_.space.HasRoom(2 * needed + context_.db.BufferedBytes())) break;
    const Result<std::vector<Extent>> live = census_.LiveExtents(number);
    const Result<SegmentDirectory> directory = ReadDirectory(context_.db, number);
    if (!live.ok() || !directory.ok()) {
      segment.changed_at_us = context_.executor.NowUs();
      continue;
    }
    uint64_t live_bytes = 0;
    for (const Extent& extent : *live) live_bytes += extent.length;
    if (2 * live_bytes > segment_bytes()) segment.held_when_dense = segment.held_entries;
    segment.live_bytes = live_bytes;
    if (2 * live_bytes > segment_bytes() || !can_afford(segment, live_bytes)) continue;
    Earn(segment, live_bytes);
    segment.move = Segment::Move::kUnderWay;
    chosen.insert(number);
    uses.insert(uses.end(), directory->begin(), directory->end());
    bytes += live_bytes;
  }
  if (chosen.empty()) return;
  mover_.Move(chosen, std::move(uses), [this, chosen] {
    for (const uint64_t number : chosen) {
      const auto segment = census_.segments().find(number);
      if (segment == census_.segments().end()) continue;
      segment->second.move = Segment::Move::kDone;
      segment->second.measured.is_stale = true;
    }
  });
}

}  // namespace jangada::storage
