// ValidBatch: a record batch between its validation and its proposal, and the outcomes of a step on
// that way. On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/cancellation_token.h"
#include "base/result.h"
#include "server/partition/participant.h"
#include "server/partition/produce_call.h"
#include "server/partition/producers.h"

namespace jangada::server {

struct ValidBatch {
  Bytes bytes;
  int32_t record_count = 0;
  std::optional<ProducerBatch> producer = {};
  std::shared_ptr<const CancellationToken> abandoned = {};  // see ProduceRequest
  std::shared_ptr<ProduceCall> call = {};
  std::shared_ptr<const TransactionClaim> transaction = {};
  std::optional<int64_t> expected_offset = {};

  bool IsAbandoned() const { return abandoned != nullptr && abandoned->cancelled(); }
};

enum class AppendOutcome : uint8_t {
  kAnswered,  // the batch's call has its answer
  kUnderWay,  // a proposal, a comparison or a question is under way, and answers the call later
  kMustWait,  // nothing was done: the caller keeps the batch, and tries again in order
};

inline AppendOutcome RefuseBatch(const ValidBatch& batch, const Error& error) {
  batch.call->Answer(error);
  return AppendOutcome::kAnswered;
}

/// Whether the cause of the refusal ends soon by itself, so that the batch may wait for that.
inline bool IsTransientRefusal(const Error& refusal) {
  return refusal.code == ErrorCode::kThrottled || refusal.code == ErrorCode::kUnavailable;
}

/// The answer to an abandoned batch.
inline Error BatchOvertaken() {
  return {ErrorCode::kUnavailable,
          "a batch before this one was refused: nothing was written; send both again, in order"};
}

}  // namespace jangada::server
