// The upload of one chunk: it waits in the node's line, reads the log, writes the object, and
// proposes the command that names it. On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "server/bucket/chunk_index.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

struct ChunkOrder {
  /// About what the chunk will hold; it takes twice as much room, and chunk_bytes at most.
  int64_t expected_bytes = 0;
  /// Set: the chunk replaces this first one, from the log start offset on. Else it is the next of
  /// the index that grows.
  std::optional<bucket::Extent> replaces = {};
  int64_t erased_ms = 0;  // the date of the order
};

struct ChunkOutcome {
  int64_t bytes = 0;
  bool was_full = false;  // it ended for its size, and not at the last stable offset
};

/// `done` once the command is applied, which may have refused the chunk. The upload ends in silence
/// when `leadership` expires, as it must before the partition goes.
/// REQUIRES: this replica is the ready leader, and its cluster owns the backup.
void UploadChunk(const PartitionCore& core, std::weak_ptr<bool> leadership, const ChunkOrder& order,
                 Callback<Result<ChunkOutcome>> done);

}  // namespace jangada::server
