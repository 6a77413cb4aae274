// LogStore: where the groups of a node keep their logs, hard states and checkpoints. One per node;
// RocksLogStore is the real one, MemLogStore the tests' (it can crash).
// tests/storage/log_store_contract runs against both.
//
// Threads: Persist, Read and the searches may be called from any executor; `done` is posted to the
// executor that the call names, never run inside the call. Writes of one group take effect in the
// order of the calls; a read sees every write of its group whose `done` has been posted.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/ids.h"
#include "base/result.h"
#include "raft/ready.h"
#include "raft/types.h"
#include "storage/damage_table.h"

namespace jangada::storage {

/// Everything that a group's log results in up to an index: from here a restart replays, and this
/// is what a follower behind the trimmed prefix gets. Kilobytes, not gigabytes: records are not in
/// it.
struct Checkpoint {
  raft::SnapshotMeta meta;
  int64_t next_offset = 0;       // of the first record after meta.last
  int64_t log_start_offset = 0;  // the lowest offset that may be read
  Bytes state;                   // the state machine's own encoding
  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

/// Never changes silently: docs/internals/storage-format.md. Carries a format version and a CRC.
Bytes EncodeCheckpoint(const Checkpoint& checkpoint);
/// kDataCorrupt or kUnsupportedVersion.
Result<Checkpoint> DecodeCheckpoint(std::string_view bytes);
/// An encoded membership that does not decode has a version of its own that is not known here.
bool IsNewerMembership(std::string_view bytes);

/// The last pass of the cleaner that this replica has finished. It is never sent with the log.
struct CleanedMark {
  int64_t clean_point = 0;  // no superseded and no aborted record is left below it
  /// The first tombstone or marker below that which a later delete horizon removes; -1: none.
  int64_t first_expiring = -1;
  int64_t ended_ms = 0;  // since 1970; 0: there was no pass
  int64_t duration_ms = 0;
  int64_t removed_records = 0;
  friend bool operator==(const CleanedMark&, const CleanedMark&) = default;
};

/// Appends of one group that may be under way together. Each that is given while another is
/// unanswered begins where the last one ends, and the group has no other write between them but
/// replacements. Once the store has refused one it refuses all later ones, so none is written that
/// builds on what is missing. Only the store uses its field.
struct AppendChain {
  bool is_broken = false;
};

/// One group's part of an atomic, synced write. The steps happen in the order of the fields.
struct GroupWrite {
  GroupId group;
  /// First: everything the group ever had is removed (its topic is gone, or it will be repaired).
  /// Where nothing comes after, WasErased is true from then on.
  bool erase = false;
  /// The group is made by this write, by a replica that joins it: it is marked as `damaged` with
  /// `forgot_votes`, for it may have been a member before.
  bool joins = false;
  std::optional<raft::HardState> hard_state;
  /// A checkpoint from the leader: replaces the checkpoint, and the log too unless keep_suffix
  /// (then the entries after checkpoint.meta.last stay).
  struct Install {
    Checkpoint checkpoint;
    bool keep_suffix = false;
  };
  std::optional<Install> install;
  /// Truncates from entries.front().first_index() on, which is not inside a gap, then appends.
  /// Indices are consecutive and join the log.
  std::vector<raft::Entry> entries;
  /// A checkpoint of our own; replaces the older one. May be ahead of nothing: its last entry is on
  /// disk.
  std::optional<Checkpoint> checkpoint;
  /// Entries below this index are dropped (0: none); a gap may lose its front so. REQUIRES: a
  /// checkpoint at or after trim_below - 1.
  raft::Index trim_below = 0;
  /// The repair of a damaged group is complete: the mark that makes `damaged` true goes.
  bool clear_damaged = false;
  /// This write drops entries that the replica had acknowledged: it is `damaged` from then on.
  bool marks_damaged = false;
  std::optional<CleanedMark> cleaned;
  /// A write of its own, without the fields above: each entry takes the place of the one with its
  /// index and term, whose offsets it keeps; its payload may be another. Where the log no longer
  /// holds that one, or holds a gap there, it changes nothing, so the write needs no order among
  /// the group's others. Indices ascend.
  ///
  /// A gap takes the place of all entries in its span that the log holds, sound or damaged, and
  /// becomes one with the gaps that it overlaps. Their aborted transactions go with the markers.
  /// Where the log does not hold the gap's position it changes nothing. A full disk admits the
  /// write as long as it has room for it.
  std::vector<raft::Entry> replacements;
  /// For a write of `entries` alone; null: it is in none.
  std::shared_ptr<AppendChain> chain;
};

/// What a group's replica starts from.
struct GroupState {
  GroupId group;
  raft::HardState hard_state;
  std::optional<Checkpoint> checkpoint;
  raft::Index first_index = 1;       // of the entries held
  raft::Position last;               // the last entry, or the checkpoint's position if none is held
  int64_t end_offset = 0;            // offset after the last entry
  std::vector<raft::TermRun> terms;  // of the entries held
  std::vector<raft::MembershipAt> memberships;  // of the entries held
  /// The log has lost its end: this replica must not vote or lead until it was refilled. The mark
  /// is durable. (Damaged entries within a log whose positions are intact are in `damage()`.)
  bool damaged = false;
  /// With `damaged`: hard_state, too, may be older than what this replica once told, for the newest
  /// writes of the store are gone, or the group itself was. As durable as the mark.
  bool forgot_votes = false;
  CleanedMark cleaned = {};

