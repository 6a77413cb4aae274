// What a QueueChange makes of the metadata, and the limits of the cluster's queues. Pure and
// deterministic; any thread.
#pragma once

#include "server/cluster/queue_set.h"

namespace jangada::server {

// Users share these limits as user_shares.h says. The controller's leader keeps them; a record that
// is in the log is applied whatever they are.
inline constexpr size_t kMaxQueues = 1'000;
inline constexpr size_t kMaxQueuesOfTopic = 64;
/// Of all queues together; a partition counts once for each queue that reads it.
inline constexpr size_t kMaxQueuedPartitions = 50'000;

/// kFailedPrecondition: the change would pass one of the limits.
Status CheckQueueLimits(const ClusterMetadata& metadata, const QueueChange& change);

/// kFailedPrecondition: the queues that read the topic have no room for so many more partitions.
Status CheckQueuesMayGrow(const ClusterMetadata& metadata, const TopicInfo& topic, size_t added);

/// An error leaves the metadata as it was.
Status ApplyQueueChange(const QueueChange& change, ClusterMetadata* metadata);

}  // namespace jangada::server
