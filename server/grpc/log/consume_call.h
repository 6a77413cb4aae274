// Consume: the server's end of one consume stream. Every partition is a cursor that fetches ahead
// by one fetch while earlier ones wait to be written; one response is written at a time, in turns
// over the partitions, so that what a client does not read is not read from the log either.
#pragma once

#include <grpcpp/grpcpp.h>

#include "jangada/v1/log.pb.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// The reactor ends itself.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartConsume(
    ServiceContext& shared, const grpc::CallbackServerContext& context);

}  // namespace jangada::server::grpc_api