  /// Nothing was ever written of it.
  bool IsEmpty() const {
    return hard_state == raft::HardState() && !checkpoint.has_value() && last == raft::Position() &&
           !damaged;
  }
};

/// Where a record lies in time. offset -1: no such record.
struct OffsetAndTime {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
};

/// What retention needs to know, oldest first: a sparse row about every 64 KiB of log. The first
/// row may begin below the first entry held (rows are trimmed whole); the last one is that of the
/// open stretch.
struct SparseRow {
  int64_t base_offset = 0;
  raft::Index index = 0;
  int64_t max_timestamp_ms = -1;  // over all records from the log's start up to the next row
  /// Entry::size() of the entries before this row's, as they are now, from an arbitrary origin.
  int64_t bytes_before = 0;
};

/// An aborted transaction that has records in a log. The store derives it from the marker.
struct AbortedTransaction {
  int64_t producer_id = -1;
  int64_t first_offset = 0;
  int64_t marker_offset = 0;
  int64_t stable_offset = 0;  // every transaction that begins below it has ended with this marker
  friend bool operator==(const AbortedTransaction&, const AbortedTransaction&) = default;
};

/// A store that could not be read, and was moved aside. It may hold the only copy of some records.
struct DamagedStore {
  std::string path;
  int64_t bytes = 0;
};

class LogStore {
 public:
  virtual ~LogStore() = default;

  // ---- start ----
  /// Every group on the disk. Once, before the first write; blocks.
  virtual Result<std::vector<GroupState>> Load() = 0;
  /// Groups may be missing altogether from what Load gave, because the disk lost them: a group made
  /// while this is true is durably `damaged` from its first write on, since it may have voted and
  /// acknowledged before. Ends with ForgetLostGroups, once the node has again made every group it
  /// is known to hold.
  virtual bool may_have_lost_groups() const { return false; }
  /// What else may have been lost, of the groups below `next`, counts as erased from then on: which
  /// groups were erased, the disk has lost too.
  virtual void ForgetLostGroups(GroupId next, Executor& reply_to, Callback<Status> done) = 0;
  /// The group was erased here, and with it what it had voted and acknowledged: nobody may found it
  /// (ids of groups are never given twice). As durable as the erasure. Any thread.
  virtual bool WasErased(GroupId group) const = 0;
  /// What a restart would find of one group, so that its replica can start again in place.
  /// kNotFound: the store holds nothing of it. After every earlier write of the
  /// group.
  virtual void Reload(GroupId group, Executor& reply_to, Callback<Result<GroupState>> done) = 0;

  // ---- write ----
  /// Atomic and synced before `done`. Writes of many groups and shards are merged into one sync.
  /// An error is final: nothing is known of the disk any more and the node must stop (kIoError),
  /// except kDiskFull, after which nothing of this write was kept (later writes may succeed; writes
  /// without records are never refused so). Every entry's base_offset is assigned.
  virtual void Persist(GroupWrite write, Executor& reply_to, Callback<Status> done) = 0;

