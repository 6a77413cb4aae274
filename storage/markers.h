// What the store reads of the markers among its entries. Plain functions; any thread.
#pragma once

#include <optional>

#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::storage {

/// Whether the entry holds a producer's records. Only those are refused where the disk is short of
/// room: a transaction must be able to end.
bool HoldsProducedRecords(const raft::Entry& entry);

/// nullopt unless the entry is the marker of an aborted transaction with records in this log.
std::optional<AbortedTransaction> AbortOf(const raft::Entry& entry);

}  // namespace jangada::storage
