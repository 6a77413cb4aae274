// What one shard's partitions add up to, as plain values at one moment, and how many of the
// replicas that a node should have are as they should be.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "server/cluster/mirror_state.h"
#include "server/cluster/queue_view.h"
#include "server/replication/replica_stats.h"
#include "storage/store_stats.h"

namespace jangada::server {

struct ReplicaTotals {
  size_t replicas = 0;
  size_t leaders = 0;     // and ready to serve
  size_t leaderless = 0;  // know no leader
  size_t repairing = 0;
  size_t behind =
      0;  // more than kSmallLagEntries of what they know to be committed are not applied
  size_t replay_bytes = 0;
  size_t waiting_fetches = 0;
  size_t transactional_ids = 0;
  size_t open_transactions = 0;
  int64_t oldest_transaction_us = 0;
  int64_t dirty_bytes = 0;
  int64_t longest_cleaning_pending_us = 0;
  int64_t last_cleaned_ms = 0;
  size_t failed_cleanings = 0;
  size_t classic_groups = 0;
  size_t consumer_groups = 0;
  size_t group_members = 0;
  /// Of the replicas that are here and of those that were removed: never goes back.
  ReplicaCounters counters;
  storage::CacheStats cache;
  std::map<NodeId, PeerLag> peers;
  std::vector<PartitionGauges> partitions;  // only if asked for
  std::vector<QueueBacklog> queues;         // one sum for each queue and topic
  std::vector<MirrorSum> mirrors;           // one for each topic and shard

  void Count(const ReplicaVitals& vitals) {
    ++replicas;
    if (vitals.leads) ++leaders;
    if (!vitals.has_leader) ++leaderless;
    if (vitals.repairing) ++repairing;
    if (vitals.lag_entries > kSmallLagEntries) ++behind;
    replay_bytes += vitals.replay_bytes;
    waiting_fetches += vitals.waiting_fetches;
    transactional_ids += vitals.transactional_ids;
    open_transactions += vitals.open_transactions;
    oldest_transaction_us = std::max(oldest_transaction_us, vitals.oldest_transaction_us);
    dirty_bytes += vitals.dirty_bytes;
    longest_cleaning_pending_us = std::max(longest_cleaning_pending_us, vitals.cleaning_pending_us);
    last_cleaned_ms = std::max(last_cleaned_ms, vitals.last_cleaned_ms);
    if (vitals.cleaning_failed) ++failed_cleanings;
    classic_groups += vitals.classic_groups;
    consumer_groups += vitals.consumer_groups;
    group_members += vitals.group_members;
  }
  void Add(const ReplicaTotals& other);
};

/// Of the replicas that the cluster placed on a node. Each counts once, as the first that applies.
struct ReplicaTally {
  size_t expected = 0;
  size_t missing = 0;     // not started
  size_t repairing = 0;   // damaged
  size_t joining = 0;     // new here, and being copied
  size_t leaderless = 0;  // know no leader
  size_t behind = 0;      // have many committed entries left to apply

  bool in_sync() const { return missing + repairing + joining + leaderless + behind == 0; }
  void Add(const ReplicaTally& other) {
    expected += other.expected;
    missing += other.missing;
    repairing += other.repairing;
    joining += other.joining;
    leaderless += other.leaderless;
    behind += other.behind;
  }
};

}  // namespace jangada::server
