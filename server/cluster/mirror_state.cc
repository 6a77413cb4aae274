#include "server/cluster/mirror_state.h"

#include <algorithm>
#include <utility>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

void MirrorSum::Add(const MirrorView& view) {
  ++partitions;
  if (!has_source) return;  // nothing is expected of it
  lag_records += std::max<int64_t>(view.lag_records, 0);
  lag_ms = std::max(lag_ms, view.lag_ms);
  silent_ms = std::max(silent_ms, view.silent_ms);
  skipped_offsets += view.skipped_offsets;
  kept_offsets += std::max<int64_t>(view.kept_end - view.start_offset, 0);
  offsets_age_ms = std::max(offsets_age_ms, view.offsets_age_ms);
  if (view.lag_records < 0) ++unreported_partitions;
  if (view.needs_verify) ++unverified_partitions;
  if (view.silent_ms > kMirrorSilentMs) ++silent_partitions;
  if (view.stop_reason.empty()) return;
  if (stopped_partitions++ == 0 || view.partition < stopped_partition) {
    stopped_partition = view.partition;
    stop_reason = view.stop_reason;
  }
}

std::vector<MirrorSum> SumMirrors(const std::vector<MirrorView>& views,
                                  const ClusterMetadata& metadata) {
  std::map<std::string, MirrorSum> by_topic;
  for (const MirrorView& view : views) {
    const auto topic = metadata.FindTopic(view.topic);
    if (topic == nullptr || !topic->mirror.is_mirror()) continue;
    MirrorSum& sum = by_topic[view.topic];
    sum.has_source = !topic->mirror.source.cluster_id.empty();
    sum.Add(view);
  }
  std::vector<MirrorSum> sums;
  for (auto& [name, sum] : by_topic) {
    sum.topic = name;
    sums.push_back(std::move(sum));
  }
  return sums;
}

}  // namespace jangada::server
