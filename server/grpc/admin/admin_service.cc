#include "server/grpc/admin/admin_service.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/invalid.h"
#include "base/quantity_text.h"
#include "jangada/v1/admin.grpc.pb.h"
#include "server/broker/config_admin.h"
#include "server/broker/partition_share.h"
#include "server/cluster/topic_config.h"
#include "server/config/log_level.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/loaded_metadata.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

/// As AnswerTo, but an error names the partition and its leader.
Callback<Status> AnswerAbout(UnaryCall* call, TopicPartition where) {
  return [call, where = std::move(where)](Status status) {
    status.ok() ? call->Answer() : call->Fail(status.error(), where);
  };
}

void AddNodes(const Broker& broker, const ClusterMetadata& metadata,
              google::protobuf::RepeatedPtrField<v1::Node>* out) {
  const std::map<NodeId, NodeView> known = broker.Nodes();
  for (const auto& [id, node] : metadata.nodes) {
    const auto view = known.find(id);
    ToProto(node, view == known.end() ? NodeView() : view->second, out->Add());
  }
}

Error NoTopic(const std::string& name) {
  return {ErrorCode::kUnknownTopic, "There is no topic \"" + name + "\"."};
}

Status TakeShare(UnaryCall* call, const std::string& topic, int32_t partitions) {
  PartitionShare share(call->options().security, call->admission().caller(),
                       call->broker().metadata());
  return share.Take(topic, partitions);
}

void ServeCreateTopic(UnaryCall* call, const v1::CreateTopicRequest* request,
                      v1::CreateTopicResponse* response) {
  call->SetTimeLimit(kMaxCallUs);
  auto create = CreateTopicFrom(*request);
  if (!create.ok()) return call->Fail(create.error());
  const auto existing = call->broker().metadata()->FindTopic(create->name);
  if (!call->Passes(CheckMaxMessageBytes(request->configs(), existing.get()))) return;
  const auto assigned = static_cast<int32_t>(create->assignment.size());
  if (!call->Passes(TakeShare(call, create->name, std::max(create->partitions, assigned)))) return;
  create->timeout_us = std::clamp<int64_t>(call->scope().MicrosLeft(), 1, create->timeout_us);
  call->broker().CreateTopic(std::move(*create), [call, response](Result<Uuid> id) {
    if (!id.ok()) return call->Fail(id.error());
    response->set_topic_id(id->ToString());
    call->Answer();
  });
}

void ServeDeleteTopic(UnaryCall* call, const v1::DeleteTopicRequest* request,
                      v1::DeleteTopicResponse*) {
  if (!call->Passes(CheckTopicName(request->name()))) return;
  call->broker().DeleteTopic(request->name(), AnswerTo(call));
}

void ServeListTopics(UnaryCall* call, const v1::ListTopicsRequest*,
                     v1::ListTopicsResponse* response) {
  const ClusterMetadataPtr metadata = call->broker().metadata();
  if (!call->Passes(CheckLoaded(*metadata))) return;
  for (const auto& [name, topic] : metadata->topics) {
    auto* entry = response->add_topics();
    entry->set_name(name);
    entry->set_topic_id(topic->id.ToString());
    entry->set_partitions(static_cast<int32_t>(topic->partitions.size()));
    entry->set_replication_factor(topic->replication_factor);
  }
  call->Answer();
}

void ServeDescribeTopics(UnaryCall* call, const v1::DescribeTopicsRequest* request,
                         v1::DescribeTopicsResponse* response) {
  const auto describe =
      [call, request](const ClusterMetadata& metadata) -> Result<v1::DescribeTopicsResponse> {
    v1::DescribeTopicsResponse described;
    size_t partitions = 0;
    for (const std::string& name : request->names()) {
      const auto topic = metadata.FindTopic(name);
      if (topic == nullptr) return NoTopic(name);
      TRY(CheckRepeats(partitions += topic->partitions.size()));
      ToProto(*topic, call->broker(), described.add_topics());
    }
    if (request->names().empty()) {
      TRY(CheckLoaded(metadata));
      for (const auto& [name, topic] : metadata.topics)
        ToProto(*topic, call->broker(), described.add_topics());
    }
    AddNodes(call->broker(), metadata, described.mutable_nodes());
    described.set_controller_node_id(ControllerOf(call->broker()));
    return described;
  };
  call->forwarding().Resolve<v1::DescribeTopicsResponse>(
      call->scope(), describe, [call, response](Result<v1::DescribeTopicsResponse> described) {
        if (!described.ok()) return call->Fail(described.error());
        *response = *std::move(described);
        call->Answer();
      });
}

