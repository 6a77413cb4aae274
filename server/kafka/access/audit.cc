#include "server/kafka/access/audit.h"

#include <string>
#include <utility>

namespace jangada::server::kafka {
namespace {

using security::Resource;

/// `answer`: the part of a response about one resource.
Status OutcomeOf(const auto& answer) {
  if (answer.error_code == Code::kNone) return {};
  std::string why = "Kafka error " + std::to_string(static_cast<int>(answer.error_code));
  if constexpr (requires { answer.error_message; }) why = answer.error_message.value_or(why);
  const bool unknown = answer.error_code == Code::kRequestTimedOut;
  return Error{unknown ? ErrorCode::kTimeout : ErrorCode::kFailedPrecondition, std::move(why)};
}

std::string Field(const char* name, int64_t value) { return name + ("=" + std::to_string(value)); }

/// Values only of what was accepted: a refused one may be a password meant for a Kafka broker.
std::string WithConfigs(std::string text, const auto& configs, bool accepted) {
  for (const auto& config : configs) {
    text += (text.empty() ? "" : " ") + config.name;
    if (!accepted) continue;
    std::string change = "=" + config.value.value_or("(default)");
    if constexpr (requires { config.operation; }) {
      using Operation = IncrementalAlterConfigsRequest::Operation;
      if (config.operation == Operation::kDelete) change = "=(default)";
      if (config.operation == Operation::kAppend) text += '+';
      if (config.operation == Operation::kSubtract) text += '-';
    }
    text += change;
  }
  return text;
}

/// Calls `visit(asked, answer)` for the elements of a list that is answered in its order.
void EachPair(const auto& asked, const auto& answers, const auto& visit) {
  CHECK_EQ(asked.size(), answers.size());
  for (size_t i = 0; i < asked.size(); ++i) visit(asked[i], answers[i]);
}

void AuditConfigs(const Gate& gate, const auto& request, const AlterConfigsResponse& response) {
  if (request.validate_only) return;
  EachPair(request.resources, response.resources, [&](const auto& asked, const auto& answer) {
    Resource resource = Resource::Cluster();
    if (asked.type == ResourceType::kTopic) resource = Resource::Topic(asked.name);
    if (asked.type == ResourceType::kGroup) resource = Resource::Group(asked.name);
    gate.Audit(resource, WithConfigs("", asked.configs, answer.error_code == Code::kNone),
               OutcomeOf(answer));
  });
}

/// `describe(asked)`: what is done to a partition.
void AuditPartitions(const Gate& gate, const auto& request, const auto& response,
                     const auto& describe) {
  EachPair(request.topics, response.topics, [&](const auto& topic, const auto& answers) {
    EachPair(topic.partitions, answers.partitions, [&](const auto& asked, const auto& answer) {
      gate.Audit(Resource::Topic(topic.name),
                 Field("partition", asked.index) + " " + describe(asked), OutcomeOf(answer));
    });
  });
}

void AuditOffsets(const Gate& gate, const auto& request, const auto& response) {
  if (request.generation_id >= 0) return;
  std::string offsets;
  EachPair(request.topics, response.topics, [&](const auto& topic, const auto& answers) {
    std::string name = " topic=" + topic.name;
    EachPair(topic.partitions, answers.partitions, [&](const auto& asked, const auto& answer) {
      if (answer.error_code != Code::kNone) return;
      offsets += std::exchange(name, "") + " " + std::to_string(asked.index) + ":" +
                 std::to_string(asked.committed_offset);
    });
  });
  if (offsets.empty()) return;
  gate.Audit(Resource::Group(request.group_id), offsets.substr(1), {}, /*routine=*/true);
}

}  // namespace

void AuditChanges(const Gate& gate, const CreateTopicsRequest& request,
                  const CreateTopicsResponse& response) {
  if (request.validate_only) return;
  EachPair(request.topics, response.topics, [&](const auto& asked, const auto& answer) {
    const std::string counts =
        Field("partitions", answer.num_partitions) + Field(" replicas", answer.replication_factor);
    gate.Audit(Resource::Topic(asked.name),
               WithConfigs(counts, asked.configs, answer.error_code == Code::kNone),
               OutcomeOf(answer));
  });
}

void AuditChanges(const Gate& gate, const DeleteTopicsRequest& request,
                  const DeleteTopicsResponse& response) {
  for (const DeleteTopicsResponse::Topic& answer : response.topics) {
    gate.Audit(Resource::Topic(answer.name.value_or(answer.id.ToString())), "", OutcomeOf(answer));
  }
}

void AuditChanges(const Gate& gate, const DeleteRecordsRequest& request,
                  const DeleteRecordsResponse& response) {
  AuditPartitions(gate, request, response,
                  [](const auto& asked) { return Field("before", asked.offset); });
}

void AuditChanges(const Gate& gate, const AlterConfigsRequest& request,
                  const AlterConfigsResponse& response) {
  AuditConfigs(gate, request, response);
}

void AuditChanges(const Gate& gate, const IncrementalAlterConfigsRequest& request,
                  const AlterConfigsResponse& response) {
  AuditConfigs(gate, request, response);
}

void AuditChanges(const Gate& gate, const CreatePartitionsRequest& request,
                  const CreatePartitionsResponse& response) {
  if (request.validate_only) return;
  EachPair(request.topics, response.results, [&](const auto& asked, const auto& answer) {
    gate.Audit(Resource::Topic(asked.name), Field("partitions", asked.count), OutcomeOf(answer));
  });
}

void AuditChanges(const Gate& gate, const AlterShareGroupOffsetsRequest& request,
                  const AlterShareGroupOffsetsResponse& response) {
  std::string offsets;
  for (const auto& topic : request.topics) {
    offsets += (offsets.empty() ? "topic=" : " topic=") + topic.name;
    for (const auto& [index, start_offset] : topic.partitions) {
      offsets += " " + std::to_string(index) + ":" + std::to_string(start_offset);
    }
  }
  gate.Audit(Resource::Group(request.group_id), offsets, OutcomeOf(response));
}

void AuditChanges(const Gate& gate, const DeleteShareGroupOffsetsRequest& request,
                  const DeleteShareGroupOffsetsResponse& response) {
  std::string topics;
  for (const auto& topic : request.topics)
    topics += (topics.empty() ? "topic=" : " topic=") + topic.name;
  gate.Audit(Resource::Group(request.group_id), topics, OutcomeOf(response));
}

void AuditChanges(const Gate& gate, const DeleteGroupsRequest& request,
                  const DeleteGroupsResponse& response) {
  for (const DeleteGroupsResponse::Result& answer : response.results) {
    gate.Audit(Resource::Group(answer.group_id), "", OutcomeOf(answer));
  }
}

void AuditChanges(const Gate& gate, const ElectLeadersRequest& request,
                  const ElectLeadersResponse& response) {
  for (const ElectLeadersResponse::Topic& topic : response.topics) {
    for (const ElectLeadersResponse::Partition& answer : topic.partitions) {
      if (answer.error_code == Code::kElectionNotNeeded) continue;
      gate.Audit(Resource::Topic(topic.name), Field("partition", answer.index), OutcomeOf(answer));
    }
  }
}

void AuditChanges(const Gate& gate, const AlterPartitionReassignmentsRequest& request,
                  const AlterPartitionReassignmentsResponse& response) {
  AuditPartitions(gate, request, response, [](const auto& asked) -> std::string {
    if (!asked.replicas) return "cancel";
    std::string nodes;
    for (const int32_t node : *asked.replicas) {
      nodes += (nodes.empty() ? "" : ",") + std::to_string(node);
    }
    return "replicas=" + nodes;
  });
}

void AuditChanges(const Gate& gate, const OffsetCommitRequest& request,
                  const OffsetCommitResponse& response) {
  AuditOffsets(gate, request, response);
}

void AuditChanges(const Gate& gate, const TxnOffsetCommitRequest& request,
                  const TxnOffsetCommitResponse& response) {
  AuditOffsets(gate, request, response);
}

void AuditChanges(const Gate& gate, const OffsetDeleteRequest& request,
                  const OffsetDeleteResponse& response) {
  const Resource group = Resource::Group(request.group_id);
  if (response.error_code != Code::kNone) return gate.Audit(group, "", OutcomeOf(response));
  for (const OffsetDeleteResponse::Topic& topic : response.topics) {
    for (const OffsetDeleteResponse::Partition& answer : topic.partitions) {
      gate.Audit(group, "topic=" + topic.name + Field(" partition", answer.index),
                 OutcomeOf(answer));
    }
  }
}

void AuditChanges(const Gate& gate, const WriteTxnMarkersRequest& /*request*/,
                  const WriteTxnMarkersResponse& response) {
  for (const WriteTxnMarkersResponse::Marker& marker : response.markers) {
    for (const TopicErrors& topic : marker.topics) {
      for (const TopicErrors::Partition& answer : topic.partitions) {
        gate.Audit(Resource::Topic(topic.name),
                   Field("partition", answer.index) + Field(" producer", marker.producer_id),
                   OutcomeOf(answer));
      }
    }
  }
}

}  // namespace jangada::server::kafka
