// The metrics of compacted topics; a part of families.h. Pure; any thread.
#pragma once

#include <vector>

#include "server/broker/replica_totals.h"
#include "server/monitoring/exposition.h"

namespace jangada::server {

/// Series for each compacted partition only with `per_partition`.
void AddCompactionFamilies(const ReplicaTotals& replicas, bool per_partition,
                           std::vector<Family>& out);

}  // namespace jangada::server