/// To reset a misspelt name would look like a success. What the topic has stored can always go.
Status CheckResetNames(const ClusterMetadata& metadata,
                       const v1::AlterTopicConfigsRequest& request) {
  const auto topic = metadata.FindTopic(request.topic());
  const std::vector<TopicConfigRow> known = DescribeTopicConfig({});
  for (const std::string& name : request.reset()) {
    if (topic != nullptr && topic->configs.contains(name)) continue;
    if (std::ranges::count(known, name, &TopicConfigRow::name) > 0) continue;
    return ValidateTopicConfig(name, "");  // its error lists the names
  }
  return {};
}

void ServeAlterTopicConfigs(UnaryCall* call, const v1::AlterTopicConfigsRequest* request,
                            v1::AlterTopicConfigsResponse*) {
  auto changes = ConfigChangesFrom(*request);
  if (!changes.ok()) return call->Fail(changes.error());
  if (!call->Passes(CheckResetNames(*call->broker().metadata(), *request))) return;
  const auto topic = call->broker().metadata()->FindTopic(request->topic());
  if (!call->Passes(CheckMaxMessageBytes(request->set(), topic.get()))) return;
  call->broker().AlterTopicConfigs(request->topic(), std::move(*changes), AnswerTo(call));
}

void ServeCreatePartitions(UnaryCall* call, const v1::CreatePartitionsRequest* request,
                           v1::CreatePartitionsResponse*) {
  if (!call->Passes(CheckTopicName(request->topic()))) return;
  if (request->total() < 1 || request->total() > kMaxPartitionsOfTopic) {
    return call->Fail({ErrorCode::kInvalidArgument,
                       "total is " + std::to_string(request->total()) +
                           ": it is the number of partitions afterwards, from 1 to " +
                           std::to_string(kMaxPartitionsOfTopic) + "."});
  }
  if (!call->Passes(TakeShare(call, request->topic(), request->total()))) return;
  call->broker().CreatePartitions(
      {.topic = request->topic(), .total = request->total(), .assignment = {}}, AnswerTo(call));
}

void ServeDescribeCluster(UnaryCall* call, const v1::DescribeClusterRequest*,
                          v1::DescribeClusterResponse* response) {
  const ClusterMetadataPtr metadata = call->broker().metadata();
  response->set_cluster_id(metadata->cluster_id.ToString());
  response->set_node_id(call->broker().self().value());
  response->set_controller_node_id(ControllerOf(call->broker()));
  AddNodes(call->broker(), *metadata, response->mutable_nodes());
  const UpgradeView upgrade = call->broker().Upgrade();
  response->set_feature_level(upgrade.feature_level);
  response->set_next_feature_level(upgrade.next);
  response->set_upgrade_hindrance(upgrade.hindrance);
  call->Answer();
}

void ServeTransferLeadership(UnaryCall* call, const v1::TransferLeadershipRequest* request,
                             v1::TransferLeadershipResponse*) {
  if (!call->Passes(CheckWhere(request->topic(), request->partition()))) return;
  if (!call->Passes(CheckNodeId("to_node_id", request->to_node_id()))) return;
  const TopicPartition where{request->topic(), request->partition()};
  call->forwarding().TransferLeadership(where, NodeId(request->to_node_id()), call->scope(),
                                        AnswerAbout(call, where));
}

void ServeMovePartition(UnaryCall* call, const v1::MovePartitionRequest* request,
                        v1::MovePartitionResponse*) {
  if (!call->Passes(CheckWhere(request->topic(), request->partition()))) return;
  auto replicas = ReplicasFrom("replicas", request->replicas());
  if (!replicas.ok()) return call->Fail(replicas.error());
  const TopicPartition where{request->topic(), request->partition()};
  call->broker().MovePartition(where, std::move(*replicas), AnswerAbout(call, where));
}

void ServeDeleteRecords(UnaryCall* call, const v1::DeleteRecordsRequest* request,
                        v1::DeleteRecordsResponse* response) {
  if (!call->Passes(CheckWhere(request->topic(), request->partition()))) return;
  const TopicPartition where{request->topic(), request->partition()};
  auto deleted = [call, response, where](Result<int64_t> log_start_offset) {
    if (!log_start_offset.ok()) return call->Fail(log_start_offset.error(), where);
    response->set_log_start_offset(*log_start_offset);
    call->Answer();
  };
  if (request->before_offset() >= 0) {
    call->forwarding().DeleteRecords(where, request->before_offset(), call->scope(), deleted);
  } else if (request->before_offset() == -1) {
    call->forwarding().ListOffset(
        where, kLatestOffset, v1::ISOLATION_READ_UNCOMMITTED, call->scope(),
        [call, where, deleted](Result<ListedOffset> latest) {
          if (!latest.ok()) return call->Fail(latest.error(), where);
          call->forwarding().DeleteRecords(where, latest->offset, call->scope(), deleted);
        });
  } else {
    call->Fail({ErrorCode::kInvalidArgument, "before_offset is " +
                                                 std::to_string(request->before_offset()) +
                                                 ": it must be 0 or more, or -1 for everything."});
  }
}

