// The replication factor of topics that nobody gave one. Such a topic begins with as many replicas
// as there are nodes, and asks for three from the moment that a third node registers; PlanFillUp
// then adds them. The changes here are part of applying a record, so no version of the metadata has
// three nodes and a topic that still waits for them. Pure; any thread.
#pragma once

#include <cstdint>

#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

/// Whether a topic that gets this factor by default is to be marked with `awaits_third_node`.
bool AwaitsThirdNode(const ClusterMetadata& metadata, int32_t default_factor);

/// Raises the factor of a topic that awaits a third node, if the cluster has one.
void GrowReplicas(const ClusterMetadata& metadata, TopicInfo* topic);
/// The same for every topic, those in the trash included.
void GrowReplicas(ClusterMetadata* metadata);

/// The migration to kGrowingReplicasFeatureLevel. Older metadata does not say who chose a factor.
/// Those of the internal topics count as defaults, and all others as chosen.
void GrowInternalTopics(ClusterMetadata* metadata);

}  // namespace jangada::server
