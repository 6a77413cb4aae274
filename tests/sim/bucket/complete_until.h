// Holds a plan's `complete until` against the true times at which records and commits were
// acknowledged. Only what the plan names is excused: a partition with `missing`, and the commits of
// one that may tear. One thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "jangada/v1/backup.pb.h"
#include "server/backup/point/restore_point.h"
#include "tests/sim/bucket/backup_model.h"

namespace jangada::sim {

struct UnannouncedLoss {
  GroupId group;
  std::string what;
};

/// Something that the restore lacks, though it was acknowledged more than `error_ms` before the
/// date of the plan, or of its partition in the plan.
std::optional<UnannouncedLoss> FindUnannouncedLoss(const server::backup::RestorePoint& point,
                                                   const v1::RestorePlan& plan, BackupModel& model,
                                                   int64_t error_ms);

}  // namespace jangada::sim
