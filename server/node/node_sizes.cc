#include "server/node/node_sizes.h"

#include <algorithm>
#include <utility>

namespace jangada::server {

size_t ShardCount(const Config& config, const Allowance& allowance) {
  return config.shards > 0 ? static_cast<size_t>(config.shards) : allowance.processors;
}

size_t ShardThreadCount(const Config& config, const Allowance& allowance) {
  return config.shards == 0 && allowance.processors == 2 ? 1 : ShardCount(config, allowance);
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
