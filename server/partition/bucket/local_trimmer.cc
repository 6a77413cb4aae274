#include "server/partition/bucket/local_trimmer.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "server/bucket/bucket.h"
#include "server/partition/bucket/chunk_retention.h"
#include "server/partition/bucket/tiered_log.h"

namespace jangada::server {

void LocalTrimmer::OnRound() {
  const TopicConfig& config = core_.config();
  const PartitionState& state = core_.state();
  const bucket::ChunkIndex& index = state.chunks().index();
  if (is_busy_ || !config.tiers || config.compacts || !config.uploads) return;
  if (index.extents.empty() || index.end_offset <= state.local_start_offset()) return;
  if (state.ChunksHoldCleanedRecords()) return;  // they are about to be written again
  // These chunks are about to be forgotten: the bucket may not have them.
  if (!state.has_remote_records() &&
      index.extents.back().id.generation < core_.options().bucket->backup()->first_generation) {
    return;
  }
  const RetentionPolicy policy{
      .retention_ms = core_.context().MayDeleteByAge() ? config.local_retention_ms : -1,
      .retention_bytes = config.local_retention_bytes};
  if (policy.retention_ms < 0 && policy.retention_bytes < 0) return;
  is_busy_ = true;
  auto judge = [this, alive = std::weak_ptr<bool>(life_),
                policy](const Result<std::vector<storage::SparseRow>>& rows) {
    if (alive.expired()) return;
    FindFirstKeptChunk(core_, policy, core_.state().local_start_offset(),
                       rows.ok() ? *rows : std::vector<storage::SparseRow>(),
                       [this, alive](const KeptChunk& kept) {
                         if (!alive.expired()) CheckAndTrimTo(kept.offset);
                       });
  };
  if (policy.retention_bytes < 0) return judge(std::vector<storage::SparseRow>());
  core_.context().store.ReadSparse(core_.group(), core_.executor(), std::move(judge));
}

/// After an order to upload again, a partition with remote records keeps its older chunks. The
/// bucket may have lost them, so each is read before its records leave the disks.
void LocalTrimmer::CheckAndTrimTo(int64_t offset) {
  const int64_t start = core_.state().local_start_offset();
  const uint32_t trusted = core_.options().bucket->backup()->first_generation;
  if (trusted == 0 || offset <= start) return TrimTo(offset);
  auto on_found = [this, alive = std::weak_ptr<bool>(life_), offset,
                   trusted](const Result<std::optional<bucket::Extent>>& found) {
    if (alive.expired()) return;
    const std::optional<bucket::Extent> chunk = found.ok() ? *found : std::nullopt;
    if (!chunk || chunk->id.generation >= trusted) return TrimTo(chunk ? offset : 0);
    TieredLog(core_).ReadRemote(
        chunk->end_offset - 1, 1, bucket::ChunkReader::kNoDeadline,
        [this, alive, end = std::min(offset, chunk->end_offset)](const auto& read) {
          if (!alive.expired()) TrimTo(read.ok() ? end : 0);
        });
  };
  TieredLog(core_).FindChunk(start, nullptr, std::move(on_found));
}

void LocalTrimmer::TrimTo(int64_t offset) {
  is_busy_ = offset > core_.state().local_start_offset();
  if (!is_busy_) return;
  const bucket::BucketCommand trim{.kind = bucket::BucketCommand::Kind::kTrimLocal,
                                   .offset = offset};
  core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(trim), 0,
                         [this, alive = std::weak_ptr<bool>(life_)](const Result<Proposed>&) {
                           if (!alive.expired()) is_busy_ = false;
                         });
}

}  // namespace jangada::server
