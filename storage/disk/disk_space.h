// DiskSpace: how much space the disk of a folder has, and what that allows. Three limits: below
// min_free_bytes no client may add records (the node still votes, replicates, trims and serves);
// below three eighths of that it takes no records from other leaders either; below a quarter none
// are written at all, so that RocksDB never meets a full disk, after which nothing would be known.
// On a small disk all three are higher: never is less spared than the store may still have to
// write. What a group lives by (terms, votes, entries without records, checkpoints) is always
// written: it is small, and it is how space is made. Where others fill the disk, the ballast is
// given up for it. Any thread; usage() never waits for the disk.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/log_rate_limiter.h"
#include "base/thread_executor.h"
#include "storage/disk/ballast.h"
#include "storage/disk/disk_room.h"
#include "storage/log_store.h"

namespace jangada::storage {

class DiskSpace {
 public:
  using Room = DiskRoom;
  /// nullopt: it cannot be told now; what is known stays, and a write will tell.
  using AskRoom = std::function<std::optional<Room>()>;

  /// `min_free_bytes` 0: the smaller of 1 GiB and 5 % of the disk. `still_to_write`: what the store
  /// may have to write when it takes no more records; as much ballast lies in `path`, once Tend has
  /// found space for it, unless `takes_ballast` is false.
  DiskSpace(const std::string& path, int64_t min_free_bytes, int64_t still_to_write,
            bool takes_ballast = true);
  /// A disk that needs no sparing: it is asked each time, and has no ballast.
  DiskSpace(AskRoom ask, int64_t min_free_bytes);

  /// As the file system said about a second ago: of a disk that hangs, what it said last. The
  /// ballast counts as free.
  LogStore::Usage usage() const;
  /// Asks now: may `bytes` of records be written?
  bool AdmitsRecords(size_t bytes) const;

  /// Whether `bytes` are free beside the ballast, and a little more.
  bool HasRoom(int64_t bytes) const;
  /// Whether the store can write `bytes` now, if need be into the ballast's blocks.
  bool CanWrite(int64_t bytes) const;
  /// Frees `bytes` for the store in `path` to open, or answers kDiskFull with a sentence for the
  /// operator. A start writes out what it replays, and a RocksDB that meets a full disk then ends
  /// the process.
  Status MakeRoomToStart(const std::string& path, int64_t bytes);
  /// For a write that found the disk full: frees about `bytes`, which the caller must take at once,
  /// before whoever fills the disk does; if it fails, it calls again. False: there is no ballast
  /// left.
  bool ReleaseBallast(int64_t bytes);
  /// Once a second or so: takes the ballast again where there is space. It is given up only for a
  /// write of the store's own, or else whoever fills the disk would have that space, too.
  void Tend();
  /// What compactions need for a while, beside what the store has to write anyway.
  void SetToCompact(int64_t bytes) { to_compact_ = bytes; }
  int64_t to_compact() const { return to_compact_; }
  void SetMinFreeBytes(int64_t bytes) { min_free_bytes_ = bytes; }
  /// As it applies to this disk now: with less free, clients may add no records.
  int64_t min_free_bytes() const { return limits().from_clients; }

 private:
  struct Limits {  // so much must be free
    int64_t any_records = 0;
    int64_t from_leaders = 0;
    int64_t from_clients = 0;
  };

  void KeepAsking();
  /// What is free without the ballast. REQUIRES: mutex_ is held.
  int64_t Refresh() const;
  Limits limits() const;

  const AskRoom ask_;
  std::atomic<int64_t> min_free_bytes_;
  const int64_t refresh_ms_;  // 0: always
  const int64_t still_to_write_;
  const int64_t least_free_;  // optional writes leave this much

  mutable std::mutex mutex_;  // one asks, or moves the ballast, so that both count as one moment
  LogRateLimiter releases_;
  std::optional<Ballast> ballast_;  // guarded by mutex_, unless it is being taken
  bool taking_ = false;             // guarded by mutex_
  std::condition_variable taken_;

  mutable std::atomic<int64_t> free_ = 0;  // with the ballast
  mutable std::atomic<int64_t> total_ = 0;
  std::atomic<int64_t> to_compact_ = 0;
  mutable std::atomic<bool> refuses_clients_ = false;
  mutable std::atomic<bool> refuses_leaders_ = false;

  std::optional<ThreadExecutor> asker_;  // last: it uses all of the above
};

}  // namespace jangada::storage
