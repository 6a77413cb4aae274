// DamageTable: the entries of a store that are known to be damaged and still wait for a sound copy.
// The store adds what its reads find, and removes an entry when it is replaced, truncated or
// trimmed. The table is in memory only: after a restart, reads and the scrubber find the damage
// again. Any thread; the mutex is held for one look-up.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"

namespace jangada::storage {

struct DamagedEntry {
  raft::Position position;
  /// nullopt: its row is damaged too, and its neighbours do not tell.
  std::optional<raft::EntryType> type;
  /// Its records lie within these offsets. Where `type` is known, both are exact.
  int64_t base_offset = 0;
  int64_t end_offset = 0;
  bool ends_exactly = true;
  /// Every member of the group has said that it has no sound copy.
  bool lost = false;
  /// The neighbours in its stretch that have no sound row either, and itself. Its offsets are those
  /// of them all. Empty: its own row is sound.
  raft::IndexRange hole = {};

  bool is_batch() const { return type == raft::EntryType::kRecords; }
  raft::IndexRange indices_of_hole() const {
    return hole.empty() ? raft::IndexRange{position.index, position.index} : hole;
  }
};

class DamageTable {
 public:
  /// About 25 MB. Beyond it a new entry takes another's place, which is found again later.
  static constexpr size_t kMaxEntries = 1 << 18;

  struct Totals {
    size_t damaged = 0;  // now, the lost ones included
    size_t lost = 0;
    // Since the store opened.
    uint64_t found = 0;
    uint64_t repaired = 0;
    uint64_t repaired_bytes = 0;
  };
  /// The lost entries of one group, from the first to the last.
  struct Loss {
    GroupId group;
    int64_t base_offset = 0;
    int64_t end_offset = 0;
    int64_t records = 0;
  };

  /// False: the entry is known already.
  bool Add(GroupId group, const DamagedEntry& entry);
  void Remove(GroupId group, raft::IndexRange range);
  void SetLost(GroupId group, raft::Index index, bool lost);
  void CountRepaired(size_t entries, size_t bytes);

  /// Takes no lock, so that a sound store pays nothing.
  bool empty() const { return size_ == 0; }
  std::optional<DamagedEntry> Find(GroupId group, raft::Index index) const;
  /// The group's first entry at or after `index`.
  std::optional<DamagedEntry> FindFrom(GroupId group, raft::Index index) const;
  /// The entries that may hold `offset`, and those that follow without a gap and are as lost as the
  /// first, as one entry with the first one's position.
  std::optional<DamagedEntry> FindRun(GroupId group, int64_t offset) const;
  /// The group's first `max_entries` lost ones from `from_offset` on, ascending.
  std::vector<DamagedEntry> Lost(GroupId group, int64_t from_offset, size_t max_entries) const;
  size_t CountOf(GroupId group) const;
  Totals totals() const;
  /// Of the `max_groups` lowest groups that have one.
  std::vector<Loss> Losses(size_t max_groups) const;

 private:
  using Key = std::pair<GroupId, raft::Index>;
  using Entries = std::map<Key, DamagedEntry>;

  /// REQUIRES: mutex_ is held.
  Entries::iterator Erase(Entries::iterator entry);

  mutable std::mutex mutex_;
  Entries entries_;
  Totals totals_;                 // but for `damaged`
  std::atomic<size_t> size_ = 0;  // of entries_
};

}  // namespace jangada::storage
