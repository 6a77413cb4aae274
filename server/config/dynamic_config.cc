#include "server/config/dynamic_config.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/cut_text.h"
#include "server/cluster/topic_config.h"
#include "server/config/config_table.h"
#include "server/config/kafka_names.h"

namespace jangada::server {
namespace {

constexpr auto kDynamicKeys = std::to_array<std::string_view>({
    "cluster.finalize_upgrade_after_minutes",
    "compaction.max_bytes_per_second",
    "groups.consumer_session_timeout_ms",
    "groups.initial_rebalance_delay_ms",
    "groups.max_members",
    "groups.max_session_timeout_ms",
    "groups.min_session_timeout_ms",
    "groups.offsets_retention_minutes",
    "kafka.auto_create_topics",
    "kafka.default_partitions",
    "kafka.default_replicas",
    "kafka.max_connections",
    "kafka.max_connections_per_address",
    "log.level",
    "metrics.per_partition",
    "storage.min_free_bytes",
    "topics.default_retention_ms",
    "trash.min_free_bytes",
    "trash.retention_ms",
});

/// Longer than any key: bounds the search for the one that was meant.
constexpr size_t kMaxKeyBytes = 100;

Error Invalid(std::string sentence) { return {ErrorCode::kInvalidArgument, std::move(sentence)}; }

bool IsDynamic(std::string_view key) {
  return std::find(kDynamicKeys.begin(), kDynamicKeys.end(), key) != kDynamicKeys.end();
}

Result<const Option*> FindDynamic(const std::string& key) {
  for (const Option& option : OptionTable()) {
    if (key == option.key && IsDynamic(key)) return &option;
  }
  for (const ConfigOption& option : DescribeConfigWithAliases(Config())) {
    if (key != option.key) continue;
    return Invalid(key +
                   " needs a restart: change it in each node's configuration file, then restart "
                   "one node at a time");
  }
  for (const TopicConfigRow& row : DescribeTopicConfig({})) {
    if (key != row.name) continue;
    return Invalid(key + " is a setting of a topic: change it with `jangada topic alter`");
  }
  const std::string shown = CutText(key, kMaxKeyBytes);
  if (const std::string advice = AdviceForKafkaName(key); !advice.empty()) {
    return Invalid(shown + ": " + advice);
  }
  const std::string nearest = NearestKey(shown);
  return Invalid("there is no option '" + shown + "'; " +
                 (nearest.empty() ? "`jangada config list` shows those that can be set"
                                  : "did you mean " + nearest + "?"));
}

}  // namespace

RunningConfig::RunningConfig(const Config& own, const OptionValues& of_cluster) : Config(own) {
  for (const Option& option : OptionTable()) {
    const auto set = of_cluster.find(option.key);
    if (set == of_cluster.end() || !IsDynamic(option.key)) continue;
    if (SetFromText(option, *this, set->second).ok()) overrides.insert(*set);
  }
}

std::vector<DynamicOption> DescribeDynamicOptions(const RunningConfig& config) {
  std::vector<DynamicOption> rows;
  for (ConfigOption& option : DescribeConfig(config)) {
    if (!IsDynamic(option.key)) continue;
    const char* source = option.value == option.default_value ? "default" : "node";
    if (config.overrides.contains(option.key)) source = "cluster";
    rows.push_back({std::move(option), source});
  }
  return rows;
}

Result<OptionChanges> CheckOptionChanges(const Config& own, OptionValues of_cluster,
                                         const OptionChanges& changes) {
  if (changes.empty()) return Invalid("name at least one option to set or unset");
  OptionChanges checked = changes;
  for (auto& [key, value] : checked) {
    if (!value && of_cluster.erase(key) > 0) continue;  // also one that only a newer program knows
    TRY_ASSIGN(const Option* option, FindDynamic(key));
    if (!value) continue;
    Config scratch;
    if (const Status read = SetFromText(*option, scratch, *value); !read.ok()) {
      return Invalid(key + ": " + read.error().message);
    }
    value = of_cluster[key] = ToText(*option, scratch);
  }
  const Config::Groups groups = RunningConfig(own, of_cluster).groups;
  if (groups.min_session_timeout_ms > groups.max_session_timeout_ms) {
    return Invalid("groups.min_session_timeout_ms (" +
                   std::to_string(groups.min_session_timeout_ms) +
                   ") would be above groups.max_session_timeout_ms (" +
                   std::to_string(groups.max_session_timeout_ms) + "); change both in one command");
  }
  return checked;
}

}  // namespace jangada::server
