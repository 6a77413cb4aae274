#include "server/partition/producer_budget.h"

#include <algorithm>

#include "server/replication/replica.h"

namespace jangada::server {

int ProducerBudget::pressure() const {
  const size_t used = used_bytes_;
  if (used >= limit_bytes_) return kFull;
  const auto thirty_seconds = static_cast<int>(used * 32 / limit_bytes_);
  return std::max(0, kFull - (32 - thirty_seconds));
}

int ProducerBudget::PressureOfGroup(const Replica& replica) const {
  int highest = pressure();
  if (!has_peers_) return highest;
  const raft::Membership members = replica.status().membership.membership;
  const std::lock_guard lock(mutex_);
  for (const auto& [node, peer] : peers_) {
    if (members.Contains(node)) highest = std::max(highest, peer.pressure);
  }
  return highest;
}

int64_t ProducerBudget::IdleUsAt(int pressure) {
  // The last two steps before the limit leave room for new producers until the next check.
  return kLeastIdleUs << std::max(0, kFull - 2 - pressure);
}

void ProducerBudget::OnPeerPressure(NodeId peer, int pressure) {
  const std::lock_guard lock(mutex_);
  peers_[peer] = {.pressure = pressure, .rounds_left = kPeerRounds};
  has_peers_ = true;
}

void ProducerBudget::AgePeers() {
  const std::lock_guard lock(mutex_);
  for (auto& [node, peer] : peers_) --peer.rounds_left;
  std::erase_if(peers_, [](const auto& one) { return one.second.rounds_left == 0; });
  has_peers_ = !peers_.empty();
}

}  // namespace jangada::server
