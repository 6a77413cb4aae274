// Transactions as a Client reports them: proto/jangada/v1/transaction.proto says more of what each
// field means. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jangada/cluster.h"

namespace jangada::client {

enum class TransactionState : uint8_t {
  kUnspecified,
  kEmpty,  // none has begun since the producer started
  kOngoing,
  kPrepareCommit,  // decided; some partitions have yet to learn it
  kPrepareAbort,
  kCompleteCommit,
  kCompleteAbort,
};

/// A transactional id, with its oldest transaction that has not ended everywhere, else its last.
struct TransactionView {
  std::string transactional_id;
  TransactionState state = TransactionState::kUnspecified;
  int64_t producer_id = -1;
  int32_t producer_epoch = 0;
  int64_t timeout_ms = 0;
  int64_t start_ms = -1;  // since 1970 UTC; -1: nothing is open
  int64_t open_ms = 0;
  /// Where it has not ended: those that the caller may describe, and in a list at most 10.
  std::vector<TopicPartition> partitions;
  int32_t partition_count = 0;
  int32_t coordinator = 0;
};

struct TransactionFilter {
  bool include_ended = false;  // also ids of which nothing is open
  int32_t limit = 1000;        // 1 to 10,000
};

struct TransactionListView {
  std::vector<TransactionView> transactions;  // those that are open longest first, then by id
  bool truncated = false;                     // there are more than the limit
  std::vector<int32_t> unanswered;            // nodes whose ids are missing
};

}  // namespace jangada::client
