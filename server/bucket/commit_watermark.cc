#include "server/bucket/commit_watermark.h"

#include <algorithm>

#include "server/cluster/cluster_clock.h"

namespace jangada::server::bucket {

void HighestStamps::Raise(const CommitStamp& stamp) {
  CommitStamp& highest = by_coordinator_[stamp.coordinator];
  highest = std::max(highest, stamp);
}

void HighestStamps::Merge(const HighestStamps& other) {
  for (const auto& [coordinator, stamp] : other.by_coordinator_) Raise(stamp);
}

bool HighestStamps::Covers(const CommitStamp& stamp) const {
  const auto highest = by_coordinator_.find(stamp.coordinator);
  return highest != by_coordinator_.end() && stamp <= highest->second;
}

bool HighestStamps::CoversAll(const HighestStamps& other) const {
  return std::ranges::all_of(other.by_coordinator_,
                             [this](const auto& one) { return Covers(one.second); });
}

void CommitWatermark::Merge(const CommitWatermark& other) {
  through.Merge(other.through);
  uploaded_ms = std::max(uploaded_ms, other.uploaded_ms);
  forced_ms = std::max(forced_ms, other.forced_ms);
}

bool CommitWatermark::HasFutureDates(int64_t now_ms) const {
  const int64_t latest_ms = std::max(uploaded_ms, forced_ms);
  return latest_ms > ClusterClock::kFarMs && latest_ms - ClusterClock::kFarMs > now_ms;
}

void CommitWatermark::ForgetFutureDates(int64_t now_ms) {
  if (!HasFutureDates(now_ms)) return;
  uploaded_ms = 0;
  forced_ms = now_ms;
}

}  // namespace jangada::server::bucket
