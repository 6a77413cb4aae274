// CallContext: gRPC's context of one call, with what the call holds until it has ended: the gate's
// decision, its parsed request, its response, and its shares of the node's bounds. Every context of
// the clients' server is one. It belongs to the call.
#pragma once

#include <google/protobuf/message.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>

#include "server/grpc/access/gate.h"
#include "server/grpc/intake/address_shares.h"
#include "server/grpc/intake/wire_message.h"

namespace jangada::server::grpc_api {

struct CallContext final : grpc::CallbackServerContext {
  static const CallContext& Of(const grpc::CallbackServerContext& context) {
    return static_cast<const CallContext&>(context);
  }
  static CallContext& Of(grpc::CallbackServerContext& context) {
    return static_cast<CallContext&>(context);
  }

  /// Writes the response of a unary call that ends well. Returns `status`, for Finish.
  grpc::Status Seal(grpc::Status status) const {
    if (status.ok()) *wire_response = ToWire(*response);
    return status;
  }

  std::optional<Admission> admission;
  AddressShares::Share call_share;
  AddressShares::Share request_share;
  std::unique_ptr<google::protobuf::Message> request;
  std::unique_ptr<google::protobuf::Message> response;
  grpc::ByteBuffer* wire_response = nullptr;
};

class CallContextAllocator final : public grpc::ContextAllocator {
 public:
  grpc::CallbackServerContext* NewCallbackServerContext() override { return new CallContext(); }
  grpc::GenericCallbackServerContext* NewGenericCallbackServerContext() override {
    return new grpc::GenericCallbackServerContext();
  }
  void Release(grpc::CallbackServerContext* context) override { delete context; }
  void Release(grpc::GenericCallbackServerContext* context) override { delete context; }
};

}  // namespace jangada::server::grpc_api
