// ChooseTrim: how much of a log's front may be dropped from the disk. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::server {

/// From where on a log keeps its entries.
struct TrimPoint {
  raft::Index first_index = 0;  // the first entry kept
  int64_t next_offset = 0;      // of the first record from there on
  friend bool operator==(const TrimPoint&, const TrimPoint&) = default;
};

struct TrimRange {
  raft::Index first_index = 1;   // of the entries held now
  raft::Index applied = 0;       // a checkpoint covers everything up to here
  int64_t log_start_offset = 0;  // records from here on must stay readable
  int64_t next_offset = 0;       // of the first record after `applied`
};

/// Entries of a log without records that stay for followers that are a little behind.
inline constexpr raft::Index kKeptCommands = 1000;

/// The furthest point before which neither a readable record nor an unapplied entry lies; exact to
/// a sparse row. nullopt: nothing can go.
std::optional<TrimPoint> ChooseTrim(const std::vector<storage::SparseRow>& rows,
                                    const TrimRange& range);

}  // namespace jangada::server
