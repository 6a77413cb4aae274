// Queue.Acquire and Queue.Acknowledge: what the node of a worker asks of a partition's leader.
#pragma once

#include "server/grpc/call/router.h"

namespace jangada::server::grpc_api {

void AddQueueLeaderCalls(Router& router);

}  // namespace jangada::server::grpc_api
