#include "client/mirror/source/queue_settings.h"

#include <algorithm>

#include "server/cluster/queue_config.h"

namespace jangada::client::mirror {
namespace {

using DescribedSetting = server::kafka::DescribeConfigsResponse::Config;

constexpr const char* kSettingThatKafkaLacks = "share.deliver.at.enable";

}  // namespace

QueueSettings QueueSettingsToCopy(const std::vector<DescribedSetting>& configs) {
  static const std::vector<server::TopicConfigRow> kOurs = server::DescribeQueueConfig({});
  const bool is_jangada =
      std::ranges::count(configs, kSettingThatKafkaLacks, &DescribedSetting::name) > 0;
  QueueSettings settings;
  for (const DescribedSetting& config : configs) {
    const auto ours = std::ranges::find(kOurs, config.name, &server::TopicConfigRow::name);
    if (ours == kOurs.end()) continue;
    // Kafka also calls a value a default if its brokers set it for all groups.
    const bool is_default = config.source == server::kafka::ConfigSource::kDefault &&
                            (is_jangada || config.value == ours->default_value);
    settings[config.name] = is_default || config.value == "" ? std::nullopt : config.value;
  }
  return settings;
}

bool AreOfJangada(const QueueSettings& settings) {
  return settings.contains(kSettingThatKafkaLacks);
}

}  // namespace jangada::client::mirror
