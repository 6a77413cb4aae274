// What a partition does because its topic is compacted: it has a Compactor while it leads, and its
// searches know that records may be gone.
#include <algorithm>
#include <utility>

#include "server/partition/compactor.h"
#include "server/partition/partition.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

constexpr size_t kCompactionScanBytes = 1 << 20;

}  // namespace

void Partition::UpdateCompactor() {
  if (!config_.compacts || !replica_.IsReadyLeader()) return compactor_.reset();
  if (compactor_ != nullptr) return compactor_->OnConfigChanged();
  compactor_ = std::make_unique<Compactor>(
      Compactor::Context{.shard = context_,
                         .options = options_.replica,
                         .replica = &replica_,
                         .state = state_,
                         .config = config_,
                         .check_us = options_.compaction_check_us,
                         .min_dirty_bytes = options_.min_dirty_bytes,
                         .headers_true_from_ms = options_.headers_true_from_ms});
}

void Partition::Compact(Callback<Result<int64_t>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (compactor_ == nullptr) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      "the topic is not compacted; set cleanup.policy=compact first"});
  }
  compactor_->CompactNow(std::move(done));
}

/// The rows of aborted transactions are read after the entries. A pass may have removed one in
/// between only if the entries were not clean up to the delete horizon.
bool Partition::MayHaveLostAborts(const Fetch& fetch) const {
  const int64_t horizon = state_.compaction().points().delete_horizon;
  return std::max(fetch.offset, fetch.cleaned) < horizon &&
         replica_.cleaning().HasRewrittenSince(fetch.revision);
}

/// Peaks below the clean point may name records that are gone. From `end_offset` on none is greater
/// than the batch before it.
void Partition::ScanForGreatest(int64_t offset, int64_t end_offset, TimePeak best, ListDone done) {
  auto on_read = [this, alive = std::weak_ptr<bool>(life_), end_offset, best,
                  done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
    if (alive.expired()) return done(Gone());
    if (!read.ok()) return done(read.error());
    int64_t next = end_offset;
    for (const raft::Entry& entry : *read) {
      next = entry.base_offset + entry.record_count;
      const auto header = storage::ReadBatchHeader(entry.payload.view());
      if (!header.ok() || header->control() || header->record_count == 0) continue;
      TimePeak peak{entry.base_offset, header->max_timestamp_ms};
      if (entry.base_offset < state_.log_start_offset()) {
        const auto records = storage::DecodeRecords(entry.payload.view(), entry.base_offset);
        if (!records.ok()) return done(records.error());
        peak = {state_.log_start_offset(), -1};
        for (const storage::Record& record : *records) {
          if (record.offset < peak.base_offset) continue;
          peak.timestamp_ms = std::max(peak.timestamp_ms, record.timestamp_ms);
        }
      }
      if (peak.timestamp_ms > best.timestamp_ms) best = peak;
    }
    if (next < end_offset) return ScanForGreatest(next, end_offset, best, std::move(done));
    if (best.timestamp_ms < 0) return done(ListedOffset{});
    FindGreatest(std::max(best.base_offset, state_.log_start_offset()), std::move(done));
  };
  replica_.ReadOffset(std::max(offset, state_.log_start_offset()), kCompactionScanBytes,
                      std::move(on_read));
}

}  // namespace jangada::server
