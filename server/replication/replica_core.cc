#include "server/replication/replica_core.h"

namespace jangada::server {

void ReplicaCore::Run(raft::Restored restored) {
  counters_ = Totals();
  ++counters_.starts;
  repairing_ = restored.repair;
  raft_ = std::make_unique<raft::Raft>(options_.raft, std::move(restored), NowTicks());
  phase_ = Phase::kRunning;
}

void ReplicaCore::Pause() {
  phase_ = Phase::kReloading;
  session_ = std::make_shared<bool>(true);
}

raft::Ticks ReplicaCore::NowTicks() const {
  const BatchedHeartbeats* batched = context_.batched_heartbeats;
  return TicksOf(batched == nullptr ? context_.executor.NowUs() : batched->clock().NowUs());
}

ReplicaCounters ReplicaCore::Totals() const {
  ReplicaCounters totals = counters_;
  if (raft_) {
    totals.elections_started += raft_->elections().started;
    totals.elections_won += raft_->elections().won;
  }
  return totals;
}

}  // namespace jangada::server
