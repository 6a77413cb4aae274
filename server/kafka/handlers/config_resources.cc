#include "server/kafka/handlers/config_resources.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/latch.h"
#include "server/broker/queue_broker.h"
#include "server/broker/requester.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handler_context.h"
#include "server/kafka/handlers/cluster_view.h"

namespace jangada::server::kafka {
namespace {

/// kafka-reassign-partitions sets it. A node has one log directory, so it limits nothing.
constexpr std::string_view kLogDirThrottle = "replica.alter.log.dirs.io.max.bytes.per.second";

/// A node by its id as text; empty: all of them.
bool IsNode(const Broker& broker, const std::string& name) {
  if (name.empty()) return true;
  int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  return error == std::errc() && end == name.data() + name.size() &&
         broker.metadata()->FindNode(NodeId(id)) != nullptr;
}

ConfigRefusal CheckBrokerChanges(const Broker& broker, const std::string& name,
                                 const ConfigChanges& changes) {
  if (!IsNode(broker, name)) {
    return {Code::kInvalidRequest, "there is no node '" + name + "'"};
  }
  for (const auto& [key, value] : changes) {
    if (key == kLogDirThrottle) continue;
    if (std::ranges::count(kThrottles, key) > 0) {
      if (!value || ParseThrottle(*value)) continue;
      return {Code::kInvalidConfig, "'" + key + "' must be a number of bytes a second"};
    }
    return {Code::kInvalidConfig,
            "'" + key + "' can't be set here: a node's settings are in its configuration file"};
  }
  return {};
}

QueueChange ChangeOfGroup(const std::string& name, ConfigChanges changes, std::string owner = {},
                          Requester requester = {}) {
  return {.kind = QueueChange::Kind::kConfigure,
          .name = name,
          .owner = std::move(owner),
          .configs = std::move(changes),
          .requester = std::move(requester)};
}

ConfigRefusal CheckGroupChanges(const ClusterMetadata& metadata, const std::string& name,
                                const ConfigChanges& changes) {
  const Status valid = CheckQueueName(name);
  if (!valid.ok()) return {Code::kInvalidRequest, valid.error().message};
  const Result<QueueInfo> queue = Configured(metadata, ChangeOfGroup(name, changes));
  if (!queue.ok()) return {Code::kInvalidConfig, queue.error().message};
  return {};
}

}  // namespace

std::optional<NodeId> NodeOfResource(const std::string& name) {
  if (name.empty()) return std::nullopt;
  int32_t id = 0;
  std::from_chars(name.data(), name.data() + name.size(), id);
  return NodeId(id);
}

ConfigRefusal CheckMinInSync(int32_t replication_factor, const std::string& value) {
  int32_t wanted = 0;
  std::from_chars(value.data(), value.data() + value.size(), wanted);
  const Status valid = CheckMinInsyncReplicas(
      EffectiveMinInsyncReplicas(wanted, replication_factor), replication_factor);
  if (valid.ok()) return {};
  return {Code::kInvalidConfig, valid.error().message};
}

ConfigRefusal CheckChanges(const Broker& broker, ResourceType type, const std::string& name,
                           const ConfigChanges& changes) {
  if (type == ResourceType::kBroker) return CheckBrokerChanges(broker, name, changes);
  if (type == ResourceType::kGroup) return CheckGroupChanges(*broker.metadata(), name, changes);
  if (type != ResourceType::kTopic) {
    return {Code::kInvalidRequest, "only topics, share groups and nodes have configs here"};
  }
  const auto topic = broker.metadata()->FindTopic(name);
  if (topic == nullptr) {
    return {Code::kUnknownTopicOrPartition, "there is no topic '" + name + "'"};
  }
  for (const auto& [key, value] : changes) {
    if (!value) continue;
    if (const Status valid = ValidateTopicConfig(key, *value); !valid.ok()) {
      return {Code::kInvalidConfig, valid.error().message};
    }
    if (key != "min.insync.replicas") continue;
    if (ConfigRefusal refusal = CheckMinInSync(topic->replication_factor, *value);
        refusal.code != Code::kNone) {
      return refusal;
    }
  }
  const Status agree = CheckSettingsAgree(topic->configs, changes);
  if (!agree.ok()) return {Code::kInvalidConfig, agree.error().message};
  return {};
}

ConfigChanger::ConfigChanger(const HandlerContext& shared, bool validate_only,
                             const Connection& connection)
    : shared_(shared),
      broker_(shared.broker),
      validate_only_(validate_only),
      owner_(connection.owner()),
      requester_(RequesterOf(*connection.caller(), shared.options.security != nullptr &&
                                                       shared.options.security->enforces_acls())) {}

void ConfigChanger::ChangeThrottles(Resource resource, Callback<Status> done) const {
  if (!shared_.options.change_throttles) return done({});
  const auto plan = [resource = std::move(resource)](const ClusterMetadata& metadata) {
    ClusterConfigChanges changes;
    for (const auto& [name, value] : resource.changes) {
      const std::string key = ThrottleKey(name, NodeOfResource(resource.name));
      if (name == kLogDirThrottle || (!value && !metadata.cluster_configs.contains(key))) continue;
      changes[key] =
          value ? std::optional(std::to_string(ParseThrottle(*value).value_or(0))) : value;
    }
    return changes;
  };
  shared_.options.change_throttles(plan, std::move(done));
}

void ConfigChanger::Start(std::vector<Resource> resources, Callback<AlterConfigsResponse> done) {
  response_.resources.resize(resources.size());
  auto left =
      std::make_shared<Latch>(static_cast<int>(resources.size()) + 1,
                              [changer = shared_from_this(), done = std::move(done)]() mutable {
                                done(std::move(changer->response_));
                              });
  for (size_t i = 0; i < resources.size(); ++i) {
    Resource& resource = resources[i];
    AlterConfigsResponse::Resource* answer = &response_.resources[i];
    answer->type = resource.type;
    answer->name = resource.name;
    ConfigRefusal refusal = std::move(resource.refusal);
    if (refusal.code == Code::kNone) {
      refusal = CheckChanges(broker_, resource.type, resource.name, resource.changes);
    }
    if (refusal.code != Code::kNone) {
      answer->error_code = refusal.code;
      answer->error_message = std::move(refusal.message);
    }
    const bool is_change =
        refusal.code == Code::kNone && !validate_only_ && !resource.changes.empty();
    if (!is_change) {
      left->Done();
      continue;
    }
    const auto on_altered = [changer = shared_from_this(), left, answer](const Status& altered) {
      if (!altered.ok()) {
        answer->error_code = AdminCodeOf(altered.error().code);
        answer->error_message = altered.error().message;
      }
      left->Done();
    };
    if (resource.type == ResourceType::kGroup) {
      broker_.queues().Change(
          ChangeOfGroup(resource.name, std::move(resource.changes), owner_, requester_),
          on_altered);
    } else if (resource.type == ResourceType::kBroker) {
      ChangeThrottles(std::move(resource), on_altered);
    } else {
      broker_.AlterTopicConfigs(resource.name, std::move(resource.changes), on_altered);
    }
  }
  left->Done();
}

}  // namespace jangada::server::kafka
