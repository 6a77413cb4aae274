// Cleaned entries: what compaction has put in the place of the entries that were replicated. They
// no longer say all that a state machine needs, so they are never applied. Any thread.
#pragma once

#include <cstdint>

#include "raft/types.h"

namespace jangada::storage {

/// A gap, or a batch that has lost some of its records.
bool IsCleaned(const raft::Entry& entry);

/// The offset after the last record that the entry still holds. REQUIRES: it is a kRecords entry.
int64_t EndOfRecords(const raft::Entry& entry);

}  // namespace jangada::storage
