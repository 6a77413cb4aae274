// Row salvage: RocksDB refuses a whole block of a table for one flipped bit, but each row of
// `entries` has a checksum of its own, which covers its key. So the other rows of the block are
// still sound copies. RocksDB can read without checking, but then trusts the damaged block's
// offsets; here the block is read from the file, and nothing in it is trusted. Blocks; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"

namespace jangada::storage {

/// The row of that entry, if it is sound and lies in the block that RocksDB's `failure` names.
/// RocksDB names it in words only; where they change, nothing is salvaged.
std::optional<std::string> SalvageRow(const std::string& failure, GroupId group, raft::Index index);
/// The indices that the group's keys in that block seem to have, ascending. Some may be wrong.
std::vector<raft::Index> GuessIndices(const std::string& failure, GroupId group);
/// The number of the table that `failure` names.
std::optional<uint64_t> FailedTable(const std::string& failure);

}  // namespace jangada::storage
