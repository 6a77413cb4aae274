#include "storage/disk/disk_space.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "base/log.h"

namespace jangada::storage {
namespace {

constexpr int64_t kDefaultMinFreeBytes = int64_t{1} << 30;
constexpr int64_t kDefaultMinFreePercent = 5;
constexpr int64_t kRefreshMs = 1000;
/// More than a disk writes between two refreshes. With so much to spare a sync need not ask, which
/// takes seven system calls.
constexpr int64_t kAmpleBytes = int64_t{16} << 30;
/// What is left for votes, trims and RocksDB's own files when no more entries are taken: this part
/// of the limit.
constexpr int64_t kReserveDivisor = 4;
/// An entry in a row is written twice, to a log and by a flush, before the first copy goes.
constexpr int64_t kCopies = 2;
/// Records that were refused are taken again only where this part of the limit is free beyond it,
/// or this much: leaderships and clients move with each change of mind.
constexpr int64_t kAgainDivisor = 4;
constexpr int64_t kMostAgain = 256 << 20;
/// Optional writes leave this part of what the store may have to write. The ballast comes back
/// where several times as much would remain beside it.
constexpr int64_t kLeastFreeDivisor = 4;
constexpr int64_t kLeastFreeBesideBallast = 3;

/// Whether so much space is enough. Once it was not, it must be a good deal more.
bool IsEnough(int64_t free, int64_t limit, std::atomic<bool>* refuses) {
  const int64_t again = std::min(limit / kAgainDivisor, kMostAgain);
  const bool enough = free >= limit + (*refuses ? again : 0);
  *refuses = !enough;
  return enough;
}

}  // namespace

DiskSpace::DiskSpace(const std::string& path, int64_t min_free_bytes, int64_t still_to_write,
                     bool takes_ballast)
    : ask_([path] { return AskDiskRoom(path); }),
      min_free_bytes_(min_free_bytes),
      refresh_ms_(kRefreshMs),
      still_to_write_(still_to_write),
      least_free_(still_to_write / kLeastFreeDivisor),
      ballast_(std::in_place, path + "/ballast", takes_ballast ? still_to_write : 0) {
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
  const int64_t written = kCopies * static_cast<int64_t>(bytes);
  // The limit for clients is the first that a filling disk reaches.
  if (refresh_ms_ == 0 || free_ < limits().from_clients + written + kAmpleBytes) Refresh();
  return free_ >= limits().any_records + written;  // the limits follow the disk's size
}

bool DiskSpace::HasRoom(int64_t bytes) const {
  const std::lock_guard lock(mutex_);
  return Refresh() >= bytes + least_free_;
}

bool DiskSpace::CanWrite(int64_t bytes) const {
  if (!ballast_) return true;
  const std::lock_guard lock(mutex_);
  Refresh();
  return free_ >= bytes;
}

bool DiskSpace::ReleaseBallast(int64_t bytes) {
  if (!ballast_) return false;
  std::unique_lock lock(mutex_);
  taken_.wait(lock, [this] { return !taking_; });
  // Only for a caller that comes back: during a sync, whoever fills the disk takes the blocks.
  if (ballast_->SyncCut()) return true;
  if (ballast_->held() == 0) return false;
  ballast_->Cut(bytes);
  if (const uint64_t times = releases_.Note("", std::time(nullptr) * 1'000'000)) {
    log::Warn(
        "the disk is full; the store releases part of its ballast for essential writes times={} "
        "ballast_bytes={}",
        times, ballast_->held());
  }
  return true;
}

Status DiskSpace::MakeRoomToStart(const std::string& path, int64_t bytes) {
  constexpr int64_t kMiB = 1 << 20;
  if (!ballast_) return {};
  while (CanWrite(bytes)) {
    std::unique_lock lock(mutex_);
    const int64_t missing = bytes - Refresh();
    lock.unlock();
    if (missing <= 0) return {};
    if (!ReleaseBallast(missing)) break;
  }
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
  taken_.notify_all();
  Refresh();
  if (taken) log::Info("the store has its ballast ballast_bytes={}", ballast_->held());
}

}  // namespace jangada::storage
