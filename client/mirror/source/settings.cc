#include "client/mirror/source/settings.h"

#include <algorithm>
#include <set>

#include "server/cluster/topic_config.h"

namespace jangada::client::mirror {
namespace {

constexpr const char* kLongestMs = "9223372036854775807";

/// False for a setting that does not exist here.
bool DiffersFromOurDefault(const std::string& name, const std::string& value) {
  static const std::vector<server::TopicConfigRow> kDefaults = server::DescribeTopicConfig({});
  const auto ours = std::ranges::find(kDefaults, name, &server::TopicConfigRow::name);
  return ours != kDefaults.end() && ours->default_value != value;
}

/// A negative time turns a limit off. Refusing it would leave our default, which deletes records.
void TranslateDisabledLimits(Settings& settings) {
  for (auto& [name, value] : settings) {
    if (!value.starts_with('-')) continue;
    if (name == "retention.ms") value = "-1";
    if (name == "delete.retention.ms" || name == "segment.ms") value = kLongestMs;
  }
}

/// Before Kafka 3.6 one setting bounds timestamps in both directions, and until 4.0 it holds where
/// the two newer ones are unlimited. It has no effect here.
void TranslateTimestampBounds(Settings& settings) {
  const auto both = settings.find("message.timestamp.difference.max.ms");
  if (both == settings.end()) return;
  for (const char* name : {"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"}) {
    std::string& bound = settings.try_emplace(name, kLongestMs).first->second;
    if (bound == kLongestMs) bound = both->second;
  }
}

}  // namespace

Settings SettingsToCopy(
    const std::vector<server::kafka::DescribeConfigsResponse::Config>& configs) {
  Settings settings;
  std::set<std::string> set_at_source;
  for (const auto& config : configs) {
    if (!config.value) continue;
    settings[config.name] = *config.value;
    if (config.source != server::kafka::ConfigSource::kDefault) set_at_source.insert(config.name);
  }
  TranslateDisabledLimits(settings);
  // Only a Jangada has this setting on a topic, and it ignores the old bound as we do.
  if (!settings.contains("producer.id.expiration.ms")) TranslateTimestampBounds(settings);
  // The origin alone cannot decide: Kafka calls retention.ms a default even where the broker sets
  // log.retention.hours, and Redpanda calls all settings of its cluster defaults.
  std::erase_if(settings, [&set_at_source](const auto& one) {
    return !set_at_source.contains(one.first) && !DiffersFromOurDefault(one.first, one.second);
  });
  return settings;
}

}  // namespace jangada::client::mirror
