// ProduceStream: the server's end of one pipelined produce stream. It reads requests as long as
// their bytes fit its bound, sorts them into queues by partition, and writes each ack when its
// queue answers.
#pragma once

#include <grpcpp/grpcpp.h>

#include "jangada/v1/log.pb.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// The reactor ends itself.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProduceStream(
    ServiceContext& shared, const grpc::CallbackServerContext& context);

}  // namespace jangada::server::grpc_api
