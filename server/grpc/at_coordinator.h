// AtCoordinator: answers a unary call where the group is coordinated: by `here` on this node, or by
// passing it on, one hop; again while that is safe and there is time (retry.h).
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "server/grpc/forward.h"
#include "server/grpc/group_errors.h"
#include "server/grpc/group_stream.h"
#include "server/grpc/retry.h"
#include "server/grpc/unary_call.h"

namespace jangada::server::grpc_api {

using GroupAsync = v1::ConsumerGroup::StubInterface::async_interface;

template <class Request, class Response>
struct GroupCall {
  using Method = void (GroupAsync::*)(grpc::ClientContext*, const Request*, Response*,
                                      std::function<void(grpc::Status)>);
  UnaryCall* call;
  const Request* request;  // of the call, as the next
  Response* response;
  Method method;
  bool repeatable = true;
};

/// `here(done)` fills the response from this node, and may be called again.
template <class Request, class Response>
void AtCoordinator(const GroupCall<Request, Response>& asked,
                   std::function<void(Callback<Result<bool>>)> here) {
  ServiceContext& shared = asked.call->shared();
  const CallScope scope = asked.call->scope();
  const auto once = [asked, scope, &shared, here = std::move(here)](Callback<Result<bool>> tried) {
    const std::string group = asked.request->group();
    auto found = [asked, scope, &shared, here, group,
                  tried = std::move(tried)](const FoundCoordinator& coordinator) mutable {
      if (coordinator.error != GroupError::kNone) return tried(ErrorOf(coordinator.error, group));
      const bool is_here = coordinator.node == shared.broker.self() || scope.local_only();
      auto peer = is_here ? nullptr : shared.forwarding.PeerOf(coordinator.node);
      if (peer == nullptr) return here(std::move(tried));
      auto* stub = peer->groups.async();
      Forward<GroupAsync, Request, Response>(
          std::move(peer), stub, asked.method, *asked.request, scope,
          asked.repeatable ? std::min(scope.deadline, AfterNow(kForwardTryUs)) : scope.deadline,
          [asked, tried = std::move(tried)](Result<Response> response) mutable {
            if (!response.ok()) return tried(response.error());
            *asked.response = std::move(*response);
            tried(true);
          });
    };
    shared.broker.groups().FindCoordinator(group, std::move(found));
  };
  WithRetry<bool>(scope, asked.repeatable, once, [asked, &shared](const Result<bool>& done) {
    if (done.ok()) return asked.call->Answer();
    asked.call->Fail(done.error(), OffsetsPartitionOf(asked.request->group(), shared.broker));
  });
}

}  // namespace jangada::server::grpc_api
