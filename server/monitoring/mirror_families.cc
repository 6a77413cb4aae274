#include "server/monitoring/mirror_families.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>

namespace jangada::server {

void AddMirrorFamilies(const std::vector<MirrorSum>& sums,
                       const std::vector<MirrorProcess>& processes, bool names_topics,
                       std::vector<Family>& out) {
  const auto add = [&](const char* name, const char* help, const auto& value_of,
                       const auto& combine) {
    std::map<Labels, double> series;
    for (const MirrorSum& sum : sums) {
      const auto own = static_cast<double>(std::invoke(value_of, sum));
      if (!sum.has_source || own < 0) continue;  // negative: not known
      double& value = series[names_topics ? Labels{{"topic", sum.topic}} : Labels()];
      value = combine(value, own);
    }
    Family& family = out.emplace_back(name, MetricType::kGauge, help);
    for (const auto& [labels, value] : series) family.Add(labels, value);
  };
  add("jangada_mirror_lag_records",
      "Offsets that the source had beyond the copy at the last report.", &MirrorSum::lag_records,
      std::plus());
  add(
      "jangada_mirror_lag_seconds",
      "How far the copy is behind: it may lack what the source has received in this time.",
      [](const MirrorSum& sum) { return static_cast<double>(sum.lag_ms) / 1e3; }, std::ranges::max);
  add("jangada_mirror_stopped_partitions", "Partitions that the mirroring process has stopped.",
      &MirrorSum::stopped_partitions, std::plus());
  add("jangada_mirror_silent_partitions", "Partitions that no process has reported for 45 s.",
      &MirrorSum::silent_partitions, std::plus());
  add("jangada_mirror_unverified_partitions", "Partitions that may have missed tombstones.",
      &MirrorSum::unverified_partitions, std::plus());
  add("jangada_mirror_missed_offsets",
      "Offsets that the source deleted before they were copied, within the last hour and under the "
      "present leader.",
      &MirrorSum::skipped_offsets, std::plus());
  add("jangada_mirror_kept_offsets", "Offsets that the copy keeps though its source lacks them.",
      &MirrorSum::kept_offsets, std::plus());
  add(
      "jangada_mirror_offsets_age_seconds",
      "The age of the groups' copied offsets; absent until they have been copied.",
      [](const MirrorSum& sum) { return static_cast<double>(sum.offsets_age_ms) / 1e3; },
      std::ranges::max);

  Family& omissions = out.emplace_back("jangada_mirror_omissions", MetricType::kGauge,
                                       "Topics and groups that are selected and not copied, at the "
                                       "node that the process reports to.");
  int64_t faults = 0;
  for (const MirrorProcess& process : processes) {
    faults += std::ranges::count_if(process.topics, &MirrorProcess::Omission::is_fault) +
              std::ranges::count_if(process.groups, &MirrorProcess::Omission::is_fault);
  }
  if (!processes.empty()) omissions.Add(static_cast<double>(faults));
}

}  // namespace jangada::server
