// Families: the names, types and meanings of a node's metrics. The tables of
// docs/reference/metrics.md are generated from them by reference_tests. Pure; any thread.
#pragma once

#include <vector>

#include "server/monitoring/exposition.h"
#include "server/monitoring/node_stats.h"

namespace jangada::server {

/// The same families whatever the numbers are; series a partition only with `per_partition`.
std::vector<Family> FamiliesOf(const NodeStats& stats);

}  // namespace jangada::server
