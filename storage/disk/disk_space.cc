#include "storage/disk/disk_space.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <utility>

#include "base/log.h"

namespace jangada::storage {
namespace {

constexpr int64_t kDefaultMinFreeBytes = int64_t{1} << 30;
constexpr int64_t kDefaultMinFreePercent = 5;
constexpr int64_t kRefreshMs = 1000;
/// What is left for votes, trims and RocksDB's own files when no more entries are taken: this part
/// of the limit.
constexpr int64_t kReserveDivisor = 4;
/// An entry in a row is written twice, to a log and by a flush, before the first copy goes.
constexpr int64_t kCopies = 2;
/// Records that were refused are taken again only where this part of the limit is free beyond it,
/// or this much: leaderships and clients move with each change of mind.
constexpr int64_t kAgainDivisor = 4;
constexpr int64_t kMostAgain = 256 << 20;
/// The ballast goes where less is left than this part of what the store may have to write, and
/// comes back where several times as much would remain beside it.
constexpr int64_t kLeastFreeDivisor = 4;
constexpr int64_t kLeastFreeBesideBallast = 3;
constexpr std::chrono::milliseconds kFillerTakes{50};
/// The last inodes count as space, so that records are refused before a file cannot be made. Some
/// are left for the files of a start.
constexpr uint64_t kPlentyOfInodes = 4096;
constexpr int64_t kReservedInodes = 24;
constexpr int64_t kBytesPerInode = 8 << 20;

std::optional<DiskSpace::Room> AskFileSystem(const std::string& path) {
  struct statvfs space;
  if (::statvfs(path.c_str(), &space) != 0) return std::nullopt;
  auto free = static_cast<int64_t>(space.f_bavail) * static_cast<int64_t>(space.f_frsize);
  // f_files is 0 where inodes have no limit.
  if (space.f_files != 0 && space.f_favail < kPlentyOfInodes) {
    const int64_t inodes =
        std::max<int64_t>(0, static_cast<int64_t>(space.f_favail) - kReservedInodes);
    free = std::min(free, inodes * kBytesPerInode);
  }
  return DiskSpace::Room{
      .free_bytes = free,
      .total_bytes = static_cast<int64_t>(space.f_blocks) * static_cast<int64_t>(space.f_frsize)};
}

/// Whether so much space is enough. Once it was not, it must be a good deal more.
bool IsEnough(int64_t free, int64_t limit, std::atomic<bool>* refuses) {
  const int64_t again = std::min(limit / kAgainDivisor, kMostAgain);
  const bool enough = free >= limit + (*refuses ? again : 0);
  *refuses = !enough;
  return enough;
}

}  // namespace

DiskSpace::DiskSpace(const std::string& path, int64_t min_free_bytes, int64_t still_to_write)
    : ask_([path] { return AskFileSystem(path); }),
      min_free_bytes_(min_free_bytes),
      refresh_ms_(kRefreshMs),
      still_to_write_(still_to_write),
      least_free_(still_to_write / kLeastFreeDivisor),
      ballast_(std::in_place, path + "/ballast", still_to_write) {
  Refresh();
  asker_.emplace("disk-room");
  asker_->Post([this] { KeepAsking(); });
}

DiskSpace::DiskSpace(AskRoom ask, int64_t min_free_bytes)
    : ask_(std::move(ask)),
      min_free_bytes_(min_free_bytes),
      refresh_ms_(0),
      still_to_write_(0),
      least_free_(0) {
  Refresh();
}

void DiskSpace::KeepAsking() {
  {
    const std::lock_guard lock(mutex_);
    Refresh();
  }
  asker_->After(refresh_ms_ * 1000, [this] { KeepAsking(); });
}

int64_t DiskSpace::Refresh() const {
  const int64_t held = ballast_ && !taking_ ? ballast_->held() : 0;
  if (const std::optional<Room> room = ask_()) {
    free_ = room->free_bytes + held;
    total_ = room->total_bytes;
  }
  return free_ - held;
}

DiskSpace::Limits DiskSpace::limits() const {
  const int64_t total = total_;
  const int64_t configured = min_free_bytes_;
  const int64_t wanted = configured > 0
                             ? configured
                             : std::min(kDefaultMinFreeBytes, total / 100 * kDefaultMinFreePercent);
  // Twice: as much again lies in the ballast, which counts as free.
  const int64_t spared = 2 * still_to_write_ + to_compact_;
  Limits limits;
  limits.any_records = std::max(wanted / kReserveDivisor, spared);
  limits.from_leaders = std::max(wanted / 8 * 3, limits.any_records + wanted / 16);
  limits.from_clients = std::max(wanted, limits.any_records + wanted / 4);
  return limits;
}

LogStore::Usage DiskSpace::usage() const {
  if (refresh_ms_ == 0) {
    const std::lock_guard lock(mutex_);
    Refresh();
  }
  const int64_t free = free_;
  const Limits needed = limits();
  return {.disk_free_bytes = free,
          .disk_total_bytes = total_,
          .accepts_produce = IsEnough(free, needed.from_clients, &refuses_clients_),
          .accepts_records = IsEnough(free, needed.from_leaders, &refuses_leaders_)};
}

bool DiskSpace::AdmitsRecords(size_t bytes) const {
  const std::lock_guard lock(mutex_);
  Refresh();
  return free_ >= limits().any_records + kCopies * static_cast<int64_t>(bytes);
}

bool DiskSpace::HasRoom(int64_t bytes) const {
  const std::lock_guard lock(mutex_);
  return Refresh() >= bytes + least_free_;
}

void DiskSpace::BeforeWrite(size_t bytes) {
  // Asked each time: others can fill a large disk in less than a second.
  MakeRoom(least_free_ + static_cast<int64_t>(bytes), /*must=*/true);
}

bool DiskSpace::MakeRoom(int64_t bytes, bool must) {
  if (!ballast_) return true;
  std::unique_lock lock(mutex_);
  int64_t free = Refresh();
  while (free < bytes && !taking_) {
    const int64_t held = ballast_->held();
    if (held == 0 || (!must && free + held < bytes)) return false;
    log::Warn(
        "the disk is full; the store releases part of its ballast for essential writes "
        "free_bytes={} ballast_bytes={}",
        free, held);
    ballast_->GiveUp(bytes - free);
    // Whoever is filling the disk takes that, too, and then finds it full.
    std::condition_variable_any().wait_for(lock, kFillerTakes);
    free = Refresh();
  }
  return free >= bytes;
}

Status DiskSpace::MakeRoomToStart(const std::string& path, int64_t bytes) {
  constexpr int64_t kMiB = 1 << 20;
  if (MakeRoom(bytes)) return {};
  return Error{ErrorCode::kDiskFull,
               "the disk of " + path + " has " + std::to_string(usage().disk_free_bytes / kMiB) +
                   " MiB free, and the store needs " + std::to_string(bytes / kMiB + 1) +
                   " MiB to start; remove what else lies on that disk, or make it larger"};
}

void DiskSpace::Tend() {
  if (!ballast_) return;
  std::unique_lock lock(mutex_);
  const int64_t missing = ballast_->missing();
  if (missing == 0 || Refresh() < missing + kLeastFreeBesideBallast * least_free_) return;
  taking_ = true;  // which may take a while, and writes go on
  lock.unlock();
  const bool taken = ballast_->Take();
  lock.lock();
  taking_ = false;
  Refresh();
  if (taken) log::Info("the store has its ballast ballast_bytes={}", ballast_->held());
}

}  // namespace jangada::storage
