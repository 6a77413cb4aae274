// GroupLog: what the store keeps in memory of one group's log, enough to turn a write into rows and
// to check what is read, without reading. A few hundred bytes a group. GroupView is the part that
// readers see: immutable, replaced after each sync, so that no reader sees what is not yet durable.
#pragma once

#include <bitset>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"
#include "storage/rocks/db/rows.h"
#include "storage/sparse_index.h"

namespace jangada::storage {

struct GroupView {
  raft::Index first = 1;
  raft::Index last = 0;  // below `first`: no entry is held
  int64_t end_offset = 0;
  std::vector<raft::TermRun> terms;  // the first run may begin below `first`
  Stretch open;
  int64_t bytes = 0;  // of the entries in the stretches that are kept
  uint64_t revision = 0;
  raft::IndexRange rewritten = {};  // see Rewritten

  /// The term that the entry must have. REQUIRES: first <= index <= last.
  raft::Term TermOf(raft::Index index) const;
  /// All indices of the entry have its term. REQUIRES: it begins at `first` or later.
  bool HasTermOf(const raft::Entry& entry) const {
    return TermOf(entry.index) == entry.term &&
           (entry.span == 1 || TermOf(entry.first_index()) == entry.term);
  }
};

/// Owned by the writer's executor.
/// 1. Entries first..last.index are in the column family, and no others of this group.
/// 2. Closed stretches and `open` join: each begins where the one before ended; `open` ends at
/// last.index + 1. A gap lies within one stretch.
/// 3. terms covers first..last.index; memberships are the indices of the kMembership entries among
/// them.
struct GroupLog {
  raft::Index first = 1;
  raft::Position last;
  int64_t end_offset = 0;
  std::vector<raft::TermRun> terms;
  std::vector<raft::Index> memberships;
  Stretch open;
  LogStart start;          // as it was when the log last began anew, but for its first_index
  int64_t bytes_gone = 0;  // of the entries before the first stretch that is kept
  Rewritten rewritten;
  struct CheckpointEnd {
    raft::Position last;
    int64_t next_offset = 0;
  };
  std::optional<CheckpointEnd> checkpoint;
  /// Counts the writes of this process that gave entries other payloads.
  uint64_t revision = 0;
  bool damaged = false;
  bool forgot_votes = false;  // with `damaged`
  int64_t bulk_until_us = 0;  // so long after a large write its small ones are part of a bulk load

  bool empty() const { return last.index < first; }
  /// Of the entries in the stretches that are kept.
  int64_t bytes() const {
    return open.bytes_before + open.bytes - bytes_gone - rewritten.removed_bytes;
  }
  std::shared_ptr<const GroupView> View() const;
};

using GroupLogs = std::unordered_map<GroupId, GroupLog>;

/// The views of all groups: written by the writer, read by the readers. One of the two places of
/// the store where threads meet under a mutex (the other is the writer's queue); held for a look-up
/// only.
class ViewTable {
 public:
  /// Null: the store holds nothing of this group.
  std::shared_ptr<const GroupView> Find(GroupId group) const;
  void Set(GroupId group, std::shared_ptr<const GroupView> view);
  /// The store holds it no longer. WasErased is true from then on, also if it is held again.
  void SetErased(GroupId group);
  /// So is every group below `next` that it does not hold.
  void SetErasedBelow(GroupId next);
  bool WasErased(GroupId group) const;
  /// Ascending.
  std::vector<GroupId> Groups() const;

 private:
  static constexpr uint64_t kIdsOfBlock = 1024;

  mutable std::mutex mutex_;
  std::unordered_map<GroupId, std::shared_ptr<const GroupView>> views_;
  // One bit for each id, by block. Ids are given in order and remembered for ever, so a cluster
  // that has had ten million partitions takes under 2 MiB here.
  std::unordered_map<uint64_t, std::bitset<kIdsOfBlock>> erased_;
  GroupId erased_below_;
};

}  // namespace jangada::storage
