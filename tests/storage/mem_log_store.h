// MemLogStore: a LogStore in memory, for tests and the simulator. "The disk" is an Executor of the
// caller's: a write is synced when the disk runs its task, so that a test decides when a sync
// completes, and Crash() forgets every write that was not. It can also fail syncs, fill up and rot.
//
// Threads: the LogStore calls from any; what they do happens on the disk's executor, which owns the
// data. The rest of the methods are called on the disk's executor, or while nothing runs.
#pragma once

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "storage/disk/disk_space.h"
#include "storage/log_store.h"

namespace jangada::storage {

class MemLogStore final : public LogStore {
 public:
  explicit MemLogStore(Executor& disk) : disk_(disk) {}

  // ---- LogStore ----
  Result<std::vector<GroupState>> Load() override;
  bool may_have_lost_groups() const override { return lost_groups_; }
  void ForgetLostGroups(GroupId next, Executor& reply_to, Callback<Status> done) override;
  bool WasErased(GroupId group) const override;
  void Reload(GroupId group, Executor& reply_to, Callback<Result<GroupState>> done) override;
  void Persist(GroupWrite write, Executor& reply_to, Callback<Status> done) override;
  void Read(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
            Callback<Result<std::vector<raft::Entry>>> done) override;
  void ReadOffset(GroupId group, int64_t offset, raft::Index last, size_t max_bytes,
                  Executor& reply_to, Callback<Result<std::vector<raft::Entry>>> done) override;
  void FindTimestamp(GroupId group, int64_t timestamp_ms, raft::Index last, Executor& reply_to,
                     Callback<Result<OffsetAndTime>> done) override;
  void ReadSparse(GroupId group, Executor& reply_to,
                  Callback<Result<std::vector<SparseRow>>> done) override;
  void ReadAborted(GroupId group, int64_t offset, int64_t end_offset, Executor& reply_to,
                   Callback<Result<std::vector<AbortedTransaction>>> done) override;
  void ReadCheckpoint(GroupId group, Executor& reply_to,
                      Callback<Result<Checkpoint>> done) override;
  void Verify(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
              Callback<Result<Verified>> done) override;
  DamageTable& damage() override { return damage_; }
  std::vector<GroupId> Groups() const override;
  void RemoveDamagedStores(Executor& reply_to, Callback<Status> done) override {
    reply_to.Post([done = std::move(done)]() mutable { done({}); });
  }
  /// Memory keeps nothing that was deleted.
  void EraseDeleted(Executor& reply_to, Callback<Status> done) override {
    reply_to.Post([done = std::move(done)]() mutable { done({}); });
  }
  Usage usage() const override;
  std::optional<int64_t> LogBytes(GroupId group) const override;

  /// Reads of entries that came to the store so far.
  size_t reads() const { return reads_; }

  // ---- faults ----
  /// The power went: calls that the disk has not yet carried out never happen and are never
  /// answered.
  void Crash() {
    ++life_;
    for (const GroupId group : Groups()) damage_.Remove(group, {0, UINT64_MAX});
  }
  /// The checks of the entry or gap that holds `index` fail from now on. REQUIRES: it is held.
  void Rot(GroupId group, raft::Index index);
  /// Entries of the group that fail their checks, found or not.
  size_t rotten(GroupId group) const { return groups_.at(group).rotten.size(); }
  /// As a start that finds the last rows damaged: they are cut off, and the group is marked.
  /// REQUIRES: no checkpoint covers `first`.
  void LoseTail(GroupId group, raft::Index first);
  /// All groups are gone, and the store knows that it lost some.
  void LoseEverything();
  /// The next write fails with `error`. kDiskFull passes; after any other every write fails.
  void FailNextSync(Error error) { next_failure_ = std::move(error); }
  /// While full, writes with records answer kDiskFull and usage() refuses produce.
  void SetFull(bool full) { others_bytes_ = full ? disk_bytes_.load() : 0; }
  /// The disk has so many bytes, and others have taken all but `free` of what the store does not
  /// hold.
  void SetDisk(int64_t bytes, int64_t free) {
    disk_bytes_ = bytes;
    others_bytes_ = bytes - held_bytes_ - free;
  }
  /// ReadSparse and ReadAborted answer what is synced, and do not wait for the writes before them,
  /// as in a real store. REQUIRES: everything runs on one thread.
  void LetRowsPassWrites() { rows_pass_writes_ = true; }

