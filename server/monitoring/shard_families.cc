#include "server/monitoring/shard_families.h"

#include <string>

namespace jangada::server {

void AddShardFamilies(const NodeStats& stats, std::vector<Family>& out) {
  using enum MetricType;
  const auto seconds = [](int64_t us) { return static_cast<double>(us) / 1e6; };
  const auto each = [&](const char* name, MetricType type, const char* help, auto value) {
    Family& family = out.emplace_back(name, type, help);
    for (size_t i = 0; i < stats.shards.size(); ++i) {
      family.Add({{"shard", std::to_string(i)}}, static_cast<double>(value(stats.shards[i])));
    }
  };
  each("jangada_shard_responding", kGauge, "1 if the shard answered this scrape within 2 s.",
       [](const ShardSample& shard) { return shard.responding; });
  each("jangada_shard_response_seconds", kGauge, "How long the shard took to answer this scrape.",
       [](const ShardSample& shard) { return shard.response_seconds; });
  each("jangada_shard_queue_tasks", kGauge, "Tasks that wait for the shard.",
       [](const ShardSample& shard) { return shard.stats.queue; });
  each("jangada_shard_tasks_total", kCounter, "Tasks that the shard has run.",
       [](const ShardSample& shard) { return shard.stats.tasks; });
  each("jangada_shard_cpu_seconds_total", kCounter, "CPU time of the shard's thread.",
       [&](const ShardSample& shard) { return seconds(shard.stats.cpu_us); });
  each("jangada_shard_late_seconds_total", kCounter,
       "The delays of the shard's timers that were over 20 ms late: it was busy, or did not run.",
       [&](const ShardSample& shard) { return seconds(shard.stats.late_us); });
  Family& longest = out.emplace_back(
      "jangada_longest_turn_seconds", kGauge,
      "CPU time of the longest turn of a shard or a grpc thread in the last one or two minutes.");
  longest.Add({{"thread", "shard"}}, seconds(stats.longest_shard_turn_us));
  longest.Add({{"thread", "grpc"}}, seconds(stats.longest_grpc_turn_us));
}

}  // namespace jangada::server
