// Writes the committed offsets of a restore into one partition of __consumer_offsets, which serves
// no group meanwhile. On the coordinator's shard.
#pragma once

#include <string>

#include "server/backup/point/restore_point.h"
#include "server/groups/coordinator.h"

namespace jangada::server::backup {

/// Where the consumer group resumes. `shard`: its partition of __consumer_offsets in the point.
/// Pure.
groups::CommitCommand OffsetsToRestore(const RestorePoint& point, GroupId shard,
                                       const std::string& name);

/// `former`: the partition's group in the point. Offsets that the log has already stay, so it may
/// be repeated. `done` once all are committed.
void RestoreOffsets(const RestorePoint& point, GroupId former, uint64_t metadata_version,
                    int64_t date_ms, groups::Coordinator& coordinator, Callback<Status> done);

}  // namespace jangada::server::backup
