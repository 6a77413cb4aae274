// Stretches: the log of a group is cut into stretches of about 64 KiB. Each closed one leaves a
// sparse row, by which an offset, a time and a size are found without reading the log. Plain
// values; any thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raft/types.h"
#include "storage/log_store.h"

namespace jangada::storage {

/// A stretch is closed by the entry that brings it to this many bytes of Entry::size().
inline constexpr int64_t kSparseBytes = 64 << 10;

struct Stretch {
  raft::Index first = 1;          // of its entries
  raft::Index next = 1;           // after its entries; == first: it is empty
  int64_t base_offset = 0;        // of its first entry
  int64_t end_offset = 0;         // after its last entry
  int64_t bytes_before = 0;       // of all entries of the group before it, as they were appended
  int64_t bytes = 0;              // of its own, as they are now
  int64_t max_timestamp_ms = -1;  // over the whole log up to its end
  /// What rewrites took from a closed stretch. So `bytes_before` of later ones never changes.
  int64_t removed_bytes = 0;

  friend bool operator==(const Stretch&, const Stretch&) = default;

  bool empty() const { return next == first; }
  void Add(const raft::Entry& entry, int64_t max_timestamp) {
    if (empty() && entry.type != raft::EntryType::kGap) base_offset = entry.base_offset;
    next = entry.index + 1;
    end_offset = entry.base_offset + entry.record_count;
    bytes += static_cast<int64_t>(entry.size());
    max_timestamp_ms = std::max(max_timestamp_ms, max_timestamp);
  }
  /// The empty stretch that follows this one.
  Stretch Next() const {
    const int64_t appended = bytes_before + bytes + removed_bytes;
    return {next, next, end_offset, end_offset, appended, 0, max_timestamp_ms};
  }
  SparseRow row() const { return {base_offset, first, max_timestamp_ms, bytes_before}; }
};

}  // namespace jangada::storage
