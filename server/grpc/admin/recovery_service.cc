#include "server/grpc/admin/recovery_service.h"

#include <string>
#include <utility>
#include <vector>

#include "server/grpc/call/arguments.h"
#include "server/grpc/call/plain_call.h"

namespace jangada::server::grpc_api {
namespace {

template <class To>
void AddAll(const std::vector<NodeId>& nodes, To* to) {
  for (const NodeId node : nodes) to->Add(node.value());
}

void ToProto(const ClusterMetadata& metadata, v1::SurveyResponse* out) {
  for (const auto& [id, node] : metadata.nodes) {
    auto* to = out->add_nodes();
    to->set_node_id(id.value());
    to->set_disk_id(node.disk_id.ToString());
    if (node.grpc.port != 0) to->set_grpc_address(node.grpc.ToString());
    to->set_removing(node.removing);
  }
  for (const auto& [name, topic] : metadata.topics) {
    for (const PartitionInfo& partition : topic->partitions) {
      auto* to = out->add_partitions();
      to->set_topic(name);
      to->set_partition(partition.partition);
      to->set_group_id(partition.group.value());
      to->set_revision(partition.revision);
      AddAll(partition.replicas, to->mutable_replicas());
    }
  }
}

void ToProto(const SurveyedReplica& replica, v1::SurveyedReplica* out) {
  out->set_group_id(replica.group.value());
  out->mutable_last()->set_index(replica.last.index);
  out->mutable_last()->set_term(replica.last.term);
  out->set_term(replica.term);
  out->set_leads(replica.leads);
  out->set_damaged(replica.damaged);
  out->set_log_start_offset(replica.log_start_offset);
  out->set_high_watermark(replica.high_watermark);
  out->set_end_offset(replica.end_offset);
  AddAll(replica.voters, out->mutable_members()->mutable_voters());
  AddAll(replica.outgoing, out->mutable_members()->mutable_outgoing());
  AddAll(replica.learners, out->mutable_members()->mutable_learners());
  out->set_damaged_entries(replica.damaged_entries);
  for (const LostRange& range : replica.lost) {
    v1::LostRange* to = out->add_lost();
    to->set_base_offset(range.base_offset);
    to->set_end_offset(range.end_offset);
    to->set_only_batches(range.only_batches);
  }
}

void ToProto(const NodeSurvey& survey, v1::SurveyResponse* out) {
  out->set_node_id(survey.node.value());
  out->set_disk_id(survey.disk_id.ToString());
  out->set_cluster_id(survey.cluster_id.ToString());
  AddAll(survey.heard, out->mutable_heard());
  ToProto(*survey.metadata, out);
  for (const SurveyedReplica& replica : survey.replicas) ToProto(replica, out->add_replicas());
  for (const auto& [where, offset] : survey.committed) {
    auto* to = out->add_committed();
    to->set_topic(where.first);
    to->set_partition(where.second);
    to->set_offset(offset);
  }
}

}  // namespace

grpc::ServerUnaryReactor* RecoveryService::Survey(grpc::CallbackServerContext* context,
                                                  const v1::SurveyRequest* request,
                                                  v1::SurveyResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    recovery_.Survey([response, answer = std::move(answer)](Result<NodeSurvey> survey) mutable {
      if (!survey.ok()) return answer(survey.error());
      ToProto(*survey, response);
      answer({});
    });
  });
}

grpc::ServerUnaryReactor* RecoveryService::ContinueAlone(grpc::CallbackServerContext* context,
                                                         const v1::ContinueAloneRequest* request,
                                                         v1::ContinueAloneResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    server::ContinueAlone order{.group = GroupId(request->group_id()),
                                .last = {request->last().index(), request->last().term()},
                                .term = request->term(),
                                .begin_at = std::nullopt};
    if (request->has_begin_at()) order.begin_at = request->begin_at();
    const bool of_controller = order.group == GroupId();
    if (order.begin_at && (*order.begin_at < 0 || of_controller)) {
      return answer(
          Error{ErrorCode::kInvalidArgument,
                "begin_at must be an offset of a partition: 0 or more; the controller has none."});
    }
    recovery_.ContinueAlone(order, std::move(answer));
  });
}

grpc::ServerUnaryReactor* RecoveryService::AbortTransactions(
    grpc::CallbackServerContext* context, const v1::AbortTransactionsRequest* request,
    v1::AbortTransactionsResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    std::vector<GroupId> participants;
    for (const uint64_t group : request->participant_group_ids()) participants.emplace_back(group);
    recovery_.AbortTransactions(
        GroupId(request->coordinator_group_id()), std::move(participants),
        [response, answer = std::move(answer)](const Result<size_t>& aborted) mutable {
          if (!aborted.ok()) return answer(aborted.error());
          response->set_aborted(*aborted);
          answer({});
        });
  });
}

grpc::ServerUnaryReactor* RecoveryService::CheckReplica(grpc::CallbackServerContext* context,
                                                        const v1::CheckReplicaRequest* request,
                                                        v1::CheckReplicaResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    recovery_.CheckReplica(
        GroupId(request->group_id()), request->first_index(), request->last_index(),
        [response, answer = std::move(answer)](const Result<uint64_t>& next) mutable {
          if (!next.ok()) return answer(next.error());
          response->set_next_index(*next);
          answer({});
        });
  });
}

grpc::ServerUnaryReactor* RecoveryService::GiveUpLost(grpc::CallbackServerContext* context,
                                                      const v1::GiveUpLostRequest* request,
                                                      v1::GiveUpLostResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    if (request->base_offset() < 0 || request->end_offset() <= request->base_offset()) {
      return answer(Error{ErrorCode::kInvalidArgument,
                          "base_offset must be 0 or more, and end_offset greater than it."});
    }
    recovery_.GiveUpLost(GroupId(request->group_id()),
                         {request->base_offset(), request->end_offset()}, std::move(answer));
  });
}

grpc::ServerUnaryReactor* RecoveryService::PlaceReplicas(grpc::CallbackServerContext* context,
                                                         const v1::PlaceReplicasRequest* request,
                                                         v1::PlaceReplicasResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    Result<std::vector<NodeId>> replicas = ReplicasFrom("replicas", request->replicas());
    if (!replicas.ok()) return answer(replicas.error());
    recovery_.PlaceReplicas(GroupId(request->group_id()), request->revision(), *std::move(replicas),
                            std::move(answer));
  });
}

}  // namespace jangada::server::grpc_api
