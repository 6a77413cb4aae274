// Intake: what happens to a call before its handler runs. The gate identifies the caller and checks
// the rights that no field decides; the call takes its shares of the node's bounds; only then its
// request is expanded and parsed, and the other rights are checked. One intake belongs to one call,
// and holds that call's shares. On gRPC's threads, and for a costly request on the workers.
#pragma once

#include <google/protobuf/message.h>
#include <grpcpp/grpcpp.h>

#include "server/grpc/access/gate.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/intake/address_shares.h"

namespace jangada::server::grpc_api {

class Intake {
 public:
  using Message = google::protobuf::Message;

  /// Both live until the call ends.
  Intake(ServiceContext& shared, const grpc::CallbackServerContext& context)
      : shared_(shared), context_(context) {}

  /// For a call with one request. Empties `wire`, and fills `request` if the call is admitted.
  /// `done` may destroy the intake. It runs at once, or later if the request is costly or its token
  /// new.
  void AdmitRequest(grpc::ByteBuffer& wire, Message* request, Callback<Admission> done);
  /// For a stream of requests like `empty`, which lives for ever. The stream parses and authorizes
  /// each itself. `done` runs at once, or later on a thread of gRPC; the call must not end before.
  void AdmitStream(const Message& empty, Callback<Admission> done);

  /// Ends a call whose one request has not arrived: the client sent none or went away, or gRPC
  /// refused its size. The gate does not see such a call, because its peer may be unknown by then.
  grpc::Status NoRequest() const;

  /// Returns the shares, for an owner that may outlive its call.
  void Release() {
    call_share_ = {};
    request_share_ = {};
  }

 private:
  /// Calls `next` with the caller's admission, which holds its share of calls.
  template <class Next>
  void AdmitCaller(const RpcRule& rule, Next next);
  Admission WithCallShare(Admission admission);
  void TakeRequest(Admission admission, grpc::ByteBuffer& wire, Message* request,
                   Callback<Admission> done);
  /// For the request as it has arrived, which may wait for the workers.
  Status TakeRoom(const Admission& admission, size_t wire_bytes);
  grpc::Status Parse(const Admission& admission, grpc::ByteBuffer& wire, Message* request);

  ServiceContext& shared_;
  const grpc::CallbackServerContext& context_;
  AddressShares::Share call_share_;
  AddressShares::Share request_share_;
};

}  // namespace jangada::server::grpc_api
