// ProducerExpiry: while its replica leads, it proposes that the partition forgets the idempotent
// producers that were idle for longer than the topic allows. On the partition's shard.
#pragma once

#include "server/partition/partition_core.h"
#include "server/partition/producers.h"

namespace jangada::server {

class ProducerExpiry {
 public:
  explicit ProducerExpiry(const PartitionCore& core) : core_(core) {}
  ~ProducerExpiry();
  ProducerExpiry(const ProducerExpiry&) = delete;
  ProducerExpiry& operator=(const ProducerExpiry&) = delete;

  void OnLeaderReady() { ArmTimer(); }
  void OnLeadershipLost();

 private:
  void ArmTimer();
  void CheckProducers();

  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();

  IdleProducers idle_producers_;
  Executor::TimerId timer_ = 0;  // set while this replica leads
};

}  // namespace jangada::server
