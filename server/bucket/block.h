// Blocks: runs of a partition's batches, as chunks and tails hold them. Each batch keeps its bytes,
// its offsets and its term. The encoding never changes silently: docs/internals/storage-format.md.
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "raft/types.h"

namespace jangada::server::bucket {

inline int64_t EndOf(const raft::Entry& entry) { return entry.base_offset + entry.record_count; }

/// REQUIRES: it is a kRecords entry.
void AppendToBlock(const raft::Entry& entry, std::string* block);

/// Entries without an index, which share the block's memory. nullopt: the block is damaged.
std::optional<std::vector<raft::Entry>> DecodeBlock(const Bytes& block, uint32_t crc);

}  // namespace jangada::server::bucket
