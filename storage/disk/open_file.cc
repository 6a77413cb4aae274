#include "storage/disk/open_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <system_error>

#include "base/descriptors.h"
#include "storage/disk/read_file.h"

namespace jangada::storage {
namespace {

/// nullopt: the path leads to nothing, or the file system does not say.
std::optional<bool> IsSameFile(int descriptor, const std::string& path) {
  struct stat own{};
  struct stat named{};
  if (fstat(descriptor, &own) != 0 || stat(path.c_str(), &named) != 0) return std::nullopt;
  return own.st_dev == named.st_dev && own.st_ino == named.st_ino;
}

}  // namespace

Result<OpenFile> OpenFile::Open(const std::string& path, int flags) {
  const int descriptor = descriptors::Open(path.c_str(), flags | O_CLOEXEC, 0644);
  const int error = errno;
  OpenFile file(path, descriptor);
  if (descriptor < 0) return file.Failed("open", error);
  return file;
}

OpenFile& OpenFile::operator=(OpenFile&& other) noexcept {
  path_.swap(other.path_);
  std::swap(descriptor_, other.descriptor_);
  return *this;
}

OpenFile::~OpenFile() {
  if (descriptor_ >= 0) close(descriptor_);
}

bool OpenFile::IsAtItsPath() const { return IsSameFile(descriptor_, path_).value_or(false); }

bool OpenFile::WasReplaced() const { return !IsSameFile(descriptor_, path_).value_or(true); }

Result<uint64_t> OpenFile::Size() const {
  struct stat facts{};
  if (fstat(descriptor_, &facts) != 0) return Failed("read");
  return static_cast<uint64_t>(facts.st_size);
}

Result<std::string> OpenFile::ReadFrom(uint64_t offset) const {
  TRY_ASSIGN(const uint64_t size, Size());
  std::string bytes(size - std::min(size, offset), '\0');
  const ReadBytes read = ReadAt(descriptor_, offset, bytes);
  if (read.error != 0) return Failed("read", read.error);
  bytes.resize(read.count);
  return bytes;
}

Status OpenFile::Write(std::string_view bytes, uint64_t offset) const {
  const ssize_t written =
      pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  if (written == std::ssize(bytes)) return {};
  return Failed("write", written < 0 ? errno : ENOSPC);
}

Status OpenFile::Sync() const { return fsync(descriptor_) == 0 ? Status() : Failed("sync"); }

Status OpenFile::Overwrite(std::string_view bytes) const {
  TRY(Write(bytes, 0));
  if (ftruncate(descriptor_, std::ssize(bytes)) != 0) return Failed("write");
  return Sync();
}

Error OpenFile::Failed(const char* doing, int error) const {
  return {
      error == ENOENT ? ErrorCode::kNotFound : ErrorCode::kIoError,
      std::string("cannot ") + doing + " " + path_ + ": " + std::generic_category().message(error)};
}

Result<std::string> ReadFromDevice(const std::string& path) {
  TRY_ASSIGN(const OpenFile file, OpenFile::Open(path, O_RDONLY));
  posix_fadvise(file.descriptor(), 0, 0, POSIX_FADV_DONTNEED);
  return file.ReadFrom(0);
}

}  // namespace jangada::storage
