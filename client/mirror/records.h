// The records of the batches that a mirror compares. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "storage/record_batch/record_batch.h"

namespace jangada::client::mirror {

/// At the offsets that the batch itself names. kCorruptRecord, kRecordTooLarge.
inline Result<std::vector<Record>> RecordsOf(const Bytes& batch) {
  constexpr size_t kMostExpandedBytes = 256 << 20;  // as much as a node stores
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(batch.view()));
  return storage::DecodeRecords(batch.view(), header.base_offset, kMostExpandedBytes);
}

/// Stands for the record where its bytes are not kept. It tells accidents apart, not forgeries.
inline size_t DigestOf(const Record& record) {
  constexpr size_t kOddFactor = 0x9e37'79b9'7f4a'7c15;
  auto digest = static_cast<size_t>(record.timestamp_ms);
  const auto add = [&digest]<class T>(const T& part) {
    digest = digest * kOddFactor + std::hash<T>()(part);
  };
  add(record.key);
  add(record.value);
  for (const RecordHeader& header : record.headers) add(header.key), add(header.value);
  return digest;
}

}  // namespace jangada::client::mirror
