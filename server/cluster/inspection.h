// Inspection: asking leaders how far their replicas are. A replica has caught up when it holds what
// was committed when the question was asked, however few entries it lacks and however many have
// followed since. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/partition_view.h"

namespace jangada::server {

/// The end of the longest log in a leader's answer: it covers every committed entry. The median
/// would not, because a leader forgets how far a replica was when that replica loses entries.
uint64_t FurthestIndex(const PartitionView& partition);

/// Whether the leader hears `replica`, and knows that it has synced the log up to `goal`, a
/// FurthestIndex of this or an earlier answer. Entries that a later leader dropped do not count.
bool HasReached(const PartitionView& partition, const ReplicaView& replica, uint64_t goal);

/// The name under which Broker::InspectPartition knows a partition. A topic in the trash may share
/// its name with others, so it goes by its id.
TopicPartition InspectedName(const TopicInfo& topic, int32_t partition);
/// The partition of that name, valid as long as `metadata`; nullptr if there is none.
const PartitionInfo* FindInspected(const ClusterMetadata& metadata, const TopicPartition& name);
/// Whether `error` says that the partition was in the trash and has just been purged.
bool WasPurged(const TopicPartition& name, const Error& error);

inline constexpr size_t kInspectionsAtOnce = 64;
using Inspector = std::function<void(TopicPartition, Callback<Result<PartitionView>>)>;

/// Asks about all `names`, kInspectionsAtOnce at a time. `done` gets the answers in their order, on
/// the thread of the last one.
void InspectAll(Inspector inspect, std::vector<TopicPartition> names,
                Callback<std::vector<Result<PartitionView>>> done);

}  // namespace jangada::server
