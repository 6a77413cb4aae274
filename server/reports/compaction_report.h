// What a NodeReport says of compaction: the partitions whose cleaning is in trouble, and the topics
// that wait for an operator. Any thread.
#pragma once

#include <vector>

#include "base/callback.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/partition_view.h"

namespace jangada::v1 {
class NodeReport;
}

namespace jangada::server {

class Broker;

/// The compacted partitions that the broker's node leads. `done` may run on a shard, and never runs
/// if one hangs.
void DescribeCompactedPartitions(Broker& broker, Callback<std::vector<PartitionView>> done);

void AddTroubledCleanings(const std::vector<PartitionView>& led, int64_t now_ms,
                          v1::NodeReport& report);
void AddTopicsAwaitingCompaction(const ClusterMetadata& metadata, v1::NodeReport& report);

}  // namespace jangada::server
