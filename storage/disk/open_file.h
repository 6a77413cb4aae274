// OpenFile: owns one file descriptor, and turns failed calls into errors that name the file. The
// calls block; any thread.
#pragma once

#include <cerrno>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace jangada::storage {

class OpenFile {
 public:
  /// `flags` as open(2) takes them. kNotFound: there is no such file.
  static Result<OpenFile> Open(const std::string& path, int flags);

  OpenFile(OpenFile&& other) noexcept
      : path_(std::move(other.path_)), descriptor_(std::exchange(other.descriptor_, -1)) {}
  OpenFile& operator=(OpenFile&& other) noexcept;
  ~OpenFile();

  int descriptor() const { return descriptor_; }
  const std::string& path() const { return path_; }
  /// False: the file was removed, or its path now leads to another one.
  bool IsAtItsPath() const;
  /// Its path now leads to another file.
  bool WasReplaced() const;

  Result<uint64_t> Size() const;
  /// To the end of the file.
  Result<std::string> ReadFrom(uint64_t offset) const;
  Status Write(std::string_view bytes, uint64_t offset) const;
  Status Sync() const;
  /// Makes `bytes` the whole file, and syncs it. That needs no new block, so a full disk allows it.
  Status Overwrite(std::string_view bytes) const;

  /// "cannot `doing` PATH: reason"
  Error Failed(const char* doing, int error = errno) const;

 private:
  OpenFile(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}

  std::string path_;
  int descriptor_;
};

/// The whole file as the device has it, which may differ from the page cache. kNotFound: there is
/// no such file.
Result<std::string> ReadFromDevice(const std::string& path);

}  // namespace jangada::storage
