// SpaceAdmission: decides whether the disk has space for a write, and counts the refusals. On the
// log syncer's executor, except for refused_writes().
#pragma once

#include <atomic>

#include "storage/disk/disk_space.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/syncer/pending_write.h"

namespace jangada::storage {

class SpaceAdmission {
 public:
  SpaceAdmission(const RocksDb& db, DiskSpace& space) : db_(db), space_(space) {}

  /// Forgets what the last round learned about the free space.
  void BeginRound() { admitted_bytes_ = 0; }
  /// Whether there is space for what the write has not placed yet.
  bool Admits(const PendingWrite& write);
  /// The answer to a write that is not admitted. The later appends of its chain are refused too.
  Error Refuse(const GroupWrite& write);

  uint64_t refused_writes() const { return refused_writes_; }

 private:
  const RocksDb& db_;
  DiskSpace& space_;
  size_t admitted_bytes_ = 0;  // of records that this round still has space for
  std::atomic<uint64_t> refused_writes_ = 0;
};

}  // namespace jangada::storage
