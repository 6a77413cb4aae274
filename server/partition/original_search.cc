#include "server/partition/original_search.h"

#include <algorithm>

#include "base/check.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {

OriginalSearch::OriginalSearch(const ProducerBatch& batch, const Producers::Producer& producer,
                               int64_t log_start_offset)
    : batch_(batch), log_start_offset_(log_start_offset) {
  const auto index_of = [&batch](int32_t sequence) {
    return SequenceDistance(batch.sequence, sequence);
  };
  const int64_t last_index = index_of(producer.last().last_sequence);
  CHECK_GE(last_index, 0);
  repeated_records_ = static_cast<int32_t>(std::min<int64_t>(batch.count, last_index + 1));
  for (size_t i = producer.batches(); i-- > 0;) {
    const Producers::Appended& stored = producer.batch(i);
    if (index_of(stored.last_sequence) < 0) break;
    anchor_ = {.offset = stored.base_offset, .index = index_of(stored.sequence)};
    if (anchor_.index < batch.count) remembered_.push_back(stored.base_offset);
  }
  begin_ = anchor_.offset;
  BeginRange();
}

std::optional<OriginalSearch::Read> OriginalSearch::NextRead() const {
  // A read yields one entry, however small its limit.
  if (!remembered_.empty()) return Read{.offset = remembered_.back(), .max_bytes = 1};
  if (next_ >= end_ || searched_bytes_ >= kMaxSearchedBytes) return std::nullopt;
  return Read{.offset = next_, .max_bytes = kReadBytes};
}

void OriginalSearch::OnRead(const LogExcerpt& excerpt) {
  log_start_offset_ = std::max(log_start_offset_, excerpt.log_start_offset);
  size_t bytes = 0;
  for (const raft::Entry& entry : excerpt.entries) {
    bytes += entry.size();
    Examine(entry);
  }
  if (!remembered_.empty()) return remembered_.pop_back();
  searched_bytes_ += std::max(bytes, kReadBytes);
  if (excerpt.entries.empty()) return BeginRange();
  begin_ = std::min(begin_, excerpt.entries.front().base_offset);
  next_ = excerpt.entries.back().base_offset + excerpt.entries.back().record_count;
  if (next_ >= end_) BeginRange();
}

void OriginalSearch::Examine(const raft::Entry& entry) {
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
  if (!header.ok() || header->control() || header->producer_id != batch_.producer_id) return;
  if (header->producer_epoch > batch_.epoch) return;
  // The entry's count includes the records that compaction has removed; the header's does not.
  const int64_t index = SequenceDistance(batch_.sequence, header->base_sequence);
  if (header->producer_epoch < batch_.epoch || index + entry.record_count <= 0) {
    passed_ = true;
    return;
  }
  if (entry.base_offset < anchor_.offset) anchor_ = {.offset = entry.base_offset, .index = index};
  if (index < repeated_records_) originals_.emplace(entry.base_offset, entry);
}

void OriginalSearch::BeginRange() {
  next_ = end_;
  if (passed_ || anchor_.index <= 0) return;
  // Each record that the producer wrote between the originals and the anchor has taken an offset.
  const int64_t missing = std::min<int64_t>(anchor_.index, repeated_records_);
  const int64_t max_end = anchor_.offset - (anchor_.index - missing);
  range_length_ = max_end < begin_ ? missing : std::max(missing, 2 * range_length_);
  end_ = std::min(begin_, max_end);
  next_ = begin_ = std::max(end_ - range_length_, log_start_offset_);
}

std::vector<raft::Entry> OriginalSearch::Originals() const {
  std::vector<raft::Entry> entries;
  for (const auto& [offset, entry] : originals_) entries.push_back(entry);
  return entries;
}

}  // namespace jangada::server
