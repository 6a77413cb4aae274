// The stream of Queue.Receive: it carries the messages between a client and its QueueWorker.
#pragma once

#include <grpcpp/grpcpp.h>

#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// The reactor deletes itself.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartQueueStream(
    ServiceContext& shared, const grpc::CallbackServerContext& context);

}  // namespace jangada::server::grpc_api
