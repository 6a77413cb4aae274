// IncrementalAlterConfigs, key 44, v0 and v1, on any node. SET and DELETE; APPEND and SUBTRACT
// change lists: cleanup.policy and the throttled replicas.
#include <algorithm>
#include <memory>
#include <set>

#include "base/text.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/config_resources.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

using Operation = IncrementalAlterConfigsRequest::Operation;

constexpr size_t kLongestList = 64 << 10;

std::vector<std::string> Split(const std::string& list) {
  std::vector<std::string> words = SplitAt(list, ',');
  std::erase(words, "");
  return words;
}

std::string ChangedList(const std::string& now, Operation operation, const std::string& named) {
  std::vector<std::string> words = Split(now);
  const std::vector<std::string> changes = Split(named);
  std::set<std::string> changed(changes.begin(), changes.end());
  std::erase_if(words, [&changed](const std::string& word) { return changed.contains(word); });
  for (const std::string& word : changes) {
    if (operation == Operation::kAppend && changed.erase(word) > 0) words.push_back(word);
  }
  return Joined(words, ",");
}

std::string ValueNow(const Broker& broker, const std::string& topic_name,
                     const std::string& config) {
  const auto topic = broker.metadata()->FindTopic(topic_name);
  if (topic == nullptr) return "";
  for (TopicConfigRow& row : DescribeTopicConfig(topic->configs)) {
    if (row.name == config) return std::move(row.value);
  }
  return "";
}

ConfigChanger::Resource Read(const Broker& broker,
                             const IncrementalAlterConfigsRequest::Resource& asked) {
  ConfigChanger::Resource resource{.type = asked.type, .name = asked.name};
  const auto refuse = [&resource](Code code, std::string why) {
    resource.refusal = {code, std::move(why)};
    return resource;
  };
  for (const IncrementalAlterConfigsRequest::Config& config : asked.configs) {
    if (resource.changes.contains(config.name)) {
      return refuse(Code::kInvalidRequest, "'" + config.name + "' is named twice");
    }
    if (config.operation == Operation::kDelete) {
      resource.changes[config.name] = std::nullopt;
      continue;
    }
    if (!config.value) {
      return refuse(Code::kInvalidConfig, "'" + config.name + "' is given no value");
    }
    if (config.operation == Operation::kSet) {
      resource.changes[config.name] = config.value;
      continue;
    }
    const bool known =
        config.operation == Operation::kAppend || config.operation == Operation::kSubtract;
    if (!known || !IsListConfig(config.name)) {
      return refuse(Code::kInvalidConfig,
                    "'" + config.name + "' is not a list: it can be set and deleted only");
    }
    const std::string now = ValueNow(broker, asked.name, config.name);
    if (config.value->size() + (config.operation == Operation::kAppend ? now.size() : 0) >
        kLongestList) {
      return refuse(Code::kInvalidConfig, "'" + config.name + "' would be longer than 64 KiB");
    }
    resource.changes[config.name] = ChangedList(now, config.operation, *config.value);
  }
  return resource;
}

}  // namespace

void HandleIncrementalAlterConfigs(Call<IncrementalAlterConfigsRequest> call) {
  std::vector<ConfigChanger::Resource> resources;
  for (const auto& asked : call.request.resources) resources.push_back(Read(call.broker(), asked));
  auto changer =
      std::make_shared<ConfigChanger>(call.shared(), call.request.validate_only, call.connection());
  auto shared = std::make_shared<Call<IncrementalAlterConfigsRequest>>(std::move(call));
  changer->Start(std::move(resources),
                 [shared](const AlterConfigsResponse& response) { shared->Answer(response); });
}

}  // namespace jangada::server::kafka
