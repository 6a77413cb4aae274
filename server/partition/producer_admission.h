// ProducerAdmission: whether a leader takes a batch of a producer that its log does not know. The
// nodes of the group must have memory for it (producer_budget.h). If the batch is not the
// producer's first, no earlier one may still be on its way (unknown_producers.h). On the
// partition's shard.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/timer.h"
#include "server/partition/partition_core.h"
#include "server/partition/producer_budget.h"
#include "server/partition/unknown_producers.h"

namespace jangada::server {

class ProducerAdmission {
 public:
  explicit ProducerAdmission(const PartitionCore& core) : core_(core) {}

  /// kThrottled: the producer is new, and must wait for memory.
  Status CheckRoom(const ProducerBatch& batch, const BatchVerdict& verdict);
  /// For a BatchOfUnknownProducer. kUnavailable: it must come again.
  Status AdmitUnknown(const ProducerBatch& batch);
  /// The producer is known from now on. If it is forgotten again, its tries begin anew.
  void OnProposed(const ProducerBatch& batch) { unknown_.Forget(batch); }

  void OnLeaderReady();
  /// These two on every replica, since each may lead next.
  void OnMembersChanged();
  void OnProducersExpired() { has_expired_producers_ = true; }

 private:
  bool FormerLeadersHoldNothing() const;
  void DropLapsedLater();

  // Constant after construction.
  const PartitionCore& core_;
  ProducerBudget* const budget_ = core_.options().producer_budget.get();

  UnknownProducers unknown_;
  ProducerBudget::Charge charge_{budget_};  // for unknown_
  Timer lapse_timer_{core_.executor()};     // runs while unknown_ has entries
  int64_t removed_members_matter_until_us_ = 0;
  bool has_expired_producers_ = false;
};

}  // namespace jangada::server
