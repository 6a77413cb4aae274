#include "server/broker/replica_totals.h"

#include <iterator>

namespace jangada::server {

void ReplicaTotals::Add(const ReplicaTotals& other) {
  replicas += other.replicas;
  leaders += other.leaders;
  leaderless += other.leaderless;
  repairing += other.repairing;
  behind += other.behind;
  replay_bytes += other.replay_bytes;
  waiting_fetches += other.waiting_fetches;
  transactional_ids += other.transactional_ids;
  open_transactions += other.open_transactions;
  oldest_transaction_us = std::max(oldest_transaction_us, other.oldest_transaction_us);
  counters.Add(other.counters);
  cache.Add(other.cache);
  for (const auto& [peer, lag] : other.peers) peers[peer].Add(lag);
  partitions.insert(partitions.end(), other.partitions.begin(), other.partitions.end());
}

}  // namespace jangada::server
