// A unary call of an operator that needs no metrics, forwarding or cancellation; for those that do,
// see unary_call.h. On gRPC's threads.
#pragma once

#include <grpcpp/grpcpp.h>

#include "server/grpc/status_map.h"

namespace jangada::server::grpc_api {

/// Runs `serve(answer)` now; the call ends when `answer` gets its Status, on any thread.
template <class Serve>
grpc::ServerUnaryReactor* ServePlain(grpc::CallbackServerContext* context, const Broker& broker,
                                     const Serve& serve) {
  grpc::ServerUnaryReactor* const call = context->DefaultReactor();
  serve([call, &broker](const Status& status) {
    call->Finish(status.ok() ? grpc::Status::OK : StatusOf(status.error(), nullptr, broker));
  });
  return call;
}

}  // namespace jangada::server::grpc_api
