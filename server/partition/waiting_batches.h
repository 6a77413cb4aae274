// WaitingBatches: the batches that cannot be proposed yet, in the order in which they came. All
// batches wait while too much is uncommitted, and while this replica is about to lead or to hand
// over. Refusing one and taking the next would reorder them, because a producer without idempotence
// sends the refused one again. A producer's batches are also held until its coordinator admits
// their transaction. PartitionOptions::max_waiting_bytes bounds both. On the partition's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "base/compact_queue.h"
#include "server/partition/participant.h"
#include "server/partition/partition_core.h"
#include "server/partition/valid_batch.h"

namespace jangada::server {

class WaitingBatches {
 public:
  /// Tries to append a batch whose turn has come.
  using Retry = std::function<AppendOutcome(const ValidBatch&)>;

  WaitingBatches(const PartitionCore& core, Participant& participant, Retry retry)
      : core_(core), participant_(participant), retry_(std::move(retry)) {}
  ~WaitingBatches();
  WaitingBatches(const WaitingBatches&) = delete;
  WaitingBatches& operator=(const WaitingBatches&) = delete;

  /// Held batches do not count: they keep no other producer waiting.
  bool empty() const { return queue_.empty(); }
  /// Answers kThrottled if too many bytes wait.
  void Add(ValidBatch batch);

  bool Holds(int64_t producer_id) const { return held_.contains(producer_id); }
  /// Asks the coordinator, and holds the batch until it answers. REQUIRES: it has a transaction.
  AppendOutcome Hold(const ValidBatch& batch);

  /// Retries the queue at the end of the turn, after the replica has noted what it applied.
  void ResumeSoon();
  /// Answers the queue with kNotLeader. Held batches end with the participant's questions.
  void RefuseAll();

 private:
  void ArmLookAgain();
  void LookAgain();
  void Resume();
  void Release(const TransactionClaim& asked, const Status& joined);

  // Constant after construction.
  const PartitionCore& core_;
  Participant& participant_;
  const Retry retry_;

  // 1. bytes_ is the size of all batches in queue_ and held_.
  // 2. The timer is set while queue_ has a batch.
  CompactQueue<ValidBatch> queue_;
  std::map<int64_t, std::vector<ValidBatch>> held_;  // by producer id
  size_t bytes_ = 0;
  Executor::TimerId timer_ = 0;
  bool resume_scheduled_ = false;
};

}  // namespace jangada::server
