// The batches of a compacted log's chunks, in the form in which a new log can take them. Compaction
// may have removed their markers and some of their records, and a state machine applies neither a
// transaction without its end nor a batch with holes. Pure; any thread.
#pragma once

#include <vector>

#include "base/result.h"
#include "server/bucket/chunk_reader.h"

namespace jangada::server {

/// The committed records at their offsets, in batches without holes and without a producer. Markers
/// and aborted records are left out. kDataCorrupt.
Result<std::vector<raft::Entry>> CommittedBatches(const bucket::RemoteRecords& records);

}  // namespace jangada::server
