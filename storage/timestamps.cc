#include "storage/timestamps.h"

#include <algorithm>

#include "storage/record_batch/record_batch.h"

namespace jangada::storage {

int64_t MaxTimestampMs(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords) return -1;
  const Result<BatchHeader> header = ReadBatchHeader(entry.payload.view());
  return header.ok() && !header->control() ? header->max_timestamp_ms : -1;
}

int64_t NewestRecordMs(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords) return -1;
  const Result<BatchHeader> header = ReadBatchHeader(entry.payload.view());
  if (!header.ok() || header->control()) return -1;
  const auto records = DecodeRecords(entry.payload.view(), entry.base_offset);
  if (!records.ok()) return header->max_timestamp_ms;
  int64_t newest_ms = -1;
  for (const Record& record : *records) newest_ms = std::max(newest_ms, record.timestamp_ms);
  return newest_ms;
}

Result<OffsetAndTime> FirstRecordAtOrAfter(const raft::Entry& entry, int64_t timestamp_ms) {
  if (MaxTimestampMs(entry) < timestamp_ms) return OffsetAndTime{};
  TRY_ASSIGN(const std::vector<Record> records,
             DecodeRecords(entry.payload.view(), entry.base_offset));
  for (const Record& record : records) {
    if (record.timestamp_ms >= timestamp_ms)
      return OffsetAndTime{record.offset, record.timestamp_ms};
  }
  return OffsetAndTime{};
}

}  // namespace jangada::storage
