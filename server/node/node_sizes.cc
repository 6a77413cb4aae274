#include "server/node/node_sizes.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "server/broker/node_budgets.h"

namespace jangada::server {

ShardCounts CountShards(const Config& config, const Allowance& allowance) {
  constexpr size_t kMostDefaultShards = 8;  // beyond that, the one log writer is the limit
  if (const auto chosen = static_cast<size_t>(config.shards); chosen > 0) return {chosen, chosen};
  // On one thread the shards share each message to a peer, and the log writer and gRPC need the
  // other core anyway.
  if (allowance.processors == 2) return {.shards = 2, .threads = 1};
  // Powers of two need few lanes of heartbeats between nodes that differ. They also spread each
  // node's leaders over all shards where an odd number of nodes take turns in leading.
  const size_t shards = std::bit_floor(std::min(allowance.processors, kMostDefaultShards));
  return {shards, shards};
}

size_t WorkerCount(const Allowance& allowance) {
  constexpr int64_t kMemoryPerWorker = 512 << 20;
  const auto affordable = static_cast<size_t>(allowance.memory_bytes / kMemoryPerWorker);
  return std::clamp<size_t>(std::min(allowance.processors, affordable), 2, 7) + 1;
}

size_t BacklogBytes(const Allowance& allowance) {
  return std::min(NodeLimits().backlog_bytes, static_cast<size_t>(allowance.memory_bytes / 8));
}

size_t ProducerBytes(const Allowance& allowance) {
  return static_cast<size_t>(allowance.memory_bytes / 8);
}

Config FitCache(Config config, const Allowance& allowance) {
  int64_t& bytes = config.storage.cache_bytes;
  if (bytes == Config().storage.cache_bytes) bytes = std::min(bytes, allowance.memory_bytes / 32);
  int64_t& remote = config.object_storage.cache_bytes;
  if (config.object_storage.has_bucket() && remote == Config().object_storage.cache_bytes) {
    remote = std::clamp<int64_t>(allowance.memory_bytes / 16, 32 << 20, remote);
  }
  return config;
}

std::function<LoadedConfig()> FitCache(std::function<LoadedConfig()> load,
                                       const Allowance& allowance) {
  if (!load) return nullptr;
  return [load = std::move(load), allowance] {
    LoadedConfig loaded = load();
    loaded.config = FitCache(std::move(loaded.config), allowance);
    return loaded;
  };
}

int64_t MinFreeBytes(const Config& config) {
  const int64_t bytes = config.storage.min_free_bytes;
  return bytes == Config::kAuto ? 0 : std::max<int64_t>(1, bytes);
}

}  // namespace jangada::server
