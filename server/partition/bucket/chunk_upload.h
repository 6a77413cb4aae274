// The upload of one chunk: it waits for a permit, reads the log, writes the object, and
// proposes the command that names it. On the partition's shard.
#pragma once

#include <cstdint>
#include <optional>

#include "base/callback.h"
#include "base/lifetime.h"
#include "server/bucket/chunk_index.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

struct ChunkRequest {
  /// About what the chunk will hold; it may hold twice as much, and chunk_bytes at most.
  int64_t expected_bytes = 0;
  /// Set: the chunk replaces this first one, from the log start offset on. Else it is the next of
  /// the index that grows.
  std::optional<bucket::Extent> replaces = {};
  int64_t erased_ms = 0;  // the date of the request
};

struct ChunkOutcome {
  int64_t bytes = 0;
  bool was_full = false;  // it ended for its size, and not at the last stable offset
};

/// `done` once the command is applied, which may have refused the chunk. The upload ends in silence
/// when `leadership` ends, as it must before the partition goes.
/// REQUIRES: this replica is the ready leader, and its cluster owns the backup.
void UploadChunk(const PartitionCore& core, const Lifetime::Watch& leadership,
                 const ChunkRequest& request, Callback<Result<ChunkOutcome>> done);

}  // namespace jangada::server
