// Intake: what happens to a call before its service sees it. gRPC hands over the request as bytes.
// The gate finds out who calls and checks the rights that no field decides; the call gets its share
// of the node's bounds; and only then the request is parsed. A refusal stays in the call's context:
// the service gets an empty request, and learns of it from the gate. On gRPC's threads.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/grpc/call/service_context.h"
#include "server/grpc/intake/call_context.h"

namespace jangada::server::grpc_api {

/// For a stream of requests, which parses each by itself.
void BeginCall(ServiceContext& shared, grpc::CallbackServerContext& context,
               const google::protobuf::Descriptor* request);
/// `request` is empty afterwards if the call is refused.
void BeginCall(ServiceContext& shared, grpc::CallbackServerContext& context,
               const grpc::ByteBuffer& wire, google::protobuf::Message* request);

/// Serves a call that gRPC has not parsed with `method` of `service`.
template <class Service, class Base, class Request, class Response>
grpc::ServerUnaryReactor* ServeUnary(ServiceContext& shared, grpc::CallbackServerContext* context,
                                     const grpc::ByteBuffer& wire, grpc::ByteBuffer* wire_response,
                                     Service& service,
                                     grpc::ServerUnaryReactor* (Base::*method)(
                                         grpc::CallbackServerContext*, const Request*, Response*)) {
  CallContext& call = CallContext::Of(*context);
  call.request = std::make_unique<Request>();
  call.response = std::make_unique<Response>();
  call.wire_response = wire_response;
  BeginCall(shared, *context, wire, call.request.get());
  return (static_cast<Base&>(service).*method)(context, static_cast<Request*>(call.request.get()),
                                               static_cast<Response*>(call.response.get()));
}

}  // namespace jangada::server::grpc_api
