// The metrics of the queues in the partitions that a node leads. Pure; any thread.
#pragma once

#include <vector>

#include "server/cluster/queue_view.h"
#include "server/monitoring/exposition.h"

namespace jangada::server {

/// `sums`: one for each queue and topic. Without `names_queues` each metric has one series for all.
void AddQueueFamilies(const std::vector<QueueBacklog>& sums, bool names_queues,
                      std::vector<Family>& out);

}  // namespace jangada::server
