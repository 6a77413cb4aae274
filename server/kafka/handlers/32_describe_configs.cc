// DescribeConfigs, key 32, v0 to v4, on any node. A topic's or a share group's settings, each with
// where its value comes from; of a node its throttles, and what tells clients about its APIs. A
// topic that is or was a mirror also tells its MirrorState, to a client that names those keys.
#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>

#include "server/cluster/mirror_state.h"
#include "server/cluster/queue_set.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/config_resources.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"

namespace jangada::server::kafka {
namespace {

using Resource = DescribeConfigsRequest::Resource;
using Config = DescribeConfigsResponse::Config;

/// As Kafka numbers them.
enum ConfigType : int8_t { kBoolean = 1, kString = 2, kInt = 3, kLong = 5, kDouble = 6, kList = 7 };

/// The numbers that have 32 bits in Kafka.
constexpr auto kInts = std::to_array<std::string_view>(
    {"compression.gzip.level", "compression.lz4.level", "compression.zstd.level",
     "default.replication.factor", "index.interval.bytes", "max.message.bytes", "message.max.bytes",
     "min.insync.replicas", "num.partitions", "segment.bytes", "segment.index.bytes"});

bool IsWanted(const Resource& asked, const std::string& name) {
  return !asked.keys || asked.keys->empty() ||
         std::find(asked.keys->begin(), asked.keys->end(), name) != asked.keys->end();
}

int8_t TypeOf(const std::string& name, const std::string& value) {
  if (IsListConfig(name)) return kList;
  if (name == "min.cleanable.dirty.ratio") return kDouble;
  if (value == "true" || value == "false") return kBoolean;
  const bool number = !value.empty() && value.find_first_not_of("-0123456789") == std::string::npos;
  if (!number) return kString;
  // Some of them may be greater here than that type allows.
  const bool fits = value.size() < 10 || (value.size() == 10 && value <= "2147483647");
  return fits && std::ranges::count(kInts, name) > 0 ? kInt : kLong;
}

Config Describe(TopicConfigRow row, const DescribeConfigsRequest& request,
                ConfigSource source = ConfigSource::kTopic) {
  Config config{.name = row.name,
                .value = row.value,
                .is_default = row.is_default,
                .source = row.is_default ? ConfigSource::kDefault : source,
                .type = TypeOf(row.name, row.value)};
  if (request.include_documentation) config.documentation = std::move(row.documentation);
  if (request.include_synonyms) {
    if (!row.is_default) config.synonyms.push_back({row.name, row.value, source});
    config.synonyms.push_back({row.name, row.default_value, ConfigSource::kDefault});
  }
  return config;
}

/// "DEFAULT://a:9092,EXTERNAL://b:9094"
std::string ListenersOf(const NodeInfo& node) {
  std::string text = "DEFAULT://" + node.kafka.ToString();
  for (const auto& [name, address] : node.kafka_listeners) {
    text += "," + name + "://" + address.ToString();
  }
  return text;
}

void DescribeNode(const Call<DescribeConfigsRequest>& call, const Resource& asked,
                  DescribeConfigsResponse::Result* result) {
  const ClusterMetadataPtr metadata = call.broker().metadata();
  std::map<std::string, std::string> rows = {
      {"auto.create.topics.enable", call.shared().auto_create_topics.load() ? "true" : "false"},
      {"default.replication.factor", std::to_string(DefaultReplicas(call.shared(), *metadata))},
      {"delete.topic.enable", "true"},
      {"num.partitions", std::to_string(call.shared().default_partitions.load())},
  };
  for (const auto& [id, node] : metadata->nodes) {
    const bool is_asked = std::to_string(id.value()) == asked.name;
    if (is_asked && node.kafka.port != 0) rows["advertised.listeners"] = ListenersOf(node);
  }
  // What a new topic has that sets nothing.
  for (const TopicConfigRow& row : DescribeTopicConfig(call.shared().WithDefaults({}))) {
    if (row.name == "retention.ms") rows["log.retention.ms"] = row.value;
    if (row.name == "max.message.bytes") rows["message.max.bytes"] = row.value;
    if (row.name == "min.insync.replicas") rows[row.name] = row.value;
  }
  for (const auto& [name, value] : rows) {
    if (!IsWanted(asked, name)) continue;
    result->configs.push_back({.name = name,
                               .value = value,
                               .read_only = true,
                               .source = ConfigSource::kStaticBroker,
                               .type = TypeOf(name, value)});
  }
}

/// Only those that are set, as in Kafka.
void DescribeThrottles(const ClusterMetadata& metadata, const Resource& asked,
                       DescribeConfigsResponse::Result* result) {
  for (const std::string_view name : kThrottles) {
    ConfigSource source = ConfigSource::kDynamicBroker;
    auto set = metadata.cluster_configs.find(ThrottleKey(name, NodeOfResource(asked.name)));
    if (asked.name.empty() || set == metadata.cluster_configs.end()) {
      source = ConfigSource::kDynamicDefaultBroker;
      set = metadata.cluster_configs.find(ThrottleKey(name, std::nullopt));
    }
    if (set == metadata.cluster_configs.end() || !IsWanted(asked, std::string(name))) continue;
    result->configs.push_back(
        {.name = std::string(name), .value = set->second, .source = source, .type = kLong});
  }
}

void DescribeMirrorState(const MirrorState& mirror, const Resource& asked,
                         DescribeConfigsResponse::Result* result) {
  if (mirror.generation == 0 || !asked.keys || asked.keys->empty()) return;
  const std::map<std::string, std::string> rows = {
      {kMirrorGenerationKey, std::to_string(mirror.generation)},
      {kMirrorSourceClusterKey, mirror.source.cluster_id},
      {kMirrorSourceTopicKey, mirror.source.topic_id.ToString()}};
  for (const auto& [name, value] : rows) {
    if (!IsWanted(asked, name)) continue;
    result->configs.push_back({.name = name,
                               .value = value,
                               .read_only = true,
                               .source = ConfigSource::kTopic,
                               .type = kString});
  }
}

/// The synonym after a topic's own value tells clients what a reset of it leads to.
void AddDefaultRetention(const HandlerContext& shared, Config* config) {
  const int64_t retention_ms = shared.default_retention_ms;
  if (config->name != "retention.ms" || config->is_default || config->synonyms.empty() ||
      retention_ms == HandlerContext::kNoDefaultRetention) {
    return;
  }
  config->synonyms.insert(
      config->synonyms.begin() + 1,
      {"log.retention.ms", std::to_string(retention_ms), ConfigSource::kStaticBroker});
}

DescribeConfigsResponse::Result Describe(const Call<DescribeConfigsRequest>& call,
                                         const Resource& asked) {
  DescribeConfigsResponse::Result result{.resource_type = asked.type, .resource_name = asked.name};
  if (ConfigRefusal refusal = CheckChanges(call.broker(), asked.type, asked.name, {});
      refusal.code != Code::kNone) {
    result.error_code = refusal.code;
    result.error_message = std::move(refusal.message);
    return result;
  }
  if (asked.type == ResourceType::kBroker) {
    DescribeNode(call, asked, &result);
    DescribeThrottles(*call.broker().metadata(), asked, &result);
    return result;
  }
  if (asked.type == ResourceType::kGroup) {
    const auto queue = FindQueue(*call.broker().metadata(), asked.name);
    for (TopicConfigRow& row : DescribeQueueConfig(queue ? queue->configs : QueueInfo().configs)) {
      if (!IsWanted(asked, row.name)) continue;
      result.configs.push_back(Describe(std::move(row), call.request, ConfigSource::kGroup));
    }
    return result;
  }
  const auto topic = call.broker().metadata()->FindTopic(asked.name);
  if (topic == nullptr) {
    result.error_code = Code::kUnknownTopicOrPartition;
    return result;
  }
  for (TopicConfigRow& row : DescribeTopicConfig(topic->configs)) {
    if (IsWanted(asked, row.name)) {
      result.configs.push_back(Describe(std::move(row), call.request));
      if (!IsInternalTopic(asked.name)) AddDefaultRetention(call.shared(), &result.configs.back());
    }
  }
  DescribeMirrorState(topic->mirror, asked, &result);
  return result;
}

}  // namespace

void HandleDescribeConfigs(Call<DescribeConfigsRequest> call) {
  OnceEach(call.request.resources,
           [](const Resource& asked) { return std::pair(asked.type, asked.name); });
  DescribeConfigsResponse response;
  for (const Resource& asked : call.request.resources) {
    response.results.push_back(Describe(call, asked));
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
