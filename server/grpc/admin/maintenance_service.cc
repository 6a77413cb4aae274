// The service Maintenance: drains, scrubs and erases this node, reports and limits what balancing
// copies, and removes what a user has left in its coordinators. Its calls are never forwarded.
#include <algorithm>
#include <string>

#include "jangada/v1/maintenance.grpc.pb.h"
#include "server/broker/maintenance.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

/// More than any network carries, and safe to calculate with.
constexpr int64_t kMaxCopyRate = int64_t{1} << 40;

Result<GroupId> GroupToLimit(const v1::LimitCopyRateRequest& request,
                             const ClusterMetadata& metadata) {
  TRY(CheckWhere(request.topic(), request.partition()));
  if (request.bytes_per_second() < 1) {
    return Error{ErrorCode::kInvalidArgument, "bytes_per_second must be 1 or more."};
  }
  const auto topic = metadata.FindTopic(request.topic());
  const auto number = static_cast<size_t>(request.partition());
  if (topic != nullptr && number < topic->partitions.size()) return topic->partitions[number].group;
  return Error{ErrorCode::kUnknownTopic, "There is no partition " + std::to_string(number) +
                                             " of a topic \"" + request.topic() + "\"."};
}

void ToProto(const EraseState& state, v1::EraseResponse* out) {
  out->set_running(state.running);
  out->set_erased_before_ms(state.erased_before_ms);
  out->set_error(state.error);
  for (const std::string& path : state.damaged_stores) out->add_damaged_stores(path);
}

void ToProto(const ScrubView& view, v1::ScrubResponse* out) {
  out->set_running(view.pass.running);
  out->set_checked_bytes(view.pass.checked_bytes);
  out->set_total_bytes(view.pass.total_bytes);
  out->set_damaged_entries(view.pass.damaged_entries);
  out->set_unchecked_replicas(view.pass.unchecked_groups);
  out->set_completed_at_ms(view.pass.completed_at_ms);
  out->set_waiting_entries(view.waiting_entries);
  out->set_lost_entries(view.lost_entries);
  out->set_repaired_entries(view.repaired_entries);
  out->set_mended_files(view.pass.mended_files);
  out->set_damaged_files(view.pass.damaged_files);
  out->set_has_lost_store(view.has_lost_store);
}

void ServeSetDrained(UnaryCall* call, const v1::SetDrainedRequest* request,
                     v1::SetDrainedResponse*) {
  call->options().maintenance->SetDrained(request->drained(), [call] { call->Answer(); });
}

void ServeCheckStop(UnaryCall* call, const v1::CheckStopRequest*, v1::CheckStopResponse* response) {
  call->options().maintenance->CheckStop([call, response](const Result<StopVerdict>& verdict) {
    if (!verdict.ok()) return call->Fail(verdict.error());
    for (const std::string& obstacle : verdict->obstacles) response->add_obstacles(obstacle);
    response->set_permanent(verdict->permanent);
    call->Answer();
  });
}

void ServeDescribeReplicas(UnaryCall* call, const v1::DescribeReplicasRequest*,
                           v1::DescribeReplicasResponse* response) {
  const LogDirView disk = call->broker().LogDir();
  for (const LogDirView::Replica& replica : disk.replicas) {
    auto* to = response->add_replicas();
    to->set_topic(replica.where.topic);
    to->set_partition(replica.where.partition);
    to->set_log_bytes(replica.bytes);
  }
  const ClusterMetadataPtr metadata = call->broker().metadata();
  const NodeInfo* self = metadata->FindNode(call->broker().self());
  response->set_removing(self != nullptr && self->removing);
  call->Answer();
}

void ServeLimitCopyRate(UnaryCall* call, const v1::LimitCopyRateRequest* request,
                        v1::LimitCopyRateResponse*) {
  const Result<GroupId> group = GroupToLimit(*request, *call->broker().metadata());
  if (!group.ok()) return call->Fail(group.error());
  call->options().maintenance->LimitCopyRate(
      *group, std::min(request->bytes_per_second(), kMaxCopyRate), [call] { call->Answer(); });
}

void ServeScrub(UnaryCall* call, const v1::ScrubRequest* request, v1::ScrubResponse* response) {
  call->options().maintenance->Scrub(request->start(), [call, response](const ScrubView& view) {
    ToProto(view, response);
    call->Answer();
  });
}

void ServeErase(UnaryCall* call, const v1::EraseRequest* request, v1::EraseResponse* response) {
  call->options().maintenance->Erase(request->start(), [call, response](const EraseState& state) {
    ToProto(state, response);
    call->Answer();
  });
}

void ServeRemoveUnused(UnaryCall* call, const v1::RemoveUnusedRequest* request,
                       v1::RemoveUnusedResponse* response) {
  if (!request->principal().starts_with("User:")) {
    return call->Fail({ErrorCode::kInvalidArgument, "principal must be like User:alice."});
  }
  int32_t all = 0;
  for (const char* name : {kGroupsTopic, kTransactionsTopic}) {
    const auto topic = call->broker().metadata()->FindTopic(name);
    if (topic == nullptr || topic->kind == TopicKind::kRecords) continue;
    all += static_cast<int32_t>(topic->partitions.size());
  }
  response->set_all_coordinators(all);
  call->options().maintenance->RemoveUnused(
      std::string(security::Caller{.principal = request->principal()}.owner()),
      request->validate_only(), [call, response](const Result<UnusedRemoved>& unused) {
        if (!unused.ok()) return call->Fail(unused.error());
        response->set_groups(unused->groups.removed);
        response->set_transactional_ids(unused->transactional_ids.removed);
        response->set_groups_in_use(unused->groups.in_use);
        response->set_transactional_ids_in_use(unused->transactional_ids.in_use);
        response->set_has_more(unused->groups.has_more || unused->transactional_ids.has_more);
        response->set_coordinators(unused->coordinators);
        call->Answer();
      });
}

}  // namespace

void AddMaintenanceService(Router& router) {
  router.AddService<v1::Maintenance>();
  router.AddUnary(ServeSetDrained);
  router.AddUnary(ServeCheckStop);
  router.AddUnary(ServeDescribeReplicas);
  router.AddUnary(ServeLimitCopyRate);
  router.AddUnary(ServeScrub);
  router.AddUnary(ServeErase);
  router.AddUnary(ServeRemoveUnused);
}

}  // namespace jangada::server::grpc_api
