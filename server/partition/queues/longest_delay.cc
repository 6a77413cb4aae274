#include "server/partition/queues/longest_delay.h"

#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::server::queues {

void LongestDelay::Search() {
  const std::array candidates{core_.table.LastDue(), core_.table.OldestDelayed()};
  const bool has_longest = LongestMs().has_value();
  for (size_t i = 0; i < candidates.size(); ++i) {
    const DeliveryTable::Run* run = candidates.at(i);
    if (run == nullptr) continue;
    const Delayed delayed{run->offsets.first, run->value.until};
    if (std::exchange(read_.at(i), delayed) != delayed || !has_longest) Read(delayed);
  }
}

void LongestDelay::Read(const Delayed& delayed) {
  const auto on_read = [this, delayed](const Result<FetchResult>& read) {
    if (!read.ok() || read->batches.empty()) return;
    const auto header = storage::ReadBatchHeader(read->batches.front().bytes.view());
    if (!header.ok() || header->max_timestamp_ms < 0) return;
    const int64_t delay_ms = delayed.due_ms - header->max_timestamp_ms;
    if (delay_ms <= LongestMs().value_or(INT64_MIN)) return;
    longest_ = delayed;
    longest_ms_ = delay_ms;
  };
  core_.read({.offset = delayed.offset, .max_bytes = 1}, core_.lifetime().Guard(on_read));
}

std::optional<int64_t> LongestDelay::LongestMs() const {
  const auto runs = core_.table.Within({longest_.offset, longest_.offset + 1});
  const bool waits = !runs.empty() && runs.front().value.state == RecordState::kDelayed &&
                     runs.front().value.until == longest_.due_ms;
  return waits ? std::optional(longest_ms_) : std::nullopt;
}

bool LongestDelay::ExceedsRetention() const {
  const TopicConfig& topic = core_.partition.config();
  return topic.deletes_old && topic.retention_ms >= 0 && LongestMs() > topic.retention_ms;
}

}  // namespace jangada::server::queues
