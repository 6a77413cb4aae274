// What a restore of a point would show to programs with transactions, in the terms of their checker
// (tests/history/transactions.h). One thread.
#pragma once

#include "jangada/v1/backup.pb.h"
#include "server/backup/point/restore_point.h"
#include "tests/history/transactions.h"
#include "tests/sim/bucket/backup_model.h"

namespace jangada::sim {

/// Whether the restore must show the record to a reader of committed records, but for compaction.
bool IsRestoredAsCommitted(const CompactedLog& log, const server::PartitionBackup& backup,
                           int64_t offset);

/// All partitions that are not purged, but for those of which the plan says that they may tear.
history::RestoredLogs RestoredLogsOf(const server::backup::RestorePoint& point,
                                     const v1::RestorePlan& plan, BackupModel& model);

}  // namespace jangada::sim
