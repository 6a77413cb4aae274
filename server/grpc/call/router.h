// Router: finds the handler of a call by its path. All calls arrive through gRPC's generic service,
// as streams of bytes, so gRPC parses nothing for a caller that the gate has not seen. The type of
// a handler's request identifies its RPC, and Protobuf's descriptor gives the path. The router is
// filled before the server starts, and is constant afterwards.
#pragma once

#include <google/protobuf/message.h>
#include <grpcpp/generic/async_generic_service.h>

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/grpc/access/rpc_rules.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/call/unary_call.h"

namespace jangada::server::grpc_api {

class Router {
 public:
  /// Makes the reactor of one call. The reactor deletes itself.
  using Start = std::function<grpc::ServerGenericBidiReactor*(ServiceContext&,
                                                              const grpc::CallbackServerContext&)>;

  /// `shared` outlives the router, and the router outlives its calls.
  explicit Router(ServiceContext& shared) : shared_(shared) {}

  /// Has server reflection list the generated service `Api`.
  template <class Api>
  void AddService() {
    listed_.push_back(std::make_unique<typename Api::Service>());
  }

  // REQUIRES: the RPC has a row in rpc_rules.cc, and no handler yet.

  template <class Request, class Response>
  void AddUnary(void (*handler)(UnaryCall*, const Request*, Response*)) {
    AddTyped<Request, Response>(handler);
  }
  /// For a service with state of its own.
  template <class Service, class Request, class Response>
  void AddUnary(const std::shared_ptr<Service>& service,
                void (Service::*handler)(UnaryCall*, const Request*, Response*)) {
    AddTyped<Request, Response>(std::bind_front(handler, service));
  }
  /// `on_narrow`: if it is given, for calls on connections with narrow windows.
  template <class Request>
  void AddStream(Start start, Start on_narrow = nullptr) {
    if (on_narrow) narrow_by_path_[RuleOf(Request::descriptor()).Path()] = std::move(on_narrow);
    Add(RuleOf(Request::descriptor()), std::move(start));
  }

  /// The services for server reflection. They are never called.
  std::vector<std::unique_ptr<grpc::Service>> TakeListed() { return std::exchange(listed_, {}); }

  /// Starts a call. Null: no handler has its path.
  grpc::ServerGenericBidiReactor* Serve(const grpc::GenericCallbackServerContext& context,
                                        bool is_narrow) const;

 private:
  template <class Request, class Response, class Handler>
  void AddTyped(Handler handler) {
    using google::protobuf::Message;
    AddUntyped({&Request::default_instance(), &Response::default_instance(),
                [handler](UnaryCall* call, const Message* request, Message* response) {
                  handler(call, static_cast<const Request*>(request),
                          static_cast<Response*>(response));
                }});
  }
  void AddUntyped(UnaryHandler handler);
  void Add(const RpcRule& rule, Start start);

  ServiceContext& shared_;
  std::unordered_map<std::string, Start> by_path_;
  std::unordered_map<std::string, Start> narrow_by_path_;
  std::vector<std::unique_ptr<grpc::Service>> listed_;
};

}  // namespace jangada::server::grpc_api
