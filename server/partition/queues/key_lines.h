// KeyLines: the unfinished records of each key of one partition, by ascending offset. It is the
// turn of a key's first record, unless another record of that key is locked. That happens only when
// the order is turned on for a running queue, and after a redrive. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/cluster/queue_view.h"

namespace jangada::server::queues {

/// Keys with the same hash share a line, which only makes their order stricter.
using KeyHash = uint64_t;

class KeyLines {
 public:
  struct Line {
    int64_t first_offset = 0;
    size_t records = 0;
  };

  size_t records() const { return keys_.size(); }
  bool Contains(int64_t offset) const { return keys_.contains(offset); }
  std::optional<int64_t> FirstOf(KeyHash key) const;
  /// True for a record that is in no line.
  bool HasTurn(int64_t offset) const;
  std::vector<int64_t> Within(OffsetRange offsets) const;
  /// The records that NoteLock has named, and that are still locked.
  std::vector<int64_t> NotedLocks() const;
  /// It visits all records.
  Line Longest() const;

  /// REQUIRES: the record is in no line.
  void Add(int64_t offset, KeyHash key);
  /// No record of its key has the turn until this lock ends. REQUIRES: the record is in a line.
  void NoteLock(int64_t offset);
  // These two return the record that has the turn now. REQUIRES: the record is in a line.
  std::optional<int64_t> EndLock(int64_t offset);
  std::optional<int64_t> Remove(int64_t offset);

 private:
  using Places = std::set<std::pair<KeyHash, int64_t>>;

  static std::optional<int64_t> FirstIn(const Places& places, KeyHash key);
  std::optional<int64_t> TurnOf(KeyHash key) const;

  // 1. `keys_` and `lines_` have the same records. 2. `locks_` has some of them.
  std::map<int64_t, KeyHash> keys_;
  Places lines_;
  Places locks_;
};

}  // namespace jangada::server::queues
