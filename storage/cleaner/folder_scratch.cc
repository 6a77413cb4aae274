#include "storage/cleaner/folder_scratch.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace jangada::storage {
namespace {

/// Terms and votes must not fail for the sake of a scratch file.
constexpr uint64_t kSparedBytes = 16 << 20;

Error Failed(const std::string& what, const std::string& folder, int error) {
  return {error == ENOSPC || error == EDQUOT ? ErrorCode::kDiskFull : ErrorCode::kIoError,
          "cannot " + what + " a scratch file in " + folder + " (" +
              std::generic_category().message(error) +
              "); repair the disk or free some space, or raise compaction.memory_bytes"};
}

class File final : public ScratchFile {
 public:
  File(int descriptor, std::string folder) : descriptor_(descriptor), folder_(std::move(folder)) {}
  ~File() override { ::close(descriptor_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  Status Append(std::string_view bytes) override {
    struct statvfs disk = {};
    if (::fstatvfs(descriptor_, &disk) == 0 && disk.f_blocks > 0 &&
        disk.f_bavail * disk.f_frsize < kSparedBytes + bytes.size()) {
      return Failed("write", folder_, ENOSPC);
    }
    while (!bytes.empty()) {
      const ssize_t written = ::write(descriptor_, bytes.data(), bytes.size());
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return Failed("write", folder_, errno);
      bytes.remove_prefix(static_cast<size_t>(written));
    }
    return {};
  }

  Status Read(int64_t position, std::span<char> out) override {
    while (!out.empty()) {
      const ssize_t got = ::pread(descriptor_, out.data(), out.size(), position);
      if (got < 0 && errno == EINTR) continue;
      if (got <= 0) return Failed("read", folder_, got < 0 ? errno : EIO);
      out = out.subspan(static_cast<size_t>(got));
      position += got;
    }
    return {};
  }

 private:
  const int descriptor_;
  const std::string folder_;
};

}  // namespace

// Not every file system has O_TMPFILE. A crash between the two calls leaves one empty file, which
// the next call takes.
Result<std::unique_ptr<ScratchFile>> FolderScratch::Create() {
  const std::string path = folder_ + "/cleaner.tmp";
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (descriptor < 0) return Failed("make", folder_, errno);
  std::unique_ptr<ScratchFile> file = std::make_unique<File>(descriptor, folder_);
  if (::unlink(path.c_str()) != 0) return Failed("unlink", folder_, errno);
  return file;
}

}  // namespace jangada::storage
