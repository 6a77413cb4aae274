// The outcome of a settlement in queue.proto, as a partition knows it. Pure; any thread.
#pragma once

#include <cstdint>

#include "base/invalid.h"
#include "jangada/v1/queue.pb.h"
#include "server/cluster/queue_config.h"
#include "server/partition/queues/requests.h"

namespace jangada::server::grpc_api {

/// REQUIRES: the outcome is one of the five.
inline AcknowledgeType AcknowledgeTypeOf(v1::Settlement::Outcome outcome) {
  return static_cast<AcknowledgeType>(outcome);
}

inline Status CheckOutcome(v1::Settlement::Outcome outcome, int64_t delay_ms) {
  if (outcome < v1::Settlement::ACCEPT || outcome > v1::Settlement::RETURN) {
    return Invalid("A settlement needs an outcome: ACCEPT, RETRY, REJECT, RENEW or RETURN.");
  }
  if (delay_ms >= 0 && delay_ms <= kMaxQueueDelayMs) return {};
  return Invalid("delay_ms must be from 0 to a year.");
}

}  // namespace jangada::server::grpc_api
