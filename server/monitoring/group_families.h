// The metrics of consumer groups; a part of families.h. Pure; any thread.
#pragma once

#include <vector>

#include "server/broker/replica_totals.h"
#include "server/grpc/grpc_stats.h"
#include "server/monitoring/exposition.h"

namespace jangada::server {

/// Series for each group only with `names_groups`.
void AddGroupLagFamilies(const GrpcStats& stats, bool names_groups, std::vector<Family>& out);
void AddGroupFamilies(const ReplicaTotals& replicas, std::vector<Family>& out);

}  // namespace jangada::server
