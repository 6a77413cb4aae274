// CreateTopics, key 19, v0 to v7, on any node. -1 for partitions or replicas takes the defaults of
// the node that is asked. A topic is answered when its leaders serve it, or with REQUEST_TIMED_OUT
// while it goes on.
#include <map>
#include <memory>

#include "base/latch.h"
#include "server/broker/partition_share.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/config_resources.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

using TopicToCreate = CreateTopicsRequest::Topic;
using CreatedTopic = CreateTopicsResponse::Topic;

/// What the broker is asked, or why it is not.
using TopicPlan = std::variant<server::CreateTopic, ConfigRefusal>;

std::optional<ConfigRefusal> ReadAssignment(const TopicToCreate& asked,
                                            server::CreateTopic* create) {
  create->assignment.resize(asked.assignments.size());
  for (const CreateTopicsRequest::Assignment& assignment : asked.assignments) {
    const auto place = static_cast<size_t>(assignment.partition);
    if (assignment.partition < 0 || place >= create->assignment.size() ||
        !create->assignment[place].empty()) {
      return ConfigRefusal{Code::kInvalidReplicaAssignment,
                           "the partitions of an assignment must be 0, 1, 2... without a gap"};
    }
    for (const int32_t node : assignment.nodes) create->assignment[place].emplace_back(node);
    if (create->assignment[place].empty() ||
        assignment.nodes.size() != asked.assignments.front().nodes.size()) {
      return ConfigRefusal{Code::kInvalidReplicaAssignment,
                           "every partition needs replicas, and as many as the others"};
    }
  }
  create->partitions = static_cast<int32_t>(create->assignment.size());
  create->replication_factor = static_cast<int32_t>(create->assignment.front().size());
  return std::nullopt;
}

std::optional<ConfigRefusal> ReadCounts(const HandlerContext& shared, const TopicToCreate& asked,
                                        server::CreateTopic* create) {
  const ClusterMetadataPtr metadata = shared.broker.metadata();
  create->partitions =
      asked.num_partitions == -1 ? shared.default_partitions.load() : asked.num_partitions;
  create->replication_factor = asked.replication_factor == -1 ? DefaultReplicas(shared, *metadata)
                                                              : asked.replication_factor;
  if (create->partitions < 1 || create->partitions > kMaxPartitionsOfTopic) {
    return ConfigRefusal{
        Code::kInvalidPartitions,
        "a topic has from 1 to " + std::to_string(kMaxPartitionsOfTopic) + " partitions"};
  }
  // Whether enough of them are up the controller decides: a node that has just started does not
  // know.
  const int32_t nodes = CountStayingNodes(*metadata);
  if (create->replication_factor < 1 || create->replication_factor > nodes) {
    return ConfigRefusal{Code::kInvalidReplicationFactor,
                         "replication factor " + std::to_string(create->replication_factor) +
                             " needs as many nodes; there are " + std::to_string(nodes)};
  }
  return std::nullopt;
}

TopicPlan PlanNew(const Call<CreateTopicsRequest>& call, const TopicToCreate& asked) {
  server::CreateTopic create{.name = asked.name,
                             .timeout_us = TimeoutUs(call.request.timeout_ms),
                             .validate_only = call.request.validate_only};
  if (const Status name = CheckTopicName(asked.name); !name.ok()) {
    return ConfigRefusal{Code::kInvalidTopic, name.error().message};
  }
  if (!asked.assignments.empty() &&
      (asked.num_partitions != -1 || asked.replication_factor != -1)) {
    return ConfigRefusal{Code::kInvalidRequest,
                         "a topic gets either an assignment or numbers of partitions and replicas"};
  }
  const std::optional<ConfigRefusal> refusal = asked.assignments.empty()
                                                   ? ReadCounts(call.shared(), asked, &create)
                                                   : ReadAssignment(asked, &create);
  if (refusal) return *refusal;
  for (const CreateTopicsRequest::Config& config : asked.configs) {
    if (!config.value) {
      return ConfigRefusal{Code::kInvalidConfig, "the config " + config.name + " has no value"};
    }
    if (const Status valid = ValidateTopicConfig(config.name, *config.value); !valid.ok()) {
      return ConfigRefusal{Code::kInvalidConfig, valid.error().message};
    }
    if (config.name == "min.insync.replicas") {
      ConfigRefusal too_many = CheckMinInSync(create.replication_factor, *config.value);
      if (too_many.code != Code::kNone) return too_many;
    }
    create.configs[config.name] = *config.value;
  }
  const Status agree = CheckSettingsAgree({}, {create.configs.begin(), create.configs.end()});
  if (!agree.ok()) return ConfigRefusal{Code::kInvalidConfig, agree.error().message};
  return create;
}

