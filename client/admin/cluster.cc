// The calls of Client about the cluster and its nodes (admin.proto).
#include <algorithm>

#include "client/routing/ask.h"
#include "client/wire/conversions.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

Result<std::string> AddressOfNode(Client& client, int32_t id, int64_t timeout_ms) {
  TRY_ASSIGN(const ClusterView cluster, client.DescribeCluster(timeout_ms));
  const auto node = std::ranges::find(cluster.nodes, id, &NodeView::id);
  if (node == cluster.nodes.end()) {
    return Error{ErrorCode::kNotFound, "the cluster has no node " + std::to_string(id) +
                                           "; `jangada cluster nodes` lists them"};
  }
  if (node->grpc_address.empty()) {
    return Error{ErrorCode::kUnavailable,
                 "node " + std::to_string(id) + " was added but has not started yet"};
  }
  return node->grpc_address;
}

/// Tries the node with this id once. 0: asks any node.
template <class Response>
Reply<Response> AskNode(Client& client, int32_t id, int64_t timeout_ms, const Message& request) {
  Core& core = client.core();
  if (id == 0) return Ask<Response>(core, CallKind::kQuick, timeout_ms, request);
  const TimeLeft left(core, timeout_ms);
  const Result<std::string> address = AddressOfNode(client, id, timeout_ms);
  if (!address.ok()) return Failure{.error = address.error()};
  return core.channels.Call<Response>({*address, left.ms()}, request);
}

}  // namespace

Result<ClusterView> Client::DescribeCluster(int64_t timeout_ms) {
  TRY_ASSIGN(const auto response,
             Ask<v1::DescribeClusterResponse>(*core_, CallKind::kQuick, timeout_ms,
                                              v1::DescribeClusterRequest()));
  return ToView(response);
}

Status Client::AddNode(int32_t id, int64_t timeout_ms) {
  v1::AddNodeRequest request;
  request.set_node_id(id);
  const auto reply = Ask<v1::AddNodeResponse>(*core_, CallKind::kChange, timeout_ms, request);
  return FollowsLostAnswer(reply, ErrorCode::kAlreadyExists) ? Status() : reply.status();
}

Status Client::RemoveNode(int32_t id, int64_t timeout_ms) {
  v1::RemoveNodeRequest request;
  request.set_node_id(id);
  const auto reply = Ask<v1::RemoveNodeResponse>(*core_, CallKind::kChange, timeout_ms, request);
  return FollowsLostAnswer(reply, ErrorCode::kNotFound) ? Status() : reply.status();
}

Result<uint32_t> Client::FinalizeUpgrade(int64_t timeout_ms) {
  const auto reply = Ask<v1::FinalizeUpgradeResponse>(*core_, CallKind::kChange, timeout_ms,
                                                      v1::FinalizeUpgradeRequest());
  if (!reply.ok()) return reply.error();
  return reply.value().feature_level();
}

Result<LogLevelView> Client::GetLogLevel(int32_t node, int64_t timeout_ms) {
  TRY_ASSIGN(const auto response,
             AskNode<v1::GetLogLevelResponse>(*this, node, timeout_ms, v1::GetLogLevelRequest()));
  return LogLevelView{response.node_id(), response.level()};
}

Result<LogLevelView> Client::SetLogLevel(int32_t node, std::string level, int64_t timeout_ms) {
  v1::SetLogLevelRequest request;
  request.set_level(level);
  TRY_ASSIGN(const auto response,
             AskNode<v1::SetLogLevelResponse>(*this, node, timeout_ms, request));
  return LogLevelView{response.node_id(), response.previous_level()};
}

Result<ConfigView> Client::DescribeConfig(int32_t node, int64_t timeout_ms) {
  TRY_ASSIGN(const auto response, AskNode<v1::DescribeConfigResponse>(*this, node, timeout_ms,
                                                                      v1::DescribeConfigRequest()));
  return ToView(response);
}

}  // namespace jangada::client
