#include "server/partition/dirt_gauge.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "server/partition/retention.h"
#include "storage/markers.h"
#include "storage/sparse_index.h"
#include "storage/timestamps.h"

namespace jangada::server {
namespace {

constexpr size_t kGaugeReadBytes = 2 * storage::kSparseBytes;
/// Where only the records tell their age, so much is read for one measurement.
constexpr int64_t kMostGaugedBytes = 256 << 20;

}  // namespace

void DirtGauge::Forget() {
  now_.reset();
  aged_to_ = 0;
  ages_at_ms_ = -1;
}

bool DirtGauge::HasAged() const {
  return ages_at_ms_ >= 0 && context_.executor.WallNowMs() >= ages_at_ms_;
}

void DirtGauge::Measure(int64_t from, int64_t limit, Callback<Dirt> done) {
  now_ = std::make_shared<Measurement>(Measurement{from, limit, std::move(done)});
  ages_at_ms_ = -1;
  context_.store.ReadSparse(group_, context_.executor,
                            IfCurrent([this](const auto& rows) { OnRows(rows); }));
}

void DirtGauge::OnRows(const Result<std::vector<storage::SparseRow>>& rows) {
  if (rows.ok()) now_->rows = *rows;
  replica_->ReadOffset(now_->from, kGaugeReadBytes,
                       IfCurrent([this](const auto& read) { OnFirstEntries(read); }));
}

int64_t DirtGauge::BytesOfRowsFrom(int64_t offset) const {
  const std::vector<storage::SparseRow>& rows = now_->rows;
  const auto row = std::ranges::lower_bound(rows, offset, {}, &storage::SparseRow::base_offset);
  if (row == rows.end()) return 0;
  const int64_t before = row->bytes_before - rows.front().bytes_before;
  return std::max<int64_t>(0, context_.store.LogBytes(group_).value_or(0) - before);
}

/// The row in which the dirt begins holds clean entries too, so its share is counted by entries.
void DirtGauge::OnFirstEntries(const Result<std::vector<raft::Entry>>& read) {
  const std::vector<storage::SparseRow>& rows = now_->rows;
  const auto next =
      std::ranges::lower_bound(rows, now_->from, {}, &storage::SparseRow::base_offset);
  const int64_t border =
      next == rows.end() ? std::numeric_limits<int64_t>::max() : next->base_offset;
  Dirt& dirt = now_->dirt;
  dirt.dirty_bytes = BytesOfRowsFrom(now_->from);
  if (read.ok()) {
    for (const raft::Entry& entry : *read) {
      if (dirt.first_timestamp_ms < 0) dirt.first_timestamp_ms = storage::MaxTimestampMs(entry);
      if (entry.base_offset < border) dirt.dirty_bytes += static_cast<int64_t>(entry.size());
    }
  }
  dirt.clean_bytes =
      std::max<int64_t>(0, context_.store.LogBytes(group_).value_or(0) - dirt.dirty_bytes);
  if (config_.min_compaction_lag_ms == 0) return Finish(now_->limit);
  aged_to_ = std::max(aged_to_, now_->from);
  if (context_.MayDeleteByAge() && !rows.empty() && TrustsHeaders()) {
    // The last row may lack entries that are committed and not yet synced here.
    aged_to_ = RetentionOffset(rows, {.retention_ms = config_.min_compaction_lag_ms},
                               {aged_to_, std::min(now_->limit, rows.back().base_offset)},
                               context_.executor.WallNowMs());
  }
  JudgeAges();
}

void DirtGauge::JudgeAges() {
  if (aged_to_ >= now_->limit) return Finish(now_->limit);
  ages_at_ms_ = 0;  // unless a record says when
  if (!context_.MayDeleteByAge() || now_->judged_bytes >= kMostGaugedBytes) return Finish(aged_to_);
  replica_->ReadOffset(aged_to_, kGaugeReadBytes, IfCurrent([this](const auto& read) {
                         if (!read.ok() || read->empty()) return Finish(aged_to_);
                         for (const raft::Entry& entry : *read) {
                           if (!IsOldEnough(entry)) return Finish(aged_to_);
                           aged_to_ = entry.base_offset + entry.record_count;
                           now_->judged_bytes += static_cast<int64_t>(entry.size());
                         }
                         ages_at_ms_ = -1;
                         JudgeAges();
                       }));
}

bool DirtGauge::TrustsHeaders() const {
  return !HeadersMayUnderstate(config_.min_compaction_lag_ms, context_.executor.WallNowMs(),
                               headers_true_from_ms_());
}

/// A batch whose timestamp says nothing is as old as this leader has known it.
bool DirtGauge::IsOldEnough(const raft::Entry& entry) {
  if (!storage::HoldsProducedRecords(entry)) return true;
  const int64_t lag_ms = config_.min_compaction_lag_ms;
  const int64_t now_ms = context_.executor.WallNowMs();
  int64_t time_ms =
      TrustsHeaders() ? storage::MaxTimestampMs(entry) : storage::NewestRecordMs(entry);
  if (time_ms < 0 || !IsBelieved(time_ms, now_ms, config_.timestamp_after_max_ms)) {
    time_ms = now_ms - times_.AgeMsOf(entry.base_offset, context_.executor.NowUs());
  }
  const int64_t due_ms = RetentionDueMs(time_ms, lag_ms);
  if (due_ms < now_ms && context_.MayDeleteByAge()) return true;
  ages_at_ms_ = std::max<int64_t>(due_ms, 0);
  return false;
}

void DirtGauge::Finish(int64_t cleanable_to) {
  Dirt dirt = now_->dirt;
  dirt.cleanable_to = std::min(cleanable_to, now_->limit);
  if (dirt.cleanable_to > now_->from) {
    dirt.cleanable_bytes =
        std::max<int64_t>(1, dirt.dirty_bytes - BytesOfRowsFrom(dirt.cleanable_to));
  }
  Callback<Dirt> done = std::move(now_->done);
  now_.reset();
  done(dirt);
}

}  // namespace jangada::server
