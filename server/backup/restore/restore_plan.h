// The plan of a restore, as an operator reads it before applying it. Pure.
#pragma once

#include "jangada/v1/backup.pb.h"
#include "server/backup/point/restore_point.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

/// All that the point tells; what concerns its owner is left to the caller. `metadata`: of the
/// cluster that is to be restored.
v1::RestorePlan PlanOf(const RestorePoint& point, const ClusterMetadata& metadata,
                       const bucket::Tuning& tuning = {});

/// Adds to the partitions the chunks that a check of the bucket has not found.
void AddLostChunks(const v1::Verification& check, v1::RestorePlan* plan);

/// Adds what `image` no longer allows and `own` still does, if both are of one cluster.
void AddRevokedAccess(const ClusterMetadata& image, const ClusterMetadata& own,
                      v1::RestorePlan* plan);

/// The term with which restored groups begin.
uint64_t FirstTermOf(const RestorePoint& point);

}  // namespace jangada::server::backup
