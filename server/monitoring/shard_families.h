// The metrics of the shards, and of how long gRPC's threads are held up; a part of families.h.
// Pure; any thread.
#pragma once

#include <vector>

#include "server/monitoring/exposition.h"
#include "server/monitoring/node_stats.h"

namespace jangada::server {

void AddShardFamilies(const NodeStats& stats, std::vector<Family>& out);

}  // namespace jangada::server
