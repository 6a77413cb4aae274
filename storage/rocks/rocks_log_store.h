// RocksLogStore: the real LogStore, one RocksDB and one segment log per node.
// All writes of all groups go through one writer, which merges what is queued into one synced
// write; cold reads are served by a small pool of its own. What it promises about damage is in
// docs/internals/storage-format.md.
//
// Threads: as LogStore says. Open blocks. The store's own threads post to the writer's executor and
// to those of callers until Stop or the destructor has returned, so these must live that long. The
// writer's executor must have stopped, or must never run a task again, before either.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "storage/file_scrub.h"
#include "storage/log_store.h"
#include "storage/rocks/db/options.h"
#include "storage/store_stats.h"

namespace jangada::storage {

struct StoreParts;  // store_parts.h

class RocksLogStore final : public LogStore {
 public:
  /// Whether `path` holds a store, sound or not. False also where the greater part of one is
  /// missing: a folder that was not mounted, or restored in part.
  static bool IsIn(const std::string& path);

  /// Opens or makes the store, and raises an older one to the newest format. `writer`: a thread of
  /// its own, where every write and sync happens.
  /// Refused, with nothing changed on the disk: kUnsupportedVersion, something newer wrote it;
  /// kFailedPrecondition, it belongs to another disk, or files with an only copy are missing;
  /// kDiskFull, there is no space to open it.
  static Result<std::unique_ptr<RocksLogStore>> Open(const RocksOptions& options, Executor& writer);
  /// On a database, a mark and readers of the caller's. It starts no thread.
  static Result<std::unique_ptr<RocksLogStore>> OpenOn(StoreParts parts, Executor& writer);
  ~RocksLogStore() override;  // stops, if Stop was not called

  /// Ends the store's own threads after the calls that they are carrying out. What still waits is
  /// never answered. Idempotent.
  void Stop();
  /// Stop, after which the next start has no frame to replay, if the disk has room for that.
  /// Blocks. REQUIRES: the writer's executor has stopped.
  Status StopAndFlush();

  /// For a store from OpenOn, once. `executor` stops before the store is destroyed.
  void ReclaimSegmentsOn(Executor& executor);

  Result<std::vector<GroupState>> Load() override;
  bool may_have_lost_groups() const override;
  bool WasErased(GroupId group) const override;
  void ForgetLostGroups(GroupId next, Executor& reply_to, Callback<Status> done) override;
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
  DamageTable& damage() override;
  std::vector<GroupId> Groups() const override;
  std::vector<DamagedStore> damaged_stores() const override;
  void RemoveDamagedStores(Executor& reply_to, Callback<Status> done) override;
  /// REQUIRES: segments are reclaimed.
  void EraseDeleted(Executor& reply_to, Callback<Status> done) override;
  Usage usage() const override;
  std::optional<int64_t> LogBytes(GroupId group) const override;
  /// See ScrubNextFile. REQUIRES: RocksOptions::keeps_parity.
  void ScrubFile(uint64_t place, Executor& reply_to, Callback<Result<FileScrub>> done);
  /// Any thread.
  StoreStats stats() const;
  /// The files that the store relies on and that are not in its folder, or that it has replaced a
  /// moment ago. Blocks; any thread.
  std::vector<std::string> MissingFiles() const;
  /// A table is damaged beyond its parity. The store serves, but frees and erases no row until its
  /// next start has rebuilt the tables. Any thread.
  bool cannot_compact() const;
  /// Replaces RocksOptions::min_free_bytes. Any thread.
  void SetMinFreeBytes(int64_t bytes);
  /// See DiskSpace::min_free_bytes. Any thread.
  int64_t min_free_bytes() const;

 private:
  struct Impl;
  explicit RocksLogStore(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::storage
