#include "server/partition/lost_markers.h"

#include <algorithm>
#include <utility>

#include "server/replication/placeholders.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr size_t kSearchedBytes = 1 << 20;

bool WasGivenUp(const raft::Entry& entry) {
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
  return header.ok() && header->record_count == 0;
}

/// It reads at most what was written while one transaction was open.
void FindLoss(const PartitionCore& core, int64_t offset, int64_t end_offset,
              Callback<Result<bool>> done) {
  offset = std::max(offset, core.state().local_start_offset());
  if (offset >= end_offset) return done(false);
  auto on_read = [&core, lifetime = core.lifetime().watch(), end_offset,
                  done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!read.ok() && read.error().code == ErrorCode::kDataCorrupt) return done(true);
    if (!read.ok()) return done(read.error());
    if (read->empty() || std::ranges::any_of(*read, WasGivenUp)) return done(!read->empty());
    const int64_t next = read->back().base_offset + read->back().record_count;
    // Reads from the cache answer at once, and must not fill the stack or the shard's turn.
    core.executor().Post([&core, lifetime, next, end_offset, done = std::move(done)]() mutable {
      lifetime.has_ended() ? done(PartitionClosed())
                           : FindLoss(core, next, end_offset, std::move(done));
    });
  };
  core.replica().ReadOffset(offset, kSearchedBytes, std::move(on_read));
}

}  // namespace

std::vector<raft::Entry> RebuildAbortMarkers(std::span<const storage::DamagedEntry> lost,
                                             std::span<const storage::AbortedTransaction> aborted) {
  std::vector<raft::Entry> markers;
  for (const storage::DamagedEntry& entry : lost) {
    const auto found = std::ranges::lower_bound(aborted, entry.base_offset, {},
                                                &storage::AbortedTransaction::marker_offset);
    if (!entry.is_batch() || found == aborted.end() || found->marker_offset != entry.base_offset) {
      continue;
    }
    markers.push_back({.index = entry.position.index,
                       .term = entry.position.term,
                       .type = raft::EntryType::kRecords,
                       .base_offset = entry.base_offset,
                       .record_count = 1,
                       .payload = RebuildAbortMarker(*found)});
  }
  return markers;
}

void FindLostCommit(const PartitionCore& core, const OpenTransaction& open,
                    Callback<Result<bool>> done) {
  using Aborted = Result<std::vector<storage::AbortedTransaction>>;
  auto on_read = [&core, lifetime = core.lifetime().watch(), open,
                  done = std::move(done)](const Aborted& aborted) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!aborted.ok()) return done(aborted.error());
    if (std::ranges::count(*aborted, open.begun.producer.producer_id,
                           &storage::AbortedTransaction::producer_id) > 0) {
      return done(false);
    }
    FindLoss(core, open.end_offset, core.state().high_watermark(), std::move(done));
  };
  core.context().store.ReadAborted(core.group(), open.end_offset, open.end_offset, core.executor(),
                                   std::move(on_read));
}

}  // namespace jangada::server
