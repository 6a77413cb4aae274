// The guards of requests about topics, their records and their configs.
#include <memory>
#include <optional>
#include <string>

#include "server/cluster/queue_config.h"
#include "server/kafka/access/denied.h"
#include "server/kafka/access/guards.h"

namespace jangada::server::kafka {
namespace {

using security::Operation;
using security::Resource;
constexpr Code kTopicDenied = Code::kTopicAuthorizationFailed;
constexpr int16_t kFirstFetchById = 13;

/// A guard must answer unknown ids itself: by the time the handler looks, the topic may exist.
class NamesById {
 public:
  explicit NamesById(HandlerContext& shared) : shared_(shared) {}

  /// nullptr: no topic has that id.
  const std::string* Find(const Uuid& id) {
    if (index_ == nullptr) index_ = shared_.topic_ids.IndexOf(shared_.broker.metadata());
    const auto found = index_->topics.find(id);
    return found == index_->topics.end() ? nullptr : &found->second->name;
  }

 private:
  HandlerContext& shared_;
  std::shared_ptr<const TopicIds::Index> index_;
};

/// Only a caller that may describe a topic learns whether it exists, or the name behind its id.
std::optional<DeleteTopicsResponse::Topic> RefuseDeletion(const DeleteTopicsRequest::Topic& asked,
                                                          const Broker& broker, NamesById& names,
                                                          Gate& gate) {
  DeleteTopicsResponse::Topic refusal{.name = asked.name, .id = asked.id};
  const std::string* name = asked.name ? &*asked.name : names.Find(asked.id);
  if (name == nullptr) {
    refusal.error_code = Code::kUnknownTopicId;
    return refusal;
  }
  const bool sees = gate.May(Operation::kDescribe, Resource::Topic(*name)) ||
                    gate.May(Operation::kDelete, Resource::Cluster());
  if (gate.AllowsTopic(*name) && sees) return std::nullopt;
  if (sees) refusal.name = *name;
  const bool missing = sees && broker.metadata()->FindTopic(*name) == nullptr;
  refusal.error_code = missing ? Code::kUnknownTopicOrPartition : kTopicDenied;
  if (!missing) refusal.error_message = kDeniedMessage;
  return refusal;
}

/// Whoever names a topic for dead letters must be allowed to write to it.
Code CheckGroupConfigs(const auto& asked, Gate& gate) {
  if (!gate.AllowsGroup(asked.name)) return Code::kGroupAuthorizationFailed;
  if constexpr (requires { asked.configs; }) {
    for (const auto& config : asked.configs) {
      const std::string target =
          config.name == kDeadLetterTopicKey ? config.value.value_or("") : "";
      if (!target.empty() &&
          !gate.May(security::Operation::kWrite, security::Resource::Topic(target))) {
        return kTopicDenied;
      }
    }
  }
  return Code::kNone;
}

template <class Request, class Response, class Answer>
bool GuardConfigs(Call<Request>& call, Gate& gate, std::vector<Answer> Response::* answers) {
  const auto refusal_of = [&gate](const auto& asked) -> std::optional<Answer> {
    if (asked.type == ResourceType::kGroup) {
      const Code code = CheckGroupConfigs(asked, gate);
      if (code == Code::kNone) return std::nullopt;
      return Answer{code, kDeniedMessage, asked.type, asked.name};
    }
    const bool is_topic = asked.type == ResourceType::kTopic;
    if (is_topic ? gate.AllowsTopic(asked.name) : gate.AllowsCluster()) return std::nullopt;
    return Answer{is_topic ? kTopicDenied : Code::kClusterAuthorizationFailed, kDeniedMessage,
                  asked.type, asked.name};
  };
  RemoveDenied(call, call.request.resources, answers, refusal_of);
  return true;
}

}  // namespace

bool Guard(Call<ProduceRequest>& call, Gate& gate) {
  using Answer = ProduceResponse::Topic;
  const std::optional<std::string>& id = call.request.transactional_id;
  const bool id_denied = id && !id->empty() && !gate.AllowsTransactionalId(*id);
  const auto refusal_of = [&](const ProduceRequest::Topic& topic) -> std::optional<Answer> {
    if (!id_denied && gate.AllowsTopic(topic.name)) return std::nullopt;
    return RefusePartitions<Answer>(
        topic, id_denied ? Code::kTransactionalIdAuthorizationFailed : kTopicDenied);
  };
  RemoveDenied(call, call.request.topics, &ProduceResponse::topics, refusal_of);
  return true;
}

bool Guard(Call<FetchRequest>& call, Gate& gate) {
  using Answer = FetchResponse::Topic;
  NamesById names(call.shared());
  const auto refusal_of = [&](const FetchRequest::Topic& topic) -> std::optional<Answer> {
    const std::string* name =
        call.version() >= kFirstFetchById ? names.Find(topic.id) : &topic.name;
    if (name != nullptr && gate.AllowsTopic(*name)) return std::nullopt;
    auto answer =
        RefusePartitions<Answer>(topic, name == nullptr ? Code::kUnknownTopicId : kTopicDenied);
    for (FetchResponse::Partition& partition : answer.partitions) partition.records.emplace();
    return answer;
  };
  RemoveDenied(call, call.request.topics, &FetchResponse::topics, refusal_of);
  return true;
}

bool Guard(Call<ListOffsetsRequest>& call, Gate& gate) {
  RemoveDeniedTopics(call, gate);
  return true;
}

bool Guard(Call<DeleteRecordsRequest>& call, Gate& gate) {
  RemoveDeniedTopics(call, gate);
  return true;
}

bool Guard(Call<OffsetForLeaderEpochRequest>& call, Gate& gate) {
  RemoveDeniedTopics(call, gate);
  return true;
}

bool Guard(Call<CreateTopicsRequest>& call, Gate& gate) {
  using Answer = CreateTopicsResponse::Topic;
  const auto refusal_of = [&gate](const auto& topic) -> std::optional<Answer> {
    if (gate.AllowsTopic(topic.name)) return std::nullopt;
    return Answer{.name = topic.name, .error_code = kTopicDenied, .error_message = kDeniedMessage};
  };
  RemoveDenied(call, call.request.topics, &CreateTopicsResponse::topics, refusal_of);
  // KIP-525: the new topic's settings are told only to a caller that may describe them.
  call.BeforeAnswer([gate](const CreateTopicsRequest&, CreateTopicsResponse& response) {
    for (Answer& topic : response.topics) {
      if (gate.May(Operation::kDescribeConfigs, Resource::Topic(topic.name))) continue;
      topic.config_error_code = kTopicDenied;
      topic.num_partitions = topic.replication_factor = -1;
      topic.configs.emplace();
    }
  });
  return true;
}

bool Guard(Call<DeleteTopicsRequest>& call, Gate& gate) {
  NamesById names(call.shared());
  const auto refusal_of = [&](const DeleteTopicsRequest::Topic& asked) {
    return RefuseDeletion(asked, call.broker(), names, gate);
  };
  RemoveDenied(call, call.request.topics, &DeleteTopicsResponse::topics, refusal_of);
  RemoveDenied(call, call.request.topic_names, &DeleteTopicsResponse::topics,
               [&](const std::string& name) { return refusal_of({.name = name}); });
  return true;
}

bool Guard(Call<CreatePartitionsRequest>& call, Gate& gate) {
  using Answer = CreatePartitionsResponse::Result;
  const auto refusal_of = [&gate](const auto& topic) -> std::optional<Answer> {
    if (gate.AllowsTopic(topic.name)) return std::nullopt;
    return Answer{topic.name, kTopicDenied, kDeniedMessage};
  };
  RemoveDenied(call, call.request.topics, &CreatePartitionsResponse::results, refusal_of);
  return true;
}

bool Guard(Call<DescribeConfigsRequest>& call, Gate& gate) {
  return GuardConfigs(call, gate, &DescribeConfigsResponse::results);
}

bool Guard(Call<AlterConfigsRequest>& call, Gate& gate) {
  return GuardConfigs(call, gate, &AlterConfigsResponse::resources);
}

bool Guard(Call<IncrementalAlterConfigsRequest>& call, Gate& gate) {
  return GuardConfigs(call, gate, &AlterConfigsResponse::resources);
}

}  // namespace jangada::server::kafka
