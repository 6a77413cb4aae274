// The sizes that follow from a node's options and from what its machine allows. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "server/config/config.h"
#include "server/node/process/allowance.h"

namespace jangada::server {

size_t ShardCount(const Config& config, const Allowance& allowance);
/// One for each shard. But on two cores the default shards share a thread, and with it each message
/// to a peer: the log writer and gRPC need the other core anyway. They stay two, because limits
/// count by shard, and nodes batch their heartbeats only if they have the same number.
size_t ShardThreadCount(const Config& config, const Allowance& allowance);

/// A cache of the default size follows the memory; one that the operator has sized does not.
Config FitCache(Config config, const Allowance& allowance);
std::function<LoadedConfig()> FitCache(std::function<LoadedConfig()> load,
                                       const Allowance& allowance);

/// The store takes 0 for "auto"; an operator who says 0 means "to the last byte".
int64_t MinFreeBytes(const Config& config);

}  // namespace jangada::server
