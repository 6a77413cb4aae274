// Client::DescribePartitions for single partitions, so that it costs the cluster what is asked for
// and not what their topics have. Blocks; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

using PartitionStates = std::map<TopicPartition, PartitionStateView>;

/// Waits only briefly for leaders. kUnknownTopic: one of them does not exist.
Result<PartitionStates> DescribeEachPartition(Client& client,
                                              const std::vector<TopicPartition>& partitions,
                                              int64_t timeout_ms);

}  // namespace jangada::client
