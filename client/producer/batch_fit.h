// Makes a batch of records that are too large as they are, but fit their topic when compressed.
// Pure; any thread.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "jangada/record.h"

namespace jangada::client {

/// Nodes refuse a batch whose records are larger than so many times the topic's limit.
inline constexpr size_t kMostExpansion = 16;

/// The records as one batch of at most `max_bytes`, in the first form that fits: plain, gzip, which
/// every client reads, or zstd. nullopt: none does. REQUIRES: there are records.
std::optional<Bytes> BatchWithin(size_t max_bytes, std::span<const Record> records,
                                 bool transactional = false);

}  // namespace jangada::client
