// EntryChecker: finds the damaged entries of a log, and tells what can be known of them. Unlike a
// read, it goes on behind damage. It blocks on the disk: on a reader thread, or on the syncer's
// executor where no write may come in between.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "storage/damage_table.h"
#include "storage/rocks/entries/rocks_reader.h"

namespace jangada::storage {

/// An entry that failed its checks. While writes go on that proves nothing: the log may have been
/// truncated or trimmed since the view was taken, or the entry replaced.
struct Suspect {
  raft::Index index = 0;
  std::vector<Extent> extents;  // that were read; empty: the row itself failed
  raft::Index span = 1;         // of the hole that begins with it, if it stands for all of that
};

/// Adds one suspect for each index of a short hole, and one for all of a long one.
void AddSuspects(raft::IndexRange hole, std::vector<Suspect>* suspects);

struct Inspection {
  raft::IndexRange entries;  // that were looked at
  size_t bytes = 0;
  std::vector<Suspect> suspects;  // ascending
};

class EntryChecker {
 public:
  /// `view` outlives the checker.
  EntryChecker(const RocksDb& db, GroupId group, const GroupView& view)
      : db_(db), reader_(db), group_(group), view_(view) {}

  /// Checks about `max_bytes` of the range, with the payloads as the device holds them.
  Result<Inspection> Inspect(raft::IndexRange range, size_t max_bytes) const;
  /// nullopt: a write explains the suspicion. REQUIRES: the view is current, and stays so.
  Result<std::optional<DamagedEntry>> Confirm(const Suspect& suspect) const;
  /// The next read of the entry's payload goes to the device.
  void DropCached(raft::Index index) const;

  struct Sum {
    Stretch stretch;
    /// The stretch's end offset is the one after this entry: all later rows are damaged.
    raft::Index exact_to = 0;
    std::vector<Suspect> suspects;
    std::optional<EntryRow> cut_gap = {};  // it goes on beyond `last`, and counts as damaged
  };
  /// Adds the entries from `stretch.next` to `last` to the stretch. Of a damaged one it adds what
  /// is known.
  Result<Sum> AddUp(const Stretch& stretch, raft::Index last) const;

 private:
  Status InspectPayloads(std::span<EntryRow> rows, std::vector<Suspect>* suspects) const;
  /// From the term runs, and from the sound rows around it in its stretch.
  Result<DamagedEntry> DescribeByNeighbours(raft::Index index) const;

  const RocksDb& db_;
  const RocksReader reader_;
  const GroupId group_;
  const GroupView& view_;
};

}  // namespace jangada::storage
