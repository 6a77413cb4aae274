#include "server/partition/bucket/local_trimmer.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/bucket/bucket.h"
#include "server/partition/bucket/chunk_retention.h"
#include "server/partition/bucket/tiered_log.h"

namespace jangada::server {

void LocalTrimmer::OnRound() {
  const TopicConfig& config = core_.config();
  const PartitionState& state = core_.state();
  const bucket::ChunkIndex& index = state.chunks().index();
  if (trimming_.is_set() || !config.tiers || config.compacts || !config.uploads) return;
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
  struct Trim {
    std::vector<storage::SparseRow> rows;
    int64_t offset = 0;
  };
  Steps<Trim>()
      .While(lifetime_.watch())
      .Then([this, policy](Trim& trim, const Next& next) {
        if (policy.retention_bytes < 0) return next();
        core_.context().store.ReadSparse(
            core_.group(), core_.executor(),
            [&trim, next](Result<std::vector<storage::SparseRow>> rows) {
              if (rows.ok()) trim.rows = *std::move(rows);  // without them it keeps more
              next();
            });
      })
      .Then([this, policy](Trim& trim, const Next& next) {
        FindFirstKeptChunk(core_, policy, core_.state().local_start_offset(), trim.rows,
                           [&trim, next](const KeptChunk& kept) {
                             trim.offset = kept.offset;
                             next();
                           });
      })
      .Then([this](Trim& trim, const Next& next) { LimitToVerified(trim.offset, next); })
      .Then([this](const Trim& trim, const Next& next) {
        if (trim.offset <= core_.state().local_start_offset()) return next();
        const bucket::BucketCommand command{.kind = bucket::BucketCommand::Kind::kTrimLocal,
                                            .offset = trim.offset};
        core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                               next.DroppingValue());
      })
      .Run([hold = trimming_.Set()](const Status&) {});  // the next round tries again
}

/// After `take-over --upload-again`, a partition with remote records keeps its older chunks. The
/// bucket may have lost them, so each is read before its records leave the disks.
void LocalTrimmer::LimitToVerified(int64_t& offset, const Next& next) {
  const int64_t start = core_.state().local_start_offset();
  const uint32_t trusted = core_.options().bucket->backup()->first_generation;
  if (trusted == 0 || offset <= start) return next();
  auto on_found = [this, &offset, trusted,
                   next](const Result<std::optional<bucket::Extent>>& found) {
    const std::optional<bucket::Extent> chunk = found.ok() ? *found : std::nullopt;
    if (!chunk) return next.SkipRest();
    if (chunk->id.generation >= trusted) return next();
    offset = std::min(offset, chunk->end_offset);
    TieredLog(core_).ReadRemote(chunk->end_offset - 1, 1, bucket::ChunkReader::kNoDeadline,
                                next.DroppingValue());
  };
  TieredLog(core_).FindChunk(start, nullptr, lifetime_.Guard(std::move(on_found)));
}

}  // namespace jangada::server
