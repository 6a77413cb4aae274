// The metrics of what consumers read; a part of families.h. Pure; any thread.
#pragma once

#include <vector>

#include "server/kafka/kafka_stats.h"
#include "server/monitoring/exposition.h"
#include "server/replication/replica_stats.h"

namespace jangada::server {

void AddFetchFamilies(const ReplicaCounters& counters, const KafkaStats& kafka,
                      std::vector<Family>& out);

}  // namespace jangada::server
