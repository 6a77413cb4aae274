#include "storage/rocks/syncer/space_admission.h"

namespace jangada::storage {
namespace {

/// So much more than a write needs is asked of the disk, for those that follow it.
constexpr size_t kSpareBytes = 2 << 20;

}  // namespace

bool SpaceAdmission::Admits(const PendingWrite& write) {
  if (write.write.chain && write.write.chain->is_broken) return false;
  const size_t bytes = write.unplaced_bytes();
  // A move frees more than it takes, so it may use the space that new records leave alone.
  if (write.moved_at_revision) return space_.HasRoom(static_cast<int64_t>(bytes + kSpareBytes));
  // So may a rewrite, as long as a flush has room, without which nothing is freed.
  if (!write.write.replacements.empty() && bytes > 0) {
    return space_.AdmitsRecords(bytes) ||
           space_.HasRoom(static_cast<int64_t>(2 * bytes + kSpareBytes) + db_.BufferedBytes());
  }
  if (bytes > admitted_bytes_) {
    // The file system is asked once a round, unless space is short.
    if (!space_.AdmitsRecords(bytes + kSpareBytes)) return space_.AdmitsRecords(bytes);
    admitted_bytes_ = bytes + kSpareBytes;
  }
  admitted_bytes_ -= bytes;
  return true;
}

Error SpaceAdmission::Refuse(const GroupWrite& write) {
  ++refused_writes_;
  if (write.chain) write.chain->is_broken = true;
  return {ErrorCode::kDiskFull,
          "the disk has no space for more records; free some space or shorten retention"};
}

}  // namespace jangada::storage
