// What the plan of a restore says beyond the lost seconds: which transactions may be torn, and
// which groups and queues go back further. Pure.
#pragma once

#include <string>

#include "jangada/v1/backup.pb.h"
#include "server/backup/point/restore_point.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

/// Fills in `tears` and each partition's `may_tear`. REQUIRES: the plan has its topics.
void AddTears(const RestorePoint& point, v1::RestorePlan* plan);

/// Fills in `repeats` and `earlier_positions_ms`, and warns where work is skipped or much is
/// repeated. REQUIRES: the plan has its counts.
void AddRepeats(const RestorePoint& point, const bucket::Tuning& tuning, v1::RestorePlan* plan);

/// As "orders/3".
std::string NameOf(const ClusterMetadata& image, GroupId partition);

}  // namespace jangada::server::backup
