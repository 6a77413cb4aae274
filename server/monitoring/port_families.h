// The metrics of TLS and of the HTTP port. Pure; any thread.
#pragma once

#include <vector>

#include "server/monitoring/exposition.h"
#include "server/monitoring/node_stats.h"

namespace jangada::server {

void AddPortFamilies(const NodeStats& stats, std::vector<Family>& out);

}  // namespace jangada::server
