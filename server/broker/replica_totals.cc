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
  dirty_bytes += other.dirty_bytes;
  longest_cleaning_pending_us =
      std::max(longest_cleaning_pending_us, other.longest_cleaning_pending_us);
  last_cleaned_ms = std::max(last_cleaned_ms, other.last_cleaned_ms);
  failed_cleanings += other.failed_cleanings;
  classic_groups += other.classic_groups;
  consumer_groups += other.consumer_groups;
  group_members += other.group_members;
  counters.Add(other.counters);
  cache.Add(other.cache);
  for (const auto& [peer, lag] : other.peers) peers[peer].Add(lag);
  partitions.insert(partitions.end(), other.partitions.begin(), other.partitions.end());
  queues.insert(queues.end(), other.queues.begin(), other.queues.end());
  queues = SumByTopic(std::move(queues));
  mirrors.insert(mirrors.end(), other.mirrors.begin(), other.mirrors.end());
}

}  // namespace jangada::server
