// What a NodeReport says of queues: those that are stuck or lose records. Pure; any thread.
#pragma once

#include <vector>

#include "server/cluster/queue_view.h"

namespace jangada::v1 {
class NodeReport;
}

namespace jangada::server {

void AddTroubledQueues(const std::vector<QueueBacklog>& sums, v1::NodeReport& report);

}  // namespace jangada::server
