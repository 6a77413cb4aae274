// ConditionalWriter: appends to one partition only if it ends where the caller expects. Of several
// writers that name the same offset, exactly one is appended. So one writer can own a partition
// without a lock: whoever has missed a record is refused.
//
// It must end before its client. One thread at a time; calls block.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "jangada/client.h"
#include "jangada/record.h"

namespace jangada::client {

struct AppendOutcome {
  bool appended = false;
  /// If the records were appended: the offset behind them, which the next call expects. Else where
  /// the partition ends. Markers of transactions take offsets too.
  int64_t end_offset = 0;
};

class ConditionalWriter {
 public:
  ConditionalWriter(Client& client, TopicPartition where)
      : client_(client), where_(std::move(where)) {}
  ConditionalWriter(const ConditionalWriter&) = delete;
  ConditionalWriter& operator=(const ConditionalWriter&) = delete;

  /// Appends all records as one batch at `expected_offset`, or none. A refusal is no error. A lost
  /// answer is asked for again, so a writer that has won is told so. kTimeout: the outcome is
  /// unknown; read the partition at that offset.
  /// Also kUnknownTopic, kRecordTooLarge, kInvalidArgument, kFailedPrecondition (a mirror).
  Result<AppendOutcome> AppendAt(int64_t expected_offset, const std::vector<Record>& records,
                                 int64_t timeout_ms);

 private:
  Client& client_;
  const TopicPartition where_;
  int64_t producer_id_ = -1;  // -1: the next call gets a new one
  int32_t sequence_ = 0;
};

}  // namespace jangada::client
