// UnaryCalls: starts unary calls of gRPC, and posts each answer to the client's loop as plain C++.
// Included only by the .cc files behind Wire and TransactionWire. On the loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/rpc/channels.h"

namespace jangada::client {

/// What a call needs until gRPC is done with it.
template <class Request, class Response, class T>
struct Call {
  grpc::ClientContext context;
  Request request;
  Response response;
  std::string node;
  int64_t timeout_ms = 0;
  Done<T> done;
};

template <class Response>
Nothing ToNothing(const Response&) {
  return {};
}

class UnaryCalls {
 protected:
  UnaryCalls(Executor& events, Channels& channels) : events_(events), channels_(channels) {}
  ~UnaryCalls() { calls_.CancelAndWait(); }

  template <class Request, class Response, class T>
  std::shared_ptr<Call<Request, Response, T>> NewCall(const std::string& node, int64_t timeout_ms,
                                                      Done<T> done) {
    auto call = std::make_shared<Call<Request, Response, T>>();
    SetDeadline(&call->context, timeout_ms);
    call->node = node;
    call->timeout_ms = timeout_ms;
    call->done = std::move(done);
    return call;
  }

  /// Starts `call`; its answer goes through `convert` on gRPC's thread and is posted.
  template <class Service, class Request, class Response, class T, class Convert>
  void Start(const std::shared_ptr<Call<Request, Response, T>>& call,
             void (Service::Stub::async_interface::*method)(grpc::ClientContext*, const Request*,
                                                            Response*,
                                                            std::function<void(grpc::Status)>),
             Convert convert) {
    const auto start = [this, call, method, convert](const Reply<Nothing>& authenticated) {
      if (!authenticated.ok()) return Post<T>(std::move(call->done), authenticated.failure());
      calls_.Add(&call->context, call);
      const auto stub = Service::NewStub(channels_.To(call->node));
      (stub->async()->*method)(&call->context, &call->request, &call->response,
                               [this, call = call.get(), convert](const grpc::Status& status) {
                                 Finish(call, status,
                                        status.ok() ? T(convert(call->response)) : T());
                               });
    };
    channels_.Authenticate(call->node, &call->context, call->timeout_ms, start);
  }

  template <class T>
  void Post(Done<T> done, Reply<T> reply) {
    events_.Post(
        [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
  }

  /// On gRPC's thread, once.
  template <class Request, class Response, class T>
  void Finish(Call<Request, Response, T>* call, const grpc::Status& status, T value) {
    const std::optional<Failure> failure = channels_.Outcome(call->node, status);
    Post(std::move(call->done), failure ? Reply<T>(*failure) : Reply<T>(std::move(value)));
    calls_.Remove(&call->context);  // after this the Wire may go
  }

  Executor& events_;
  Channels& channels_;
  CallsUnderWay calls_;
};

}  // namespace jangada::client
