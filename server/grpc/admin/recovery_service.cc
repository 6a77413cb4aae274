// The service Recovery: what `jangada recover` asks of this node when the disks of others are lost
// for good. Its calls are never forwarded.
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/recovery.grpc.pb.h"
#include "server/backup/backup_admin.h"
#include "server/broker/recovery.h"
#include "server/cluster/backup_state.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/services.h"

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
      to->set_topic_id(topic->id.ToString());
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
  out->set_is_unready(replica.is_unready);
  out->set_awaits_cleaning(replica.awaits_cleaning);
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
    to->set_first_index(range.first_index);
    to->set_last_index(range.last_index);
    to->set_stops_replica(range.stops_replica);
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

/// A node that has missed the beginning of the backup still knows its id: that of the cluster.
std::string OwnBackupId(const NodeSurvey& survey, const BackupAdmin* admin) {
  if (admin == nullptr || admin->Report().url().empty()) return "";
  const BackupState* backup = survey.metadata->backup.get();
  if (backup == nullptr) return survey.cluster_id.ToString();
  return backup->is_read_only ? "" : backup->id.ToString();
}

void ServeSurvey(UnaryCall* call, const v1::SurveyRequest*, v1::SurveyResponse* response) {
  call->options().recovery->Survey([call, response](Result<NodeSurvey> survey) {
    if (!survey.ok()) return call->Fail(survey.error());
    ToProto(*survey, response);
    response->set_backup_id(OwnBackupId(*survey, call->options().backup_admin));
    call->Answer();
  });
}

void ServeContinueAlone(UnaryCall* call, const v1::ContinueAloneRequest* request,
                        v1::ContinueAloneResponse*) {
  server::ContinueAlone order{.group = GroupId(request->group_id()),
                              .last = {request->last().index(), request->last().term()},
                              .term = request->term(),
                              .begin_at = std::nullopt};
  if (request->has_begin_at()) order.begin_at = request->begin_at();
  const bool of_controller = order.group == GroupId();
  if (order.begin_at && (*order.begin_at < 0 || of_controller)) {
    return call->Fail(
        {ErrorCode::kInvalidArgument,
         "begin_at must be an offset of a partition: 0 or more; the controller has none."});
  }
  call->options().recovery->ContinueAlone(order, AnswerTo(call));
}

void ServeAbortTransactions(UnaryCall* call, const v1::AbortTransactionsRequest* request,
                            v1::AbortTransactionsResponse* response) {
  std::vector<GroupId> participants;
  for (const uint64_t group : request->participant_group_ids()) participants.emplace_back(group);
  call->options().recovery->AbortTransactions(GroupId(request->coordinator_group_id()),
                                              std::move(participants),
                                              [call, response](const Result<size_t>& aborted) {
                                                if (!aborted.ok())
                                                  return call->Fail(aborted.error());
                                                response->set_aborted(*aborted);
                                                call->Answer();
                                              });
}

void ServeCheckReplica(UnaryCall* call, const v1::CheckReplicaRequest* request,
                       v1::CheckReplicaResponse* response) {
  call->options().recovery->CheckReplica(GroupId(request->group_id()), request->first_index(),
                                         request->last_index(),
                                         [call, response](const Result<uint64_t>& next) {
                                           if (!next.ok()) return call->Fail(next.error());
                                           response->set_next_index(*next);
                                           call->Answer();
                                         });
}

void ServeGiveUpLost(UnaryCall* call, const v1::GiveUpLostRequest* request,
                     v1::GiveUpLostResponse*) {
  if (request->base_offset() < 0 || request->end_offset() < request->base_offset() ||
      request->last_index() < request->first_index()) {
    return call->Fail({ErrorCode::kInvalidArgument,
                       "base_offset must be 0 or more, end_offset no less than it, and last_index "
                       "no less than first_index."});
  }
  call->options().recovery->GiveUpLost(GroupId(request->group_id()),
                                       {.base_offset = request->base_offset(),
                                        .end_offset = request->end_offset(),
                                        .first_index = request->first_index(),
                                        .last_index = request->last_index()},
                                       AnswerTo(call));
}

void ServePlaceReplicas(UnaryCall* call, const v1::PlaceReplicasRequest* request,
                        v1::PlaceReplicasResponse*) {
  Result<std::vector<NodeId>> replicas = ReplicasFrom("replicas", request->replicas());
  if (!replicas.ok()) return call->Fail(replicas.error());
  call->options().recovery->PlaceReplicas(GroupId(request->group_id()), request->revision(),
                                          *std::move(replicas), AnswerTo(call));
}

}  // namespace

void AddRecoveryService(Router& router) {
  router.AddService<v1::Recovery>();
  router.AddUnary(ServeSurvey);
  router.AddUnary(ServeContinueAlone);
  router.AddUnary(ServeAbortTransactions);
  router.AddUnary(ServeCheckReplica);
  router.AddUnary(ServeGiveUpLost);
  router.AddUnary(ServePlaceReplicas);
}

}  // namespace jangada::server::grpc_api
