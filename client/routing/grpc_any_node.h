// CallAnyNode: one blocking call of a service that the client library does not wrap, at the first
// node that takes it. Included only by the .cc files that speak gRPC. One thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "client/core.h"
#include "client/rpc/channels.h"
#include "jangada/client.h"

namespace jangada::client {

/// A read is repeated freely; a change only while it was certainly not made.
enum class CallKind { kRead, kChange };

/// Tries the client's bootstrap nodes in turn until the timeout.
/// kUnsupportedVersion: a node runs an older program.
template <class Stub, class Request, class Response>
Result<Response> CallAnyNode(Client& client, int64_t timeout_ms, CallKind kind,
                             grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                          Response*),
                             const Request& request) {
  using namespace std::chrono;
  const ClientOptions& options = client.core().options;
  const std::vector<std::string>& nodes = options.bootstrap;
  const auto left_ms = [timeout_ms, began = steady_clock::now()]() -> int64_t {
    return timeout_ms - duration_cast<milliseconds>(steady_clock::now() - began).count();
  };
  const int64_t try_ms = kind == CallKind::kRead ? options.try_timeout_ms : timeout_ms;
  Channels& channels = *client.core().channels;
  std::optional<Error> said;  // by a node: it explains more than that another cannot be reached
  for (size_t turn = 0;; ++turn) {
    const std::string& node = nodes[turn % nodes.size()];
    Reply<Response> reply = channels.Call(node, method, request, std::min(left_ms(), try_ms));
    if (reply.ok()) return std::move(reply.value());
    const Failure& failure = reply.failure();
    if (!failure.retriable) return failure.error;
    if (failure.fate_unknown && kind == CallKind::kChange) {
      if (!failure.disconnected) return failure.error;
      return Error{ErrorCode::kTimeout,
                   "node " + node + " did not answer; check whether the change was made"};
    }
    if (!failure.disconnected) said = failure.error;
    const int64_t pause_ms = options.max_retry_backoff_ms;
    if (left_ms() <= 2 * pause_ms) return said.value_or(failure.error);
    if ((turn + 1) % nodes.size() == 0) {
      const std::shared_ptr<grpc::Channel> channel = channels.To(node);
      channel->WaitForStateChange(
          channel->GetState(/*try_to_connect=*/true),
          gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(pause_ms, GPR_TIMESPAN)));
    }
  }
}

}  // namespace jangada::client
