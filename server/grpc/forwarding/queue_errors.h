// What the refusal of a queue's heartbeat means to a client of the gRPC API. Pure; any thread.
#pragma once

#include "base/result.h"
#include "server/groups/queue_requests.h"

namespace jangada::server::grpc_api {

/// kUnavailable: it may pass. REQUIRES: the assignment has an error.
inline Error ErrorOfHeartbeat(const QueueAssignment& refusal) {
  switch (refusal.error) {
    case GroupError::kInvalidGroupId:
    case GroupError::kInvalidRequest: return {ErrorCode::kInvalidArgument, refusal.message};
    case GroupError::kGroupFull:
    case GroupError::kGroupNotFound: return {ErrorCode::kFailedPrecondition, refusal.message};
    default:
      return {ErrorCode::kUnavailable,
              "The queue's coordinator or the cluster's controller does not answer; try again, or "
              "start the nodes that are down."};
  }
}

}  // namespace jangada::server::grpc_api
