// ProduceStream: the server's end of one pipelined produce stream. It reads requests as long as
// their bytes fit its bound, sorts them into queues by partition, and writes each ack when its
// queue answers.
#pragma once

#include <grpcpp/grpcpp.h>

#include "jangada/v1/log.pb.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// The reactor ends itself. `is_narrow`: its connection's windows let it park little while it
/// pauses for its quota, so it needs none of the ParkingPlaces.
grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartProduceStream(
    bool is_narrow, ServiceContext& shared, const grpc::CallbackServerContext& context);

}  // namespace jangada::server::grpc_api
