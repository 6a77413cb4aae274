// Under load the slowest follower always lacks the entry that was committed a moment ago. So before
// a leader's node describes a partition, it gives the followers a moment to get what was committed
// when the question came. Any thread; never blocks.
#pragma once

#include <cstdint>

#include "base/callback.h"
#include "server/broker/broker.h"

namespace jangada::server::grpc_api {

inline constexpr int64_t kAwaitFollowersUs = 500'000;

/// `first`: this node's view as the leader, at the time of the question. `done` gets its latest
/// view, in which `caught_up` says who holds what was committed then: as soon as all live voters
/// do, or after `patience_us`. `broker` outlives that.
void AwaitFollowers(Broker& broker, PartitionView first, int64_t patience_us,
                    Callback<PartitionView> done);

}  // namespace jangada::server::grpc_api
