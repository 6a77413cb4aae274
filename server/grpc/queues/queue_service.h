// The service Queue of queue.proto.
#pragma once

#include "server/grpc/call/router.h"

namespace jangada::server::grpc_api {

void AddQueueService(Router& router);

}  // namespace jangada::server::grpc_api
