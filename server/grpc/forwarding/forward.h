// Forward: passes one unary call on to another node, marked so that it goes no further, and called
// off when the client goes. The answer comes on a thread of gRPC.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "server/broker/limits.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/timer.h"
#include "server/grpc/forwarding/peers.h"

namespace jangada::server::grpc_api {

using LogAsync = v1::Log::StubInterface::async_interface;
using AdminAsync = v1::Admin::StubInterface::async_interface;
using GroupAsync = v1::ConsumerGroup::StubInterface::async_interface;
using TransactionAsync = v1::Transactions::StubInterface::async_interface;

template <class Async, class Request, class Response>
using UnaryMethod = void (Async::*)(grpc::ClientContext*, const Request*, Response*,
                                    std::function<void(grpc::Status)>);

/// The scope of one attempt of an idempotent call, which is retried if the node stays silent.
inline CallScope OneAttempt(const CallScope& scope, int64_t wait_us = 0) {
  return scope.WithDeadline(AfterNow(wait_us + kForwardTryUs));
}

namespace internal {

template <class Request, class Response>
struct ForwardedCall {
  std::shared_ptr<Peer> peer;  // its stubs must outlive the call
  grpc::ClientContext context;
  Request request;
  Response response;
  Callback<Result<Response>> done;
  std::shared_ptr<CancellationToken> cancellation;
  uint64_t cancel_id = 0;
};

}  // namespace internal

/// `stub` is one of `peer`'s.
template <class Async, class Request, class Response>
void Forward(std::shared_ptr<Peer> peer, std::type_identity_t<Async>* stub,
             UnaryMethod<Async, Request, Response> method, Request request, const CallScope& scope,
             std::type_identity_t<Callback<Result<Response>>> done) {
  // A call that is begun and then runs out of time has an unknown fate, so these are not begun.
  if (scope.MicrosLeft() <= 0 || peer->IsUnreachable()) {
    return RunAfter(0, [done = std::move(done)]() mutable { done(LeaderNotReached()); });
  }
  using Call = internal::ForwardedCall<Request, Response>;
  auto call = std::make_shared<Call>();
  call->peer = std::move(peer);
  call->request = std::move(request);
  call->done = std::move(done);
  call->context.set_deadline(ToGrpc(scope.deadline));
  scope.MarkForwarded(&call->context);
  call->cancellation = scope.cancellation;
  call->cancel_id = scope.cancellation->OnCancel([call] { call->context.TryCancel(); });
  (stub->*method)(&call->context, &call->request, &call->response, [call](grpc::Status status) {
    call->cancellation->Forget(call->cancel_id);
    auto finished = std::move(call->done);
    if (status.ok()) return finished(std::move(call->response));
    finished(ErrorFrom(status));
  });
}

}  // namespace jangada::server::grpc_api
