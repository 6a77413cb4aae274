// AlterConfigs, key 33, v0 to v2, on any node: what is named is set, everything else goes back to
// its default. (IncrementalAlterConfigs changes single settings and should be preferred, as with
// Kafka.)
#include <algorithm>
#include <memory>

#include "server/cluster/queue_set.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/config_resources.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

namespace {

/// A tool that knows nothing of tiering would also reset the retention, and so delete the history
/// that only the bucket holds. Kafka refuses such a request too.
ConfigRefusal CheckNamesTiering(const TopicInfo& topic,
                                const AlterConfigsRequest::Resource& asked) {
  const Result<TopicConfig> config = ParseTopicConfig(ValidOverrides(topic.configs));
  const bool names_it = std::ranges::any_of(
      asked.configs, [](const auto& one) { return one.name == "remote.storage.enable"; });
  if (!config.ok() || !config->tiers || names_it) return {};
  return {Code::kInvalidConfig,
          "AlterConfigs resets every setting that it does not name, and this topic is tiered; name "
          "remote.storage.enable and the retention too, or use IncrementalAlterConfigs"};
}

}  // namespace

void HandleAlterConfigs(Call<AlterConfigsRequest> call) {
  std::vector<ConfigChanger::Resource> resources;
  for (const AlterConfigsRequest::Resource& asked : call.request.resources) {
    ConfigChanger::Resource& resource = resources.emplace_back();
    resource.type = asked.type;
    resource.name = asked.name;
    const auto topic = asked.type == ResourceType::kTopic
                           ? call.broker().metadata()->FindTopic(asked.name)
                           : nullptr;
    if (topic != nullptr) {
      resource.refusal = CheckNamesTiering(*topic, asked);
      for (const auto& [name, value] : topic->configs) resource.changes[name] = std::nullopt;
    }
    const auto queue = FindQueue(*call.broker().metadata(), asked.name);
    if (asked.type == ResourceType::kGroup && queue != nullptr) {
      for (const auto& [name, value] : queue->configs) resource.changes[name] = std::nullopt;
    }
    if (asked.type == ResourceType::kBroker) {
      for (const std::string_view name : kThrottles) resource.changes[std::string(name)] = {};
    }
    for (const AlterConfigsRequest::Config& config : asked.configs) {
      resource.changes[config.name] = config.value;
    }
  }
  auto changer =
      std::make_shared<ConfigChanger>(call.shared(), call.request.validate_only, call.connection());
  auto shared = std::make_shared<Call<AlterConfigsRequest>>(std::move(call));
  changer->Start(std::move(resources),
                 [shared](const AlterConfigsResponse& response) { shared->Answer(response); });
}

}  // namespace jangada::server::kafka
