#include "server/partition/queues/backlog_tracker.h"

#include <algorithm>
#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::server::queues {

/// For a worker. Markers behind the last record are not counted.
int64_t BacklogTracker::Waiting() const {
  const PartitionState& state = core_.partition.state();
  const bool ends_with_markers =
      core_.config.read_committed && state.records_end_offset() < core_.end_offset();
  const int64_t end = ends_with_markers ? state.records_end_offset() : core_.end_offset();
  return core_.table.records(RecordState::kAvailable) +
         std::max<int64_t>(0, end - core_.table.next());
}

void BacklogTracker::Update() {
  if (!std::exchange(has_waiting_, Waiting() > 0)) OnProgress();
  const int64_t lost = core_.applied().lost_total;
  if (std::exchange(lost_, lost) < lost) lost_us_ = core_.executor().NowUs();
}

void BacklogTracker::ReadOldestTimestamp() {
  const DeliveryTable::Oldest oldest = core_.table.OldestDue();
  first_fell_due_ms_ = oldest.fell_due_ms;
  const int64_t offset = oldest.undelayed_offset;
  if (offset >= core_.end_offset()) {
    oldest_offset_ = oldest_ms_ = -1;
    return;
  }
  if (std::exchange(oldest_offset_, offset) == offset) return;
  const auto on_read = [this, offset](const Result<FetchResult>& read) {
    if (offset != oldest_offset_) return;
    if (!read.ok() || read->batches.empty()) {
      oldest_offset_ = -1;  // so that it is read again
      return;
    }
    const auto header = storage::ReadBatchHeader(read->batches.front().bytes.view());
    oldest_ms_ = header.ok() ? header->max_timestamp_ms : -1;
  };
  core_.read({.offset = offset, .max_bytes = 1}, core_.lifetime().Guard(on_read));
}

QueueBacklog BacklogTracker::Backlog() const {
  constexpr int64_t kWorkersRememberedUs = 60'000'000;
  const DeliveryTable& table = core_.table;
  const QueueState& applied = core_.applied();
  const ClockReading now{core_.executor().NowUs(), core_.partition.context().DateMs()};
  QueueBacklog backlog{.queue = applied.name,
                       .topic = core_.partition.where().topic,
                       .partition = core_.partition.where().partition,
                       .start_offset = table.start_offset(),
                       .end_offset = core_.end_offset(),
                       .waiting = Waiting() + table.records(RecordState::kBehindKey),
                       .in_flight = table.records(RecordState::kAcquired),
                       .delayed = table.records(RecordState::kDelayed),
                       .dying = table.records(RecordState::kArchiving),
                       .dead = applied.dead.index().offsets,
                       .accepted_total = applied.accepted_total,
                       .dead_total = applied.dead_total,
                       .lost_total = applied.lost_total,
                       .lost_ago_ms = lost_us_ ? (now.us - *lost_us_) / 1000 : -1};
  backlog.held_back = std::max<int64_t>(
      0, core_.partition.state().high_watermark() - std::max(core_.end_offset(), table.next()));
  backlog.behind_key = table.records(RecordState::kBehindKey);
  backlog.has_workers =
      backlog.in_flight > 0 || (asked_us_ && now.us - *asked_us_ < kWorkersRememberedUs);
  if (backlog.waiting + backlog.in_flight > 0) {
    const int64_t since_ms = std::min({now.date_ms, oldest_ms_ >= 0 ? oldest_ms_ : now.date_ms,
                                       first_fell_due_ms_.value_or(now.date_ms)});
    backlog.oldest_age_ms = now.date_ms - since_ms;
  }
  if (Waiting() > 0 && has_waiting_) backlog.stalled_ms = (now.us - progress_us_) / 1000;
  return backlog;
}

}  // namespace jangada::server::queues
