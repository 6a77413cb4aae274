// Retention by chunks: which of a partition's chunks a limit of age or size lets go. It reads only
// the index. On the partition's shard.
#pragma once

#include <cstdint>
#include <vector>

#include "server/partition/partition_core.h"
#include "server/partition/retention.h"

namespace jangada::server {

struct KeptChunk {
  int64_t offset = 0;
  int64_t newest_ms = -1;  // -1: not known
};

/// Answers where the first chunk from `offset` on begins that the policy keeps, or else where the
/// chunks end. While the bucket is away it judges whole pages, and so keeps more. `rows`: of the
/// local log. `done` may outlive the partition.
void FindFirstKeptChunk(const PartitionCore& core, const RetentionPolicy& policy, int64_t offset,
                        const std::vector<storage::SparseRow>& rows, Callback<KeptChunk> done);

}  // namespace jangada::server
