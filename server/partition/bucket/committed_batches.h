// The batches of a log's chunks, in the form in which a new log can take them. Compaction may have
// removed their markers, and a state machine cannot apply a transaction without its end. Pure; any
// thread.
#pragma once

#include <vector>

#include "base/result.h"
#include "server/bucket/chunk_reader.h"

namespace jangada::server {

/// The committed records at their offsets, in batches without a producer. Markers and aborted
/// records are left out. A thinned batch keeps its bytes, and ends at its last record.
/// kDataCorrupt.
Result<std::vector<raft::Entry>> CommittedBatches(const bucket::RemoteRecords& records);

}  // namespace jangada::server
