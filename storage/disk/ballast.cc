#include "storage/disk/ballast.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "base/descriptors.h"
#include "base/random.h"
#include "storage/disk/blocks.h"

namespace jangada::storage {
namespace {

constexpr int64_t kPieces = 256;  // that it can be given up in
constexpr int64_t kLeastPiece = 64 << 10;

int64_t BlocksOf(const std::string& path) {
  struct stat file;
  return ::stat(path.c_str(), &file) == 0 ? file.st_blocks * kStatBlock : 0;
}

/// For file systems that reserve nothing ahead. Random bytes: zeros might be kept as a hole.
/// The file is written from its front and cut from its end, so it has its first `held` bytes.
bool Write(int file, int64_t held, int64_t bytes) {
  constexpr int64_t kWriteBytes = 1 << 20;
  Random random(static_cast<uint64_t>(bytes + held));
  std::string piece(kWriteBytes, '\0');
  for (int64_t at = held / kWriteBytes * kWriteBytes; at < bytes;) {
    for (char& byte : piece) byte = static_cast<char>(random.Below(256));
    const auto size = std::min<int64_t>(bytes - at, static_cast<int64_t>(piece.size()));
    const ssize_t written = ::pwrite(file, piece.data(), static_cast<size_t>(size), at);
    if (written <= 0) return false;
    at += written;
  }
  return ::fsync(file) == 0;
}

}  // namespace

Ballast::Ballast(std::string path, int64_t bytes)
    : path_(std::move(path)), bytes_(bytes), held_(BlocksOf(path_)) {}

bool Ballast::Take() {
  const int file = descriptors::Open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
  if (file < 0) return false;
  bool taken = ::fallocate(file, 0, 0, bytes_) == 0;
  // Some file systems only look whether there is space.
  if (taken ? BlocksOf(path_) < bytes_ : errno == EOPNOTSUPP) taken = Write(file, held_, bytes_);
  ::close(file);
  const int64_t before = std::exchange(held_, BlocksOf(path_));
  // What was written and synced is whole. ZFS counts its blocks late, and on RAID-Z too few.
  if (taken) held_ = std::max(held_, bytes_);
  if (!taken && (held_ > before || held_ == 0)) {
    Cut(held_ - before);
    SyncCut();
  }
  return taken;
}

void Ballast::Cut(int64_t bytes) {
  // `held_` also counts the blocks that tell where the others lie, which a cut does not free.
  std::error_code error;
  const auto length = static_cast<int64_t>(std::filesystem::file_size(path_, error));
  const int64_t piece = std::max({bytes, bytes_ / kPieces, kLeastPiece});
  const int64_t left = error ? 0 : std::min(held_, length) - piece;
  if (left <= 0 || ::truncate(path_.c_str(), left) != 0) ::unlink(path_.c_str());
  held_ = BlocksOf(path_);
  cut_ = true;
}

bool Ballast::SyncCut() {
  if (!std::exchange(cut_, false)) return false;
  const std::string folder = std::filesystem::path(path_).parent_path().string();
  const int parent = descriptors::Open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (parent >= 0) {
    ::fsync(parent);
    ::close(parent);
  }
  held_ = BlocksOf(path_);
  return true;
}

}  // namespace jangada::storage
