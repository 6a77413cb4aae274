// ProducerExpiry: while its replica leads, it proposes that the partition forgets the idempotent
// producers that were idle for longer than the topic allows, or than the budgets of the group's
// nodes do. On every replica it charges the node's budget for the producers. On the partition's
// shard.
#pragma once

#include "server/partition/idle_producers.h"
#include "server/partition/partition_core.h"
#include "server/partition/producer_budget.h"

namespace jangada::server {

class ProducerExpiry {
 public:
  explicit ProducerExpiry(const PartitionCore& core) : core_(core) {}
  ~ProducerExpiry();
  ProducerExpiry(const ProducerExpiry&) = delete;
  ProducerExpiry& operator=(const ProducerExpiry&) = delete;

  /// The state may have changed, or the topic has entered or left the trash.
  void ChargeBudget();
  void OnLeaderReady() { ArmTimer(); }
  void OnLeadershipLost();

 private:
  void ArmTimer();
  void CheckProducers();

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();
  ProducerBudget* const budget_ = core_.options().producer_budget.get();

  ProducerBudget::Charge charge_{budget_};
  IdleProducers idle_producers_;
  Executor::TimerId timer_ = 0;  // set while this replica leads
};

}  // namespace jangada::server
