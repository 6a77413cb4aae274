#include "client/admin/maintenance.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>

#include "client/core.h"
#include "jangada/v1/maintenance.pb.h"

namespace jangada::client {
namespace {

/// One attempt to connect may take a second, which a handshake with a busy node can exceed.
constexpr int64_t kConnectPatienceMs = 5'000;

/// Whether the call was not sent, and a node may run at the address all the same.
bool MayConnectLater(const Failure& failure) {
  return failure.disconnected && !failure.fate_unknown &&
         failure.error.code == ErrorCode::kUnavailable &&
         failure.error.message.find("refused") == std::string::npos;
}

template <class Response>
Result<Response> CallNode(Channels& channels, const NodeView& node, const Message& request,
                          int64_t timeout_ms) {
  const gpr_timespec deadline =
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                   gpr_time_from_millis(std::min(timeout_ms, kConnectPatienceMs), GPR_TIMESPAN));
  Reply<Response> reply = channels.Call<Response>({node.grpc_address, timeout_ms}, request);
  if (!reply.ok() && MayConnectLater(reply.failure()) &&
      channels.To(node.grpc_address)->WaitForConnected(deadline)) {
    reply = channels.Call<Response>({node.grpc_address, timeout_ms}, request);
  }
  if (reply.ok()) return std::move(reply.value());
  const Failure& failure = reply.failure();
  const std::string name = "node " + std::to_string(node.id);
  if (!failure.disconnected || failure.error.code == ErrorCode::kPermissionDenied) {
    return failure.error;
  }
  return Error{ErrorCode::kUnavailable, name + " does not answer at " + node.grpc_address +
                                            ": see `jangada cluster status`"};
}

}  // namespace

MaintenanceCalls::MaintenanceCalls(Client& client, int64_t timeout_ms)
    : timeout_ms_(timeout_ms), channels_(client.core().channels) {}

Status MaintenanceCalls::SetDrained(const NodeView& node, bool drained) {
  v1::SetDrainedRequest request;
  request.set_drained(drained);
  TRY(CallNode<v1::SetDrainedResponse>(channels_, node, request, timeout_ms_));
  return {};
}

Result<MaintenanceCalls::StopVerdict> MaintenanceCalls::CheckStop(const NodeView& node) {
  TRY_ASSIGN(const auto answer,
             CallNode<v1::CheckStopResponse>(channels_, node, v1::CheckStopRequest(), timeout_ms_));
  return StopVerdict{{answer.obstacles().begin(), answer.obstacles().end()}, answer.permanent()};
}

Result<MaintenanceCalls::Replicas> MaintenanceCalls::DescribeReplicas(const NodeView& node) {
  TRY_ASSIGN(const auto answer, CallNode<v1::DescribeReplicasResponse>(
                                    channels_, node, v1::DescribeReplicasRequest(), timeout_ms_));
  Replicas replicas{.bytes = {}, .removing = answer.removing()};
  for (const auto& replica : answer.replicas()) {
    replicas.bytes[{replica.topic(), replica.partition()}] = replica.log_bytes();
  }
  return replicas;
}

Status MaintenanceCalls::LimitCopyRate(const NodeView& node, const TopicPartition& where,
                                       int64_t bytes_per_second) {
  v1::LimitCopyRateRequest request;
  request.set_topic(where.topic);
  request.set_partition(where.partition);
  request.set_bytes_per_second(bytes_per_second);
  TRY(CallNode<v1::LimitCopyRateResponse>(channels_, node, request, timeout_ms_));
  return {};
}

Result<MaintenanceCalls::Erased> MaintenanceCalls::Erase(const NodeView& node, bool start) {
  v1::EraseRequest request;
  request.set_start(start);
  TRY_ASSIGN(const auto answer, CallNode<v1::EraseResponse>(channels_, node, request, timeout_ms_));
  return Erased{.running = answer.running(),
                .erased_before_ms = answer.erased_before_ms(),
                .error = answer.error(),
                .damaged_stores = {answer.damaged_stores().begin(), answer.damaged_stores().end()}};
}

Result<MaintenanceCalls::Scrubbed> MaintenanceCalls::Scrub(const NodeView& node, bool start) {
  v1::ScrubRequest request;
  request.set_start(start);
  TRY_ASSIGN(const auto answer, CallNode<v1::ScrubResponse>(channels_, node, request, timeout_ms_));
  return Scrubbed{.running = answer.running(),
                  .checked_bytes = answer.checked_bytes(),
                  .total_bytes = answer.total_bytes(),
                  .damaged_entries = answer.damaged_entries(),
                  .unchecked_replicas = answer.unchecked_replicas(),
                  .completed_at_ms = answer.completed_at_ms(),
                  .waiting_entries = answer.waiting_entries(),
                  .lost_entries = answer.lost_entries(),
                  .repaired_entries = answer.repaired_entries(),
                  .mended_files = answer.mended_files(),
                  .damaged_files = answer.damaged_files(),
                  .has_lost_store = answer.has_lost_store()};
}

Result<MaintenanceCalls::Unused> MaintenanceCalls::RemoveUnused(const NodeView& node,
                                                                const std::string& principal,
                                                                bool validate_only) {
  v1::RemoveUnusedRequest request;
  request.set_principal(principal);
  request.set_validate_only(validate_only);
  TRY_ASSIGN(const v1::RemoveUnusedResponse response,
             CallNode<v1::RemoveUnusedResponse>(channels_, node, request, timeout_ms_));
  return Unused{.groups = response.groups(),
                .transactional_ids = response.transactional_ids(),
                .groups_in_use = response.groups_in_use(),
                .transactional_ids_in_use = response.transactional_ids_in_use(),
                .has_more = response.has_more(),
                .coordinators = response.coordinators(),
                .all_coordinators = response.all_coordinators()};
}

}  // namespace jangada::client
