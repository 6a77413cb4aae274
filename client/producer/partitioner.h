// Which partition a record's key belongs to, by each of the rules of Kafka's clients. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "jangada/options.h"

namespace jangada::client {

/// nullopt: the record may go anywhere. REQUIRES: partitions > 0.
std::optional<int32_t> PartitionByKey(Partitioner partitioner,
                                      const std::optional<std::string>& key, int32_t partitions);

}  // namespace jangada::client
