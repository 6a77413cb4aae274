// BatchProposer: the batches that this leader has proposed and not yet applied, each a "flight". It
// answers a batch's call once the batch is committed and applied, or its proposal has failed. The
// batches that repeated its sequence numbers meanwhile then go on. On the partition's shard.
#pragma once

#include <cstdint>
#include <set>

#include "server/partition/partition_core.h"
#include "server/partition/producers.h"
#include "server/partition/repeated_batches.h"
#include "server/partition/valid_batch.h"

namespace jangada::server {

class BatchProposer {
 public:
  explicit BatchProposer(const PartitionCore& core);
  BatchProposer(const BatchProposer&) = delete;
  BatchProposer& operator=(const BatchProposer&) = delete;

  /// These two judge by the log and the flights: see ProducersInFlight.
  Result<BatchVerdict> Check(const ProducerBatch& batch) const {
    return in_flight_.Check(state_.producers(), batch);
  }
  bool RepeatsSequence(const ProducerBatch& batch) const {
    return in_flight_.RepeatsSequence(state_.producers(), batch);
  }

  /// Returns the batch's base offset, and answers its call later. After an error the batch is not
  /// in the log, and its call is not answered.
  Result<int64_t> Propose(const ValidBatch& batch);
  /// Answers the batch's call once its records were compared with the committed ones.
  void AddRepetition(RepeatedBatch batch);
  /// The answer to a duplicate of a batch in the log.
  ProduceResult DuplicateOf(const Producers::Appended& original) const;

  void OnBatchApplied(const raft::Entry& entry);
  void OnLeadershipLost();

 private:
  void Acknowledge(uint64_t flight, bool repeatable, const Result<ProduceResult>& result,
                   ProduceCall& call);

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();

  ProducersInFlight in_flight_;
  RepeatedBatches repeated_;
  std::set<uint64_t> orphaned_flights_;  // their calls got kTimeout; their fate is still open
  uint64_t last_flight_ = 0;
};

}  // namespace jangada::server
