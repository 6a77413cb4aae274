// A unary call of an operator that needs no metrics, forwarding or cancellation; for those that do,
// see unary_call.h. On gRPC's threads.
#pragma once

#include <grpcpp/grpcpp.h>

#include <type_traits>

#include "server/grpc/access/gate.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/intake/call_context.h"

namespace jangada::server::grpc_api {

/// If the gate admits the call, runs `serve(answer)` or `serve(admission, answer)` now. The call
/// ends when `answer` gets its Status, on any thread.
template <class Serve>
grpc::ServerUnaryReactor* ServePlain(grpc::CallbackServerContext* context, Gate& gate,
                                     const google::protobuf::Message& request,
                                     google::protobuf::Message* response, const Serve& serve) {
  grpc::ServerUnaryReactor* const call = context->DefaultReactor();
  const Admission admission = gate.Admit(*context, request);
  const auto answer = [call, context, admission, &gate, &request, response](const Status& status) {
    admission.Conclude(request, status, response);
    call->Finish(CallContext::Of(*context).Seal(
        status.ok() ? grpc::Status::OK : StatusOf(status.error(), nullptr, gate.broker())));
  };
  if (!admission.ok()) {
    call->Finish(admission.refusal());
  } else if constexpr (std::is_invocable_v<Serve, Callback<Status>>) {
    serve(answer);
  } else {
    serve(admission, answer);
  }
  return call;
}

}  // namespace jangada::server::grpc_api
