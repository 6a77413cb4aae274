#include "server/partition/bucket/chunk_retention.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/partition/bucket/tiered_log.h"

namespace jangada::server {
namespace {

/// At least so much of the local log lies from `offset` on.
int64_t BytesFrom(const std::vector<storage::SparseRow>& rows, int64_t offset) {
  const auto first = std::ranges::lower_bound(rows, offset, {}, &storage::SparseRow::base_offset);
  return first == rows.end() ? 0 : rows.back().bytes_before - first->bytes_before;
}

}  // namespace

void FindFirstKeptChunk(const PartitionCore& core, const RetentionPolicy& policy, int64_t offset,
                        const std::vector<storage::SparseRow>& rows, Callback<KeptChunk> done) {
  const bucket::ChunkIndex& index = core.state().chunks().index();
  // Only chunks that the index names count: an upload that failed has no size.
  const int64_t bytes_to_end = index.bytes_to_end + BytesFrom(rows, index.end_offset);
  const auto is_kept = [policy, bytes_to_end,
                        now_ms = core.executor().WallNowMs()](const bucket::Extent& extent) {
    const bool is_old =
        policy.retention_ms >= 0 && RetentionDueMs(extent.newest_ms, policy.retention_ms) < now_ms;
    const bool is_surplus =
        policy.retention_bytes >= 0 && bytes_to_end - extent.bytes_to_end >= policy.retention_bytes;
    return !is_old && !is_surplus;
  };
  const auto first = std::ranges::find_if(index.extents, [&](const bucket::Extent& extent) {
    return extent.end_offset > offset && is_kept(extent);
  });
  if (first == index.extents.end()) return done({index.end_offset});
  if (!first->is_page()) return done({first->base_offset, first->newest_ms});
  auto on_found = [coarse = first->base_offset, end = index.end_offset, done = std::move(done)](
                      const Result<std::optional<bucket::Extent>>& found) mutable {
    if (!found.ok()) return done({coarse});
    const std::optional<bucket::Extent>& chunk = *found;
    done(chunk ? KeptChunk{chunk->base_offset, chunk->newest_ms} : KeptChunk{end});
  };
  TieredLog(core).FindChunk(offset, is_kept, std::move(on_found));
}

}  // namespace jangada::server
