// Dead letters (KIP-1191): the records that a queue writes to its dead-letter topic. Plain
// functions; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/record.h"
#include "server/partition/queues/commands.h"
#include "server/partition/requests.h"

namespace jangada::server::queues {

struct DeadRecord {
  enum class Copy : uint8_t { kNotWanted, kWhole, kCompressed, kTooLarge, kGone };
  int64_t offset = 0;
  Unfinished unfinished;
  std::string reason = {};  // as its worker gave it
  Copy copy = Copy::kNotWanted;
  Record record = {};  // with kWhole and kCompressed
};

struct DeadLetterOrigin {
  std::string queue;
  TopicPartition source;
};

/// An upper bound on the size of the dead letter in a batch.
size_t DeadLetterBytes(const DeadLetterOrigin& origin, const DeadRecord& dead);

/// Copies records from `batch` into the first entries of `wanted`, until `most_bytes` are copied,
/// and returns those entries. A record that exceeds `most_record_bytes` even when compressed is
/// marked kTooLarge. The cost grows with the uncompressed size of the batch.
Result<std::vector<DeadRecord>> CopyDeadRecords(const FetchedBatch& batch,
                                                std::vector<DeadRecord> wanted,
                                                size_t most_record_bytes, size_t most_bytes);

/// REQUIRES: there is a record.
Result<Bytes> BuildDeadLetters(const DeadLetterOrigin& origin,
                               const DeadLetterBatch& dead_letter_batch,
                               std::span<const DeadRecord> records);

}  // namespace jangada::server::queues
