// What a partition is made with: its topic, its limits, and what it uses of its node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "base/workers.h"
#include "server/cluster/partition_view.h"
#include "server/cluster/topic_config.h"
#include "server/partition/duplicate_checker.h"
#include "server/partition/producer_budget.h"
#include "server/partition/queues/queue_host.h"
#include "server/partition/transaction_calls.h"
#include "server/replication/replica_options.h"

namespace jangada::server {

namespace bucket {
class Bucket;
}

struct PartitionOptions {
  TopicPartition where;
  ReplicaOptions replica;
  TopicConfig config;
  bool in_trash = false;                          // see Partition::UpdateTopic
  bool recreated = false;                         // a topic of this name was deleted lately
  int64_t retention_check_us = 5'000'000;         // how often a leader looks what retention removes
  int64_t producer_expiry_check_us = 60'000'000;  // ... and which producers were idle too long
  size_t max_producers = 10'000;  // remembered for idempotence; the same on every replica, for ever
  std::shared_ptr<ProducerBudget> producer_budget = {};  // the node's; null: it has none

  size_t max_fetch_waiters = 10'000;    // long polls; beyond it a fetch answers at once
  size_t max_waiting_bytes = 64 << 20;  // of batches that wait for others to be committed
  size_t max_recent_aborts = 64;  // in a leader's memory; earlier ones are read from the store
  int64_t max_transaction_timeout_ms = 900'000;              // that coordinators allow
  TransactionCalls* transaction_calls = nullptr;             // see Participant
  std::shared_ptr<DuplicateChecker> duplicate_checker = {};  // the node's; see RepeatedBatches
  Workers* workers = nullptr;               // the node's; null: the shard does all the work
  int64_t compaction_check_us = 5'000'000;  // how often a leader looks what is dirty
  int64_t min_dirty_bytes = 1 << 20;        // less is compacted only when it is old
  queues::QueueHost* queue_host = nullptr;  // null: the partition serves no queue
  std::shared_ptr<queues::QueueMemory> queue_memory = {};  // the node's; set with the host
  queues::LetterGate* letter_gate = nullptr;  // the node's; null: all dead letters may be written
  bucket::Bucket* bucket = nullptr;           // the node's; null: it has none
  Uuid topic_id = {};
  bool is_restored = false;  // from a bucket, now or earlier: producers may be older than its log
  bool awaits_restore = false;    // it serves once its log says that the restore has ended
  bool restores_locally = false;  // that restore downloads the chunks
  /// A batch that was appended before this date may have a wrong max timestamp in its header.
  std::function<int64_t()> headers_true_from_ms = [] { return INT64_MIN; };
};

}  // namespace jangada::server