/// Who creates topics "unless they are there" must hear that they are, also where they could not be
/// made just now.
TopicPlan PlanFor(const Call<CreateTopicsRequest>& call, const TopicToCreate& asked) {
  TopicPlan plan = PlanNew(call, asked);
  if (!std::holds_alternative<ConfigRefusal>(plan)) return plan;
  if (call.broker().metadata()->FindTopic(asked.name) == nullptr) return plan;
  return ConfigRefusal{Code::kTopicAlreadyExists, "topic '" + asked.name + "' already exists"};
}

Code CodeOfCreate(ErrorCode code, const TopicToCreate& asked) {
  const bool by_hand = !asked.assignments.empty();
  if (code == ErrorCode::kInvalidArgument && by_hand) return Code::kInvalidReplicaAssignment;
  if (code == ErrorCode::kFailedPrecondition && !by_hand) return Code::kInvalidReplicationFactor;
  return AdminCodeOf(code);
}

void TakeConfigs(const std::map<std::string, std::string>& overrides, CreatedTopic* answer) {
  answer->configs.emplace();
  for (TopicConfigRow& row : DescribeTopicConfig(overrides)) {
    const ConfigSource source = row.is_default ? ConfigSource::kDefault : ConfigSource::kTopic;
    answer->configs->push_back({.name = std::move(row.name),
                                .value = std::move(row.value),
                                .config_source = static_cast<int8_t>(source)});
  }
}

struct CreateTopicsWork {
  explicit CreateTopicsWork(Call<CreateTopicsRequest> its_call) : call(std::move(its_call)) {}
  Call<CreateTopicsRequest> call;
  CreateTopicsResponse response;
};

}  // namespace

void HandleCreateTopics(Call<CreateTopicsRequest> call) {
  auto work = std::make_shared<CreateTopicsWork>(std::move(call));
  const std::vector<TopicToCreate>& topics = work->call.request.topics;
  work->response.topics.resize(topics.size());
  std::map<std::string, int> times_named;
  for (const TopicToCreate& topic : topics) ++times_named[topic.name];
  auto left = std::make_shared<Latch>(static_cast<int>(topics.size()) + 1, AnswerOf(work));
  PartitionShare share(work->call.shared().options.security, *work->call.connection().caller(),
                       work->call.broker().metadata());
  for (size_t i = 0; i < topics.size(); ++i) {
    CreatedTopic* answer = &work->response.topics[i];
    answer->name = topics[i].name;
    TopicPlan plan =
        times_named[topics[i].name] > 1
            ? ConfigRefusal{Code::kInvalidRequest, "the request names this topic twice"}
            : PlanFor(work->call, topics[i]);
    if (const auto* create = std::get_if<server::CreateTopic>(&plan)) {
      const Status taken = share.Take(create->name, create->partitions);
      if (!taken.ok()) plan = ConfigRefusal{Code::kPolicyViolation, taken.error().message};
    }
    if (auto* refusal = std::get_if<ConfigRefusal>(&plan)) {
      answer->error_code = refusal->code;
      answer->error_message = std::move(refusal->message);
      left->Done();
      continue;
    }
    auto& create = std::get<server::CreateTopic>(plan);
    answer->num_partitions = create.partitions;
    answer->replication_factor = static_cast<int16_t>(create.replication_factor);
    const bool is_default = topics[i].assignments.empty() && topics[i].replication_factor == -1 &&
                            work->call.shared().default_replicas <= 0;
    if (is_default) create.replication_factor = kDefaultReplicas;
    TakeConfigs(work->call.shared().WithDefaults(create.configs), answer);
    work->call.broker().CreateTopic(
        std::move(create), [work, left, answer, i](const Result<Uuid>& id) {
          if (id.ok()) {
            answer->id = *id;
          } else {
            answer->error_code = CodeOfCreate(id.error().code, work->call.request.topics[i]);
            answer->error_message = id.error().message;
          }
          left->Done();
        });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
