#include "server/partition/bucket/local_trimmer.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/bucket/bucket.h"
#include "server/partition/bucket/chunk_retention.h"
#include "server/partition/bucket/tiered_log.h"

namespace jangada::server {

namespace {

/// Bounds a round's requests, and the time between the first of them and the trim.
constexpr int kMostChunksOfTrim = 64;

}  // namespace

void LocalTrimmer::OnRound() {
  const TopicConfig& config = core_.config();
  const PartitionState& state = core_.state();
  const bucket::ChunkIndex& index = state.chunks().index();
  if (trimming_.is_set() || !config.tiers || config.compacts || !config.uploads) return;
  if (index.extents.empty() || index.end_offset <= state.local_start_offset()) return;
  // They are about to be written again.
  if (state.ChunksHoldCleanedRecords() || uploader_.is_repairing()) return;
  // These chunks are about to be forgotten: the bucket may not have them.
  if (!state.has_remote_records() &&
      index.extents.back().id.generation < core_.options().bucket->backup()->first_generation) {
    return;
  }
  const RetentionPolicy policy{
      .retention_ms = core_.context().MayDeleteByAge() ? config.local_retention_ms : -1,
      .retention_bytes = config.local_retention_bytes};
  if (policy.retention_ms < 0 && policy.retention_bytes < 0) return;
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
                             trim.wanted_offset = kept.offset;
                             next();
                           });
      })
      .Then([this](Trim& trim, const Next& next) {
        trim.verified_offset = core_.state().local_start_offset();
        VerifyChunks(trim, next);
      })
      .Then([this](const Trim& trim, const Next& next) {
        const int64_t offset = std::min(trim.wanted_offset, trim.verified_offset);
        if (offset <= core_.state().local_start_offset()) return next();
        const bucket::BucketCommand command{.kind = bucket::BucketCommand::Kind::kTrimLocal,
                                            .offset = offset};
        core_.replica().Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                               next.DroppingValue());
      })
      .Run([hold = trimming_.Set()](const Status&) {});  // the next round tries again
}

void LocalTrimmer::VerifyChunks(Trim& trim, const Next& next) {
  if (trim.verified_offset >= trim.wanted_offset || trim.chunks++ == kMostChunksOfTrim)
    return next();
  using Found = std::optional<bucket::Extent>;
  const bucket::IndexVersion version(core_.options().bucket->backup()->generation,
                                     core_.replica().status().term,
                                     core_.state().chunks().serial() - 1);
  Steps<Found>()
      .While(lifetime_.watch())
      .Then([this, &trim](Found& chunk, const Next& found) {
        TieredLog(core_).FindChunk(trim.verified_offset, nullptr, found.Into(chunk));
      })
      .Then([this](const Found& chunk, const Next& verified) {
        chunk ? TieredLog(core_).Verify(*chunk, verified) : verified();
      })
      .RunAndAnswer([this, &trim, version, next](const Result<Found>& verified) {
        if (!verified.ok() && verified.error().code == ErrorCode::kDataCorrupt) {
          uploader_.OnChunkLost(trim.verified_offset, version);
        }
        const Found chunk = verified.ok() ? *verified : std::nullopt;
        if (!chunk) return next();
        trim.verified_offset = chunk->end_offset;
        VerifyChunks(trim, next);
      });
}

}  // namespace jangada::server
