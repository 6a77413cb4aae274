#include "server/grpc/admin/admin_service.h"

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "base/latch.h"
#include "server/cluster/topic_config.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {
namespace {

/// A change whose answer says nothing but that it was done.
Callback<Status> AnswerTo(UnaryCall* call) {
  return [call](Status status) { call->AnswerWith(status); };
}

Callback<Status> AnswerTo(UnaryCall* call, TopicPartition where) {
  return [call, where = std::move(where)](Status status) {
    status.ok() ? call->Answer() : call->Fail(status.error(), where);
  };
}

/// Fails the call if its arguments are wrong. False: it did.
bool Checked(UnaryCall* call, const Status& status) {
  if (!status.ok()) call->Fail(status.error());
  return status.ok();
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

}  // namespace

grpc::ServerUnaryReactor* AdminService::CreateTopic(grpc::CallbackServerContext* context,
                                                    const v1::CreateTopicRequest* request,
                                                    v1::CreateTopicResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kCreateTopic, *context, kMaxCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  auto create = CreateTopicFrom(*request);
  if (!create.ok()) {
    call->Fail(create.error());
    return call;
  }
  create->timeout_us = std::clamp<int64_t>(call->scope().MicrosLeft(), 1, create->timeout_us);
  shared_.broker.CreateTopic(std::move(*create), [call, response](Result<Uuid> id) {
    if (!id.ok()) return call->Fail(id.error());
    response->set_topic_id(id->ToString());
    call->Answer();
  });
  return call;
}

grpc::ServerUnaryReactor* AdminService::DeleteTopic(grpc::CallbackServerContext* context,
                                                    const v1::DeleteTopicRequest* request,
                                                    v1::DeleteTopicResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kDeleteTopic, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (Checked(call, CheckTopicName(request->name()))) {
    shared_.broker.DeleteTopic(request->name(), AnswerTo(call));
  }
  return call;
}

grpc::ServerUnaryReactor* AdminService::ListTopics(grpc::CallbackServerContext* context,
                                                   const v1::ListTopicsRequest* request,
                                                   v1::ListTopicsResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kListTopics, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  for (const auto& [name, topic] : shared_.broker.metadata()->topics) {
    auto* entry = response->add_topics();
    entry->set_name(name);
    entry->set_topic_id(topic->id.ToString());
    entry->set_partitions(static_cast<int32_t>(topic->partitions.size()));
    entry->set_replication_factor(topic->replication_factor);
  }
  call->Answer();
  return call;
}

grpc::ServerUnaryReactor* AdminService::DescribeTopics(grpc::CallbackServerContext* context,
                                                       const v1::DescribeTopicsRequest* request,
                                                       v1::DescribeTopicsResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kDescribeTopics, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  const auto describe =
      [this, request](const ClusterMetadata& metadata) -> Result<v1::DescribeTopicsResponse> {
    v1::DescribeTopicsResponse described;
    for (const std::string& name : request->names()) {
      const auto topic = metadata.FindTopic(name);
      if (topic == nullptr) return NoTopic(name);
      ToProto(*topic, shared_.broker, described.add_topics());
    }
    if (request->names().empty()) {
      for (const auto& [name, topic] : metadata.topics)
        ToProto(*topic, shared_.broker, described.add_topics());
    }
    AddNodes(shared_.broker, metadata, described.mutable_nodes());
    described.set_controller_node_id(ControllerOf(shared_.broker));
    return described;
  };
  shared_.forwarding.Resolve<v1::DescribeTopicsResponse>(
      call->scope(), describe, [call, response](Result<v1::DescribeTopicsResponse> described) {
        if (!described.ok()) return call->Fail(described.error());
        *response = *std::move(described);
        call->Answer();
      });
  return call;
}

grpc::ServerUnaryReactor* AdminService::AlterTopicConfigs(
    grpc::CallbackServerContext* context, const v1::AlterTopicConfigsRequest* request,
    v1::AlterTopicConfigsResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kAlterTopicConfigs, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  auto changes = ConfigChangesFrom(*request);
  if (!changes.ok()) {
    call->Fail(changes.error());
    return call;
  }
  shared_.broker.AlterTopicConfigs(request->topic(), std::move(*changes), AnswerTo(call));
  return call;
}

grpc::ServerUnaryReactor* AdminService::CreatePartitions(grpc::CallbackServerContext* context,
                                                         const v1::CreatePartitionsRequest* request,
                                                         v1::CreatePartitionsResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kCreatePartitions, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (!Checked(call, CheckTopicName(request->topic()))) return call;
  if (request->total() < 1 || request->total() > kMaxPartitionsOfTopic) {
    call->Fail({ErrorCode::kInvalidArgument,
                "total is " + std::to_string(request->total()) +
                    ": it is the number of partitions afterwards, from 1 to " +
                    std::to_string(kMaxPartitionsOfTopic) + "."});
    return call;
  }
  shared_.broker.CreatePartitions(
      {.topic = request->topic(), .total = request->total(), .assignment = {}}, AnswerTo(call));
  return call;
}

grpc::ServerUnaryReactor* AdminService::DescribeCluster(grpc::CallbackServerContext* context,
                                                        const v1::DescribeClusterRequest* request,
                                                        v1::DescribeClusterResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kDescribeCluster, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  const ClusterMetadataPtr metadata = shared_.broker.metadata();
  response->set_cluster_id(metadata->cluster_id.ToString());
  response->set_node_id(shared_.broker.self().value());
  response->set_controller_node_id(ControllerOf(shared_.broker));
  AddNodes(shared_.broker, *metadata, response->mutable_nodes());
  const UpgradeView upgrade = shared_.broker.Upgrade();
  response->set_feature_level(upgrade.feature_level);
  response->set_next_feature_level(upgrade.next);
  response->set_upgrade_hindrance(upgrade.hindrance);
  call->Answer();
  return call;
}

grpc::ServerUnaryReactor* AdminService::TransferLeadership(
    grpc::CallbackServerContext* context, const v1::TransferLeadershipRequest* request,
    v1::TransferLeadershipResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kTransferLeadership, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (!Checked(call, CheckWhere(request->topic(), request->partition()))) return call;
  if (!Checked(call, CheckNodeId("to_node_id", request->to_node_id()))) return call;
  const TopicPartition where{request->topic(), request->partition()};
  shared_.forwarding.TransferLeadership(where, NodeId(request->to_node_id()), call->scope(),
                                        AnswerTo(call, where));
  return call;
}

grpc::ServerUnaryReactor* AdminService::MovePartition(grpc::CallbackServerContext* context,
                                                      const v1::MovePartitionRequest* request,
                                                      v1::MovePartitionResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kMovePartition, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (!Checked(call, CheckWhere(request->topic(), request->partition()))) return call;
  auto replicas = ReplicasFrom("replicas", request->replicas());
  if (!replicas.ok()) {
    call->Fail(replicas.error());
    return call;
  }
  const TopicPartition where{request->topic(), request->partition()};
  shared_.broker.MovePartition(where, std::move(*replicas), AnswerTo(call, where));
  return call;
}

grpc::ServerUnaryReactor* AdminService::DeleteRecords(grpc::CallbackServerContext* context,
                                                      const v1::DeleteRecordsRequest* request,
                                                      v1::DeleteRecordsResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kDeleteRecords, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (!Checked(call, CheckWhere(request->topic(), request->partition()))) return call;
  const TopicPartition where{request->topic(), request->partition()};
  auto deleted = [call, response, where](Result<int64_t> log_start_offset) {
    if (!log_start_offset.ok()) return call->Fail(log_start_offset.error(), where);
    response->set_log_start_offset(*log_start_offset);
    call->Answer();
  };
  if (request->before_offset() >= 0) {
    shared_.forwarding.DeleteRecords(where, request->before_offset(), call->scope(), deleted);
  } else if (request->before_offset() == -1) {
    shared_.forwarding.ListOffset(
        where, kLatestOffset, v1::ISOLATION_READ_UNCOMMITTED, call->scope(),
        [this, call, where, deleted](Result<ListedOffset> latest) {
          if (!latest.ok()) return call->Fail(latest.error(), where);
          shared_.forwarding.DeleteRecords(where, latest->offset, call->scope(), deleted);
        });
  } else {
    call->Fail({ErrorCode::kInvalidArgument, "before_offset is " +
                                                 std::to_string(request->before_offset()) +
                                                 ": it must be 0 or more, or -1 for everything."});
  }
  return call;
}

grpc::ServerUnaryReactor* AdminService::AddNode(grpc::CallbackServerContext* context,
                                                const v1::AddNodeRequest* request,
                                                v1::AddNodeResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kAddNode, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (Checked(call, CheckNodeId("node_id", request->node_id()))) {
    shared_.broker.AddNode(NodeId(request->node_id()), AnswerTo(call));
  }
  return call;
}

grpc::ServerUnaryReactor* AdminService::RemoveNode(grpc::CallbackServerContext* context,
                                                   const v1::RemoveNodeRequest* request,
                                                   v1::RemoveNodeResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kRemoveNode, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  if (Checked(call, CheckNodeId("node_id", request->node_id()))) {
    shared_.broker.RemoveNode(NodeId(request->node_id()), AnswerTo(call));
  }
  return call;
}

grpc::ServerUnaryReactor* AdminService::FinalizeUpgrade(grpc::CallbackServerContext* context,
                                                        const v1::FinalizeUpgradeRequest* request,
                                                        v1::FinalizeUpgradeResponse* response) {
  auto* call = new UnaryCall(shared_, Method::kFinalizeUpgrade, *context, kDefaultCallUs);
  if (!call->Admit(*context, *request, response)) return call;
  shared_.broker.FinalizeUpgrade([call, response](Result<uint32_t> level) {
    if (!level.ok()) return call->Fail(level.error());
    response->set_feature_level(*level);
    call->Answer();
  });
  return call;
}

}  // namespace jangada::server::grpc_api
