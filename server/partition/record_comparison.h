// Compares a batch that repeats sequence numbers with the stored batches that have those numbers:
// keys, values and headers, record by record. Timestamps, compression, the borders of batches and
// headers behind the stored ones do not count, because clients change them when they retry. A pure
// function that decompresses, so it never runs on a shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/result.h"
#include "raft/types.h"

namespace jangada::server {

/// Once the stored batches have expanded to this size, no further one is compared.
inline constexpr size_t kMaxComparedBytes = 256 << 20;

struct RecordComparison {
  bool differs = false;       // a stored record has other content under the same sequence number
  int32_t equal_records = 0;  // that were found before such a record
};

/// Ignores the records below `log_start_offset`, whose content may have been erased.
/// kCorruptRecord: a stored batch cannot be decoded.
/// REQUIRES: `batch` is valid; `originals` are batches of its producer and epoch, in log order.
Result<RecordComparison> CompareRecords(std::string_view batch,
                                        std::span<const raft::Entry> originals,
                                        int64_t log_start_offset);

}  // namespace jangada::server
