// Lost markers: a reader drops a producer's records from the start of an aborted transaction up to
// its marker, so without that marker it would drop the committed ones behind it too. The store's
// index of aborted transactions holds all that readers and replicas take from such a marker. So it
// is rebuilt, and never given up. Plain functions; any thread.
#pragma once

#include <span>
#include <vector>

#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::server {

/// Replacements for those of the `lost` entries that are markers of the `aborted` transactions.
/// Both ascend.
std::vector<raft::Entry> RebuildAbortMarkers(std::span<const storage::DamagedEntry> lost,
                                             std::span<const storage::AbortedTransaction> aborted);

}  // namespace jangada::server
