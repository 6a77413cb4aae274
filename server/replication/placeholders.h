// Placeholders: the entries that take the place of lost ones whose rows do not even tell what they
// were. They keep the indices, terms and offsets of the log. Memberships and abort markers are
// rebuilt from the store's other rows; records and commands are gone. Plain functions; any thread.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::server {

/// Neighbouring entries, and the offsets that they hold together.
struct LogHole {
  raft::IndexRange indices = {};
  int64_t base_offset = 0;
  int64_t end_offset = 0;
};

/// A reader drops a producer's records from the start of an aborted transaction up to its marker,
/// so without that marker it would drop the committed ones behind it too.
Bytes RebuildAbortMarker(const storage::AbortedTransaction& aborted);

/// Whether it looks like one: a no-op, a batch without records, or a rebuilt marker.
bool IsPlaceholder(const raft::Entry& entry);

/// `log`: its terms and memberships. `aborted`: ascending; those outside the hole are ignored.
/// Gaps may stand for the indices up to `last_of_gaps`, which a checkpoint must cover.
std::vector<raft::Entry> PlaceholdersFor(const LogHole& hole, const storage::GroupState& log,
                                         std::span<const storage::AbortedTransaction> aborted,
                                         raft::Index last_of_gaps);

}  // namespace jangada::server
