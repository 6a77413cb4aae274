// RepeatedBatches: the batches at a partition's leader that repeat sequence numbers, until they are
// answered. A batch is called a duplicate only after its records were compared with the log's,
// because clients do reuse sequence numbers: librdkafka after an abort, and a forked process.
//
// Only committed records are compared, so a batch first waits for its originals in flight: a leader
// that was replaced must not refuse it for records that never enter the log. On the partition's
// shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/compact_queue.h"
#include "base/executor.h"
#include "server/partition/duplicate_checker.h"
#include "server/partition/partition_state.h"
#include "server/partition/produce_call.h"
#include "server/partition/producers.h"

namespace jangada::server {

class Replica;

struct RepeatedBatch {
  Bytes bytes;
  ProducerBatch producer;
  std::shared_ptr<ProduceCall> call;
  /// The answer if the records are equal: a result where the batch has the borders of a remembered
  /// one, else the error that its sequence numbers deserve.
  Result<ProduceResult> answer_if_equal = ProduceResult();
  int64_t transaction_first_offset = 0;  // see DuplicateChecker::Job
};

class RepeatedBatches {
 public:
  struct Context {  // all outlive it
    Executor& shard;
    const TopicPartition& where;
    const PartitionState& state;
    Replica* replica = nullptr;
    std::shared_ptr<DuplicateChecker> checker;  // null: the shard itself compares
    size_t max_bytes = 0;                       // of the batches that it holds
  };

  explicit RepeatedBatches(Context context) : context_(std::move(context)) {}

  /// Answers the batch's call, in the end. `flight`: the last proposal that holds records with its
  /// sequence numbers; 0: all of them are applied.
  void Add(RepeatedBatch batch, uint64_t flight);
  /// REQUIRES: where `result` is OK, the flight is the last entry that was applied.
  void OnFlightEnded(uint64_t flight, const Result<ProduceResult>& result);
  /// Answers the batches that wait for their comparison. The others end with their flights.
  void OnLeadershipLost();

 private:
  struct Queued {
    RepeatedBatch batch;
    std::optional<OriginalSearch> search;  // nullopt: the checker has it
  };

  bool MakeRoom(size_t bytes);
  void Enqueue(RepeatedBatch batch);
  void SubmitNext();
  void Read(OriginalSearch::Read read, Callback<Result<LogExcerpt>> done);
  void OnChecked(const Result<DuplicateFinding>& finding);
  Result<ProduceResult> AnswerFor(const RepeatedBatch& batch, DuplicateFinding finding);
  Error Refusal(ErrorCode code, const ProducerBatch& batch, std::string_view reason,
                std::string_view consequence);
  void Answer(const RepeatedBatch& batch, Result<ProduceResult> answer);

  Context context_;

  // 1. bytes_ is the cost of all batches in awaiting_ and queue_.
  // 2. The checker has at most one batch, the first of queue_.
  std::multimap<uint64_t, RepeatedBatch> awaiting_;  // by the flight that they wait for
  CompactQueue<Queued> queue_;
  size_t bytes_ = 0;

  int64_t next_log_line_us_ = 0;
  std::shared_ptr<bool> life_ = std::make_shared<bool>(true);
};

}  // namespace jangada::server
