#include "server/partition/queues/due_dates.h"

#include <algorithm>
#include <charconv>

#include "base/coding.h"
#include "server/cluster/queue_config.h"
#include "storage/record_batch/records.h"

namespace jangada::server::queues {
namespace {

/// A worker needs time to take a job that has become due. Without this margin a job for "in seven
/// days" would race with the default retention.
int64_t MarginBeforeRetentionMs(int64_t retention_ms) {
  constexpr int64_t kLongestMarginMs = 60'000;
  return std::min(retention_ms / 10, kLongestMarginMs);
}

}  // namespace

int64_t DueDateOf(const storage::RecordView& record) {
  ByteReader in(record.headers);
  int64_t due_ms = 0;
  for (int32_t i = 0; i < record.header_count; ++i) {
    const std::string_view name = in.Take(static_cast<size_t>(in.Varint()));
    const std::string_view value = in.Take(static_cast<size_t>(std::max<int64_t>(in.Varint(), 0)));
    if (name != kDeliverAtHeader) continue;
    const auto [end, error] = std::from_chars(value.begin(), value.end(), due_ms);
    if (error != std::errc() || end != value.end()) due_ms = 0;
  }
  return due_ms;
}

/// A record without a timestamp is deleted with the next one that has one, which may come now.
int64_t DueDateLimit::AgeWhenDueMs(int64_t timestamp_ms, int64_t due_ms) const {
  return due_ms - (timestamp_ms < 0 ? now_ms_ : timestamp_ms);
}

bool DueDateLimit::Allows(int64_t timestamp_ms, int64_t due_ms) const {
  if (retention_ms_ < 0 || due_ms <= now_ms_) return true;
  return AgeWhenDueMs(timestamp_ms, due_ms) <=
         retention_ms_ - MarginBeforeRetentionMs(retention_ms_);
}

std::string DueDateLimit::Explain(int64_t timestamp_ms, int64_t due_ms) const {
  return "would be " + std::to_string(AgeWhenDueMs(timestamp_ms, due_ms)) +
         " ms old when it is due, and the topic's retention.ms of " +
         std::to_string(retention_ms_) + " would delete it before a worker has had time to take it";
}

void DueDateCheck::Add(const storage::RecordView& record, int64_t timestamp_ms) {
  if (stamps_on_append_) timestamp_ms = -1;
  const int64_t due_ms = DueDateOf(record);
  if (limit_.Allows(timestamp_ms, due_ms)) return;
  if (refused_++ == 0) first_explanation_ = limit_.Explain(timestamp_ms, due_ms);
  if (places_.size() < storage::StampCheck::kMostFound) places_.push_back(record.offset_delta);
}

Error DueDateCheck::Refusal() const {
  return {ErrorCode::kInvalidArgument,
          "record " + std::to_string(places_.front()) + " of the batch " + first_explanation_ +
              ": nothing was written; raise retention.ms, or give its header " +
              std::string(kDeliverAtHeader) + " an earlier time, in milliseconds since 1970"};
}

}  // namespace jangada::server::queues
