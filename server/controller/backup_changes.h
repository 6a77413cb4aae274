// What the backup does to the metadata: the image that goes into the bucket, and the changes that
// bring one back. Pure; any thread.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/cluster_metadata.h"
#include "server/controller/placement.h"

namespace jangada::server {

/// The metadata as a checkpoint encodes it, without what belongs to these nodes: their addresses,
/// where replicas are, and the key of their tokens. So it changes only with what a restore needs.
Bytes EncodeImage(const ClusterMetadata& metadata);

/// Whether a topic for records exists, live or in the trash.
bool HasRecordTopics(const ClusterMetadata& metadata);
/// kFailedPrecondition: the cluster is not empty.
Status CheckMayRestore(const ClusterMetadata& metadata);
/// Whether the cluster is restored from that moment of that backup.
bool IsSameRestore(const ClusterMetadata& metadata, const BackupState& wanted);
/// How many replicas a topic of an image gets in this cluster.
int32_t RestoredReplicasOf(const ClusterMetadata& metadata, const TopicInfo& topic);

/// The change as its record has it: a restore gets its partitions placed on `candidates`, which
/// have so many `shards`.
Result<BackupChange> PlanBackupChange(const ClusterMetadata& metadata,
                                      const std::vector<Candidate>& candidates, BackupChange change,
                                      size_t shards = 1);
/// See ApplyRecord.
Status ApplyBackupChange(const BackupChange& change, ClusterMetadata* metadata);

}  // namespace jangada::server
