// What a replica is made with: its options, and what it uses of its shard and its node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/executor.h"
#include "raft/raft.h"
#include "server/cluster/cluster_clock.h"
#include "server/replication/batched_heartbeats.h"
#include "server/replication/transport.h"
#include "storage/log_store.h"

namespace jangada::storage {
class Cleaner;
class EntryCache;
}  // namespace jangada::storage

namespace jangada::server {

class ElectionQueue;
class WriteBacklog;

struct ReplicaOptions {
  GroupId group;
  raft::Options raft;
  int64_t tick_us = 10'000;
  size_t checkpoint_every_bytes = 64 << 20;
  int64_t proposal_timeout_us = 30'000'000;  // then the fate is unknown: kTimeout
  /// replicas[0] of its partition: campaigns at once when the group is new.
  bool preferred = false;
  /// The log start offset moved: what lies below it is dropped from the disk, but no more often
  /// than this.
  int64_t trim_interval_us = 10'000'000;
  /// For tests, in place of the node's own: the limit of its shard's ElectionQueue.
  std::optional<size_t> max_elections = {};
};

/// What a replica needs of its surroundings; all outlive it.
struct ReplicaContext {
  Executor& executor;  // its shard
  storage::LogStore& store;
  storage::EntryCache& cache;  // the shard's own
  Transport& transport;
  WriteBacklog& backlog;  // the node's
  BatchedHeartbeats* batched_heartbeats =
      nullptr;  // the shard's; without them every group sends its own heartbeats
  const ClusterClock* date = nullptr;   // the node's; without it the shard's own clock is believed
  ElectionQueue* elections = nullptr;   // the shard's; without it no campaign waits
  storage::Cleaner* cleaner = nullptr;  // the node's; without it no log is cleaned here

  /// Whether what is old may be deleted now: never by a clock that most nodes contradict.
  bool MayDeleteByAge() const { return date == nullptr || date->IsAgreed(executor); }
  /// For stamps: milliseconds since 1970.
  int64_t DateMs() const { return date == nullptr ? executor.WallNowMs() : date->NowMs(executor); }
  /// The same, but within a second of most nodes' clocks where those are known.
  int64_t AgreedDateMs() const {
    return date == nullptr ? DateMs() : date->AgreedNowMs(executor).value_or(DateMs());
  }
};

}  // namespace jangada::server
