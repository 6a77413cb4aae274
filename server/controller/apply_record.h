// ApplyRecord: what one controller record makes of the cluster metadata. Pure and deterministic:
// every node applies the same log and gets the same metadata. A command that is not valid in the
// metadata it meets changes nothing and gives an error, which is how commands that race get one
// winner.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/topic_config.h"
#include "server/controller/records.h"

namespace jangada::server {

/// Applies `command` to `*metadata`. The value is what the command answers: the first id of
/// AllotProducerIds, the number of changes made of ChangeReplicas, else 0. An error leaves the
/// metadata as it was.
Result<int64_t> ApplyRecord(const record::Body& command, ClusterMetadata* metadata);

/// A list of replicas that a person or a plan wrote: at least one, none twice, registered nodes. A
/// node that is being removed may stay where it is `present` and come nowhere else.
Status CheckReplicas(const ClusterMetadata& metadata, const std::vector<NodeId>& replicas,
                     const std::vector<NodeId>& present = {});

inline constexpr size_t kMaxPartitionsPerTopic = 10'000;
/// Of all topics, their own included. Kept by the controller's leader, not by Apply.
inline constexpr size_t kMaxPartitionsOfCluster = 50'000;
inline constexpr int64_t kMaxProducerIdsPerBlock = 1'000'000;

}  // namespace jangada::server