  // ---- read; answers are at most `max_bytes` but at least one entry, where there is one ----
  /// Entries first..last, or a prefix of them. kNotFound: `first` was trimmed, or is not yet
  /// synced. kDataCorrupt: the first entry is damaged, and is in `damage()` now. Nothing else
  /// changes. A gap is cut to begin at `first`; the last entry may be one that ends beyond `last`.
  virtual void Read(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                    Callback<Result<std::vector<raft::Entry>>> done) = 0;
  /// From the first kRecords entry that ends after `offset` on, kRecords entries only, up to index
  /// `last`. Empty when no such entry exists up to `last`; kOffsetOutOfRange when the entry or gap
  /// that held the offset was trimmed.
  virtual void ReadOffset(GroupId group, int64_t offset, raft::Index last, size_t max_bytes,
                          Executor& reply_to, Callback<Result<std::vector<raft::Entry>>> done) = 0;
  /// The first record whose timestamp is at or after `timestamp_ms`, among entries up to index
  /// `last`.
  virtual void FindTimestamp(GroupId group, int64_t timestamp_ms, raft::Index last,
                             Executor& reply_to, Callback<Result<OffsetAndTime>> done) = 0;
  virtual void ReadSparse(GroupId group, Executor& reply_to,
                          Callback<Result<std::vector<SparseRow>>> done) = 0;
  /// The aborted transactions that begin below `end_offset` and whose markers are synced at or
  /// after `offset`, in the order of their markers.
  virtual void ReadAborted(GroupId group, int64_t offset, int64_t end_offset, Executor& reply_to,
                           Callback<Result<std::vector<AbortedTransaction>>> done) = 0;
  /// The newest durable checkpoint; kNotFound if there is none.
  virtual void ReadCheckpoint(GroupId group, Executor& reply_to,
                              Callback<Result<Checkpoint>> done) = 0;

  // ---- damage ----
  struct Verified {
    raft::Index next = 0;  // the first entry that was not looked at; 0: the log has no more
    size_t bytes = 0;
    size_t damaged = 0;  // entries
  };
  /// Reads entries of the range from the device, about `max_bytes`, and brings `damage()` up to
  /// date for them: an error of the disk may also pass.
  virtual void Verify(GroupId group, raft::IndexRange range, size_t max_bytes, Executor& reply_to,
                      Callback<Result<Verified>> done) = 0;
  /// Any thread.
  virtual DamageTable& damage() = 0;
  /// The groups that the store holds, ascending. Any thread.
  virtual std::vector<GroupId> Groups() const = 0;
  /// Any thread, and never waits for the disk.
  virtual std::vector<DamagedStore> damaged_stores() const { return {}; }
  /// REQUIRES: all that they may hold has verified copies.
  virtual void RemoveDamagedStores(Executor& reply_to, Callback<Status> done) = 0;

  // ---- erasure ----
  /// Removes from the store's files every byte of the records that were trimmed, erased or replaced
  /// before the call. After an error, which is not final, it has removed what it could.
  /// REQUIRES: no other such call is under way.
  virtual void EraseDeleted(Executor& reply_to, Callback<Status> done) = 0;

  // ---- watch ----
  struct Usage {
    int64_t disk_free_bytes = 0;
    int64_t disk_total_bytes = 0;
    bool accepts_produce = true;  // false below storage.min_free_bytes
    /// False a good deal below that: what a leader elsewhere sends is better not even taken, for
    /// the store would soon refuse it, and what a group must keep in order waits behind it.
    bool accepts_records = true;
    /// How long the write and sync that is under way has taken so far; 0: none is.
    int64_t writing_us = 0;
  };
  /// Any thread, and never waits for the disk; refreshed about once a second.
  virtual Usage usage() const = 0;
  /// Entry::size() of all entries that the store holds of a group, synced; what was trimmed of its
  /// first stretch (64 KiB) may still count. nullopt: it holds nothing of it. Any thread.
  virtual std::optional<int64_t> LogBytes(GroupId group) const = 0;
};

}  // namespace jangada::storage
