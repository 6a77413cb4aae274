// The broker's calls for the idle partitions of a wide fetch. Each takes one task on every shard
// that owns some of them, and a watch has one timer there. Any thread.
#pragma once

#include <vector>

#include "server/broker/broker.h"
#include "server/broker/replica_manager.h"

namespace jangada::server {

/// See Broker::FindIdle.
void FindIdlePartitions(ReplicaManager& replicas, std::vector<ReadPosition> positions,
                        Callback<IdleEnds> done);
/// See IdleWatch.
void WatchIdlePartitions(ReplicaManager& replicas, IdleWatch watch);

}  // namespace jangada::server