void ServeAddNode(UnaryCall* call, const v1::AddNodeRequest* request, v1::AddNodeResponse*) {
  if (!call->Passes(CheckNodeId("node_id", request->node_id()))) return;
  call->broker().AddNode(NodeId(request->node_id()), AnswerTo(call));
}

void ServeRemoveNode(UnaryCall* call, const v1::RemoveNodeRequest* request,
                     v1::RemoveNodeResponse*) {
  if (!call->Passes(CheckNodeId("node_id", request->node_id()))) return;
  call->broker().RemoveNode(NodeId(request->node_id()), AnswerTo(call));
}

void ServeFinalizeUpgrade(UnaryCall* call, const v1::FinalizeUpgradeRequest*,
                          v1::FinalizeUpgradeResponse* response) {
  call->broker().FinalizeUpgrade([call, response](Result<uint32_t> level) {
    if (!level.ok()) return call->Fail(level.error());
    response->set_feature_level(*level);
    call->Answer();
  });
}

// The next three concern the node that is asked, and are never forwarded.

void ServeGetLogLevel(UnaryCall* call, const v1::GetLogLevelRequest*,
                      v1::GetLogLevelResponse* response) {
  response->set_node_id(call->broker().self().value());
  response->set_level(LogLevel());
  call->Answer();
}

void ServeSetLogLevel(UnaryCall* call, const v1::SetLogLevelRequest* request,
                      v1::SetLogLevelResponse* response) {
  response->set_node_id(call->broker().self().value());
  response->set_previous_level(LogLevel());
  call->AnswerWith(ChangeLogLevel(request->level()));
}

void ServeDescribeConfig(UnaryCall* call, const v1::DescribeConfigRequest*,
                         v1::DescribeConfigResponse* response) {
  response->set_node_id(call->broker().self().value());
  OptionValues dynamic;
  if (const ConfigAdmin* admin = call->options().config_admin) {
    for (const auto& [option, source] : admin->DynamicOptions()) dynamic[option.key] = option.value;
  }
  for (const NodeOption& option : call->options().config) {
    auto* to = response->add_options();
    to->set_key(option.key);
    to->set_value(dynamic.contains(option.key) ? dynamic.at(option.key) : option.value);
    to->set_default_value(option.default_value);
    to->set_unit(option.unit);
    to->set_help(option.help);
  }
  call->Answer();
}

}  // namespace

Status CheckMaxMessageBytes(const google::protobuf::Map<std::string, std::string>& configs,
                            const TopicInfo* topic) {
  const std::string key = "max.message.bytes";
  const auto given = configs.find(key);
  if (given == configs.end()) return {};
  const std::optional<int64_t> wanted = ParseInteger(Trimmed(given->second));
  if (topic != nullptr && topic->configs.contains(key) &&
      ParseInteger(Trimmed(topic->configs.at(key))) == wanted) {
    return {};
  }
  // The largest value that Kafka knows counts as the largest that a node takes.
  TRY_ASSIGN(const TopicConfig largest, ParseTopicConfig({{key, std::to_string(INT32_MAX)}}));
  const int64_t most = largest.max_message_bytes;
  if (wanted.value_or(0) <= most) return {};
  return Invalid(key + " is " + std::to_string(wanted.value_or(0)) +
                 ", but a node takes no batch above " + BytesText(most) + "; give at most " +
                 std::to_string(most));
}

void AddAdminService(Router& router) {
  router.AddService<v1::Admin>();
  router.AddUnary(ServeCreateTopic);
  router.AddUnary(ServeDeleteTopic);
  router.AddUnary(ServeListTopics);
  router.AddUnary(ServeDescribeTopics);
  router.AddUnary(ServeAlterTopicConfigs);
  router.AddUnary(ServeCreatePartitions);
  router.AddUnary(ServeDescribeCluster);
  router.AddUnary(ServeDescribePartitions);
  router.AddUnary(ServeTransferLeadership);
  router.AddUnary(ServeMovePartition);
  router.AddUnary(ServeDeleteRecords);
  router.AddUnary(ServeCompactTopic);
  router.AddUnary(ServeAddNode);
  router.AddUnary(ServeRemoveNode);
  router.AddUnary(ServeFinalizeUpgrade);
  router.AddUnary(ServeGetLogLevel);
  router.AddUnary(ServeSetLogLevel);
  router.AddUnary(ServeDescribeConfig);
}

}  // namespace jangada::server::grpc_api
