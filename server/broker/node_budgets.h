// NodeBudgets: the limits that all shards of a node share. So they do not grow with the number of
// shards, and one busy shard may use what the others leave. Any thread.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/demand_shares.h"
#include "server/replication/write_queue.h"

namespace jangada::server {

struct NodeLimits {
  size_t cache_bytes = 32 << 20;
  size_t backlog_bytes = 256 << 20;
  /// What a restart replays. Beyond it, the replicas with the most to replay write checkpoints.
  size_t replay_bytes = size_t{1} << 30;
};

struct NodeBudgets {
  explicit NodeBudgets(const NodeLimits& limits = {}, size_t shards = 1)
      : cache(limits.cache_bytes, shards),
        backlog(limits.backlog_bytes),
        max_replay_bytes(limits.replay_bytes) {}

  DemandShares cache;
  WriteBacklog backlog;
  const size_t max_replay_bytes;
  std::atomic<size_t> replay_bytes = 0;  // as each shard last reported it
};

}  // namespace jangada::server
