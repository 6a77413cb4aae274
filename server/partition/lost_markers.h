// Lost markers of transactions. An abort marker is rebuilt, because the store's index of aborted
// transactions holds all that readers and replicas take from it. Readers need no commit marker, but
// a replica that never applied it still counts its transaction as open, and must not abort that.
#pragma once

#include <span>
#include <vector>

#include "base/callback.h"
#include "raft/types.h"
#include "server/partition/partition_core.h"
#include "storage/log_store.h"

namespace jangada::server {

/// Replacements for those of the `lost` entries that are markers of the `aborted` transactions.
/// Both ascend. Any thread.
std::vector<raft::Entry> RebuildAbortMarkers(std::span<const storage::DamagedEntry> lost,
                                             std::span<const storage::AbortedTransaction> aborted);

/// Whether the marker of `open` was a commit and is lost: the index of aborted transactions lacks
/// it, and an entry behind its last record is lost or was given up. On the partition's shard.
/// REQUIRES: it has records, and its coordinator has ended it.
void FindLostCommit(const PartitionCore& core, const OpenTransaction& open,
                    Callback<Result<bool>> done);

}  // namespace jangada::server