 private:
  struct Group {
    raft::HardState hard_state;
    std::optional<Checkpoint> checkpoint;
    raft::Index first = 1;
    int64_t first_offset = 0;          // at which the entry or gap that holds `first` begins
    std::vector<raft::Entry> entries;  // from `first` on
    int64_t bytes = 0;                 // of `entries`
    int64_t bytes_before = 0;          // of the entries below `first`
    int64_t max_timestamp_before = -1;
    bool damaged = false;
    bool forgot_votes = false;
    CleanedMark cleaned;
    std::set<raft::Index> rotten;  // of a gap: its last index

    raft::Index last() const { return entries.empty() ? first - 1 : entries.back().index; }
    /// How many entries end below `index`.
    size_t CountBelow(raft::Index index) const {
      return std::ranges::lower_bound(entries, index, {}, &raft::Entry::index) - entries.begin();
    }
    /// The offset at which entries[at] begins.
    int64_t OffsetOf(size_t at) const;
    /// `index` lies in an entry that fails its checks.
    bool IsRotten(raft::Index index) const {
      return index >= first && index <= last() && rotten.contains(entries[CountBelow(index)].index);
    }
  };

  /// Posts `task` to the disk; it does not run if a crash comes first.
  void OnDisk(Callback<> task);
  Status Carry(GroupWrite& write);
  Status Apply(GroupWrite& write);
  static void TruncateFrom(Group* group, raft::Index first);
  /// If a gap holds `index` and the one before, it becomes two, the first ending at `offset`.
  static void SplitAt(Group* group, raft::Index index, int64_t offset);
  static void Append(Group* group, std::vector<raft::Entry> entries);
  /// LogBytes says from now on what the group holds.
  void NoteBytes(GroupId id);
  void DropBefore(Group* group, raft::Index first);
  void Replace(GroupId id, raft::Entry entry);
  /// Enters a rotten entry in the table of damage.
  Error NoteDamage(GroupId id, raft::Index index);
  GroupState StateOf(GroupId id, const Group& group) const;
  Result<std::vector<raft::Entry>> Take(GroupId id, raft::IndexRange range, size_t max_bytes,
                                        bool records_only);
  Result<std::vector<raft::Entry>> TakeFromOffset(GroupId id, int64_t offset, raft::Index last,
                                                  size_t max_bytes);
  std::vector<SparseRow> SparseOf(const Group& group) const;

  Executor& disk_;
  std::atomic<size_t> reads_ = 0;
  std::atomic<uint64_t> life_ = 0;  // crashes so far
  std::atomic<int64_t> disk_bytes_ = int64_t{1} << 40;
  std::atomic<int64_t> others_bytes_ = 0;
  std::atomic<int64_t> held_bytes_ = 0;  // of all logs
  DiskSpace space_{[this] {
                     const int64_t free = disk_bytes_ - others_bytes_ - held_bytes_;
                     return DiskSpace::Room{std::max<int64_t>(free, 0), disk_bytes_};
                   },
                   0};
  bool rows_pass_writes_ = false;
  std::atomic<bool> lost_groups_ = false;
  DamageTable damage_;

  // Owned by the disk's executor.
  std::map<GroupId, Group> groups_;
  std::optional<Error> next_failure_;
  std::optional<Error> failed_;  // final

  mutable std::mutex view_mutex_;     // guards what follows
  std::map<GroupId, int64_t> bytes_;  // of each group's log
  std::set<GroupId> erased_;
  GroupId erased_below_;  // so are those below it that it does not hold
};

}  // namespace jangada::storage
