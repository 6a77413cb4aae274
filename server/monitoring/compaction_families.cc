#include "server/monitoring/compaction_families.h"

#include <string>

namespace jangada::server {

void AddCompactionFamilies(const ReplicaTotals& replicas, bool per_partition,
                           std::vector<Family>& out) {
  using enum MetricType;
  constexpr double kMillisPerSecond = 1e3;
  constexpr double kMicrosPerSecond = 1e6;
  const auto add = [&out](MetricType type, const char* name, const char* help, auto value) {
    out.emplace_back(name, type, help).Add(static_cast<double>(value));
  };
  const ReplicaCounters& counters = replicas.counters;
  add(kGauge, "jangada_compaction_dirty_bytes",
      "Bytes that came to the compacted partitions led here since a pass was last due.",
      replicas.dirty_bytes);
  add(kGauge, "jangada_compaction_pending_seconds",
      "The longest that a replica here has been waiting for its pass, or in it; 0: none is due.",
      static_cast<double>(replicas.longest_cleaning_pending_us) / kMicrosPerSecond);
  add(kGauge, "jangada_compaction_last_pass_timestamp_seconds",
      "When the last pass ended here, since 1970; 0: there was none.",
      static_cast<double>(replicas.last_cleaned_ms) / kMillisPerSecond);
  add(kGauge, "jangada_compaction_failed_replicas", "Replicas here whose last pass failed.",
      replicas.failed_cleanings);
  add(kCounter, "jangada_compaction_passes_total", "Passes that the cleaner finished.",
      counters.cleaner_passes);
  add(kCounter, "jangada_compaction_failures_total", "Passes that failed.",
      counters.cleaner_failures);
  add(kCounter, "jangada_compaction_read_bytes_total", "Bytes that the cleaner read.",
      counters.cleaner_read_bytes);
  add(kCounter, "jangada_compaction_written_bytes_total", "Bytes that the cleaner wrote.",
      counters.cleaner_written_bytes);
  add(kCounter, "jangada_compaction_removed_records_total", "Records that the cleaner removed.",
      counters.cleaner_removed_records);
  if (!per_partition) return;
  const auto add_each = [&](const char* name, const char* help, int64_t PartitionGauges::* value,
                            double unit) {
    Family& family = out.emplace_back(name, kGauge, help);
    for (const PartitionGauges& one : replicas.partitions) {
      if (!one.compacted) continue;
      family.Add({{"topic", one.topic}, {"partition", std::to_string(one.partition)}},
                 static_cast<double>(one.*value) / unit);
    }
  };
  add_each("jangada_partition_dirty_bytes",
           "Bytes that came to a compacted partition since a pass was last due; 0 at a follower.",
           &PartitionGauges::dirty_bytes, 1);
  add_each("jangada_partition_last_compacted_timestamp_seconds",
           "When this replica of a compacted partition last ended a pass, since 1970; 0: never.",
           &PartitionGauges::last_cleaned_ms, kMillisPerSecond);
}

}  // namespace jangada::server
