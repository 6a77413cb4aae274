// The metrics of consumer groups' members; a part of families.h. Pure; any thread.
#pragma once

#include <vector>

#include "server/broker/replica_totals.h"
#include "server/monitoring/exposition.h"

namespace jangada::server {

void AddGroupFamilies(const ReplicaTotals& replicas, std::vector<Family>& out);

}  // namespace jangada::server
