#include "storage/disk/disk_room.h"

#include <fcntl.h>
#include <sys/quota.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/descriptors.h"

namespace jangada::storage {
namespace {

/// The last inodes count as space, so that records are refused before a file cannot be made. Some
/// are left for the files of a start.
constexpr uint64_t kPlentyOfInodes = 4096;
constexpr uint64_t kReservedInodes = 24;
constexpr uint64_t kBytesPerInode = 8 << 20;
constexpr int64_t kUnknownSizeBytes = int64_t{1} << 40;
/// Elastic file systems report about 2^63 bytes, which leaves no room for arithmetic.
constexpr uint64_t kLargestDiskBytes = uint64_t{1} << 53;
constexpr uint64_t kQuotaBlock = 1024;  // the unit of limits in quotactl(2)

uint64_t Left(uint64_t limit, uint64_t used) { return limit - std::min(limit, used); }

int64_t AtMost(int64_t bytes, uint64_t limit) {
  return static_cast<int64_t>(std::min(static_cast<uint64_t>(bytes), limit));
}

int64_t BytesOfBlocks(uint64_t blocks, uint64_t block_bytes) {
  const uint64_t most_blocks = kLargestDiskBytes / std::max<uint64_t>(block_bytes, 1);
  return static_cast<int64_t>(std::min(blocks, most_blocks) * block_bytes);
}

DiskRoom WithinInodes(DiskRoom room, uint64_t free_inodes) {
  if (free_inodes >= kPlentyOfInodes) return room;
  room.free_bytes = AtMost(room.free_bytes, Left(free_inodes, kReservedInodes) * kBytesPerInode);
  return room;
}

uint64_t LowerLimit(uint64_t soft, uint64_t hard) {
  return soft == 0 || hard == 0 ? std::max(soft, hard) : std::min(soft, hard);
}

/// Without limits where the file system has no quotas, or the kernel (before 5.14) or a sandbox
/// does not tell. A project's quota needs no call: statvfs reports it.
Quota AskQuota(int folder, int kind, unsigned id) {
  dqblk found{};
  if (::syscall(SYS_quotactl_fd, folder, QCMD(Q_GETQUOTA, kind), id, &found) != 0) return {};
  return {.used_bytes = found.dqb_curspace,
          .soft_bytes = found.dqb_bsoftlimit * kQuotaBlock,
          .hard_bytes = found.dqb_bhardlimit * kQuotaBlock,
          .used_inodes = found.dqb_curinodes,
          .soft_inodes = found.dqb_isoftlimit,
          .hard_inodes = found.dqb_ihardlimit};
}

}  // namespace

DiskRoom WithinQuota(DiskRoom room, const Quota& quota) {
  if (const uint64_t limit = LowerLimit(quota.soft_bytes, quota.hard_bytes); limit != 0) {
    room = {.free_bytes = AtMost(room.free_bytes, Left(limit, quota.used_bytes)),
            .total_bytes = AtMost(room.total_bytes, limit)};
  }
  const uint64_t inodes = LowerLimit(quota.soft_inodes, quota.hard_inodes);
  return inodes == 0 ? room : WithinInodes(room, Left(inodes, quota.used_inodes));
}

std::optional<DiskRoom> AskDiskRoom(const std::string& path) {
  struct statvfs space{};
  if (::statvfs(path.c_str(), &space) != 0) return std::nullopt;
  DiskRoom room{.free_bytes = BytesOfBlocks(space.f_bavail, space.f_frsize),
                .total_bytes = BytesOfBlocks(space.f_blocks, space.f_frsize)};
  // ramfs and some FUSE file systems report no size. A write there fails when they are full.
  if (space.f_blocks == 0)
    room = {.free_bytes = kUnknownSizeBytes, .total_bytes = kUnknownSizeBytes};
  if (space.f_files != 0) room = WithinInodes(room, space.f_favail);  // 0: inodes have no limit
  const int folder = descriptors::Open(path.c_str(), O_PATH | O_CLOEXEC);
  if (folder < 0) return room;
  room = WithinQuota(room, AskQuota(folder, USRQUOTA, ::geteuid()));
  room = WithinQuota(room, AskQuota(folder, GRPQUOTA, ::getegid()));
  ::close(folder);
  return room;
}

}  // namespace jangada::storage
