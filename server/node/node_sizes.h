// The sizes that follow from a node's options and from what its machine allows. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "server/config/config.h"
#include "server/node/process/allowance.h"

namespace jangada::server {

struct ShardCounts {
  size_t shards = 1;
  size_t threads = 1;
};
ShardCounts CountShards(const Config& config, const Allowance& allowance);

/// Each worker may hold an expanded batch, so the memory bounds their number too.
size_t WorkerCount(const Allowance& allowance);
/// How many bytes may wait for the disk.
size_t BacklogBytes(const Allowance& allowance);
/// The limit of the ProducerBudget.
size_t ProducerBytes(const Allowance& allowance);

/// A cache of the default size follows the memory; one that the operator has sized does not.
Config FitCache(Config config, const Allowance& allowance);
std::function<LoadedConfig()> FitCache(std::function<LoadedConfig()> load,
                                       const Allowance& allowance);

/// The store takes 0 for "auto"; an operator who says 0 means "to the last byte".
int64_t MinFreeBytes(const Config& config);

}  // namespace jangada::server
