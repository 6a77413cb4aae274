#include "client/cli/dev/scratch_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

#include "client/cli/settings/environment.h"

namespace jangada::client::dev {
namespace {

namespace fs = std::filesystem;

constexpr char kDirectoryPrefix[] = "jangada-dev-";
/// Written once the directory is locked. A directory without it is just starting, or is not ours.
constexpr char kMarkerFile[] = "made-by-jangada-dev";

/// The descriptor that holds the lock, or -1.
int LockOwnDirectory(const fs::path& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return -1;
  struct stat info{};
  if (fstat(fd, &info) == 0 && info.st_uid == geteuid() && flock(fd, LOCK_EX | LOCK_NB) == 0) {
    return fd;
  }
  close(fd);
  return -1;
}

void RemoveAbandoned(const fs::path& parent) {
  std::error_code ignored;
  for (fs::directory_iterator at(parent, ignored), end; at != end; at.increment(ignored)) {
    const fs::path& path = at->path();
    if (!path.filename().string().starts_with(kDirectoryPrefix)) continue;
    const int lock = fs::exists(path / kMarkerFile, ignored) ? LockOwnDirectory(path) : -1;
    if (lock < 0) continue;
    fs::remove_all(path, ignored);
    close(lock);
  }
}

}  // namespace

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  if (!path_.empty()) fs::remove_all(path_, ignored);
  if (lock_ >= 0) close(lock_);
}

Status ScratchDirectory::Create() {
  const std::string chosen = FromEnvironment("TMPDIR").value_or("");
  const fs::path parent = chosen.empty() ? "/tmp" : chosen;
  RemoveAbandoned(parent);
  std::string name = (parent / kDirectoryPrefix).string() + "XXXXXX";
  if (mkdtemp(name.data()) == nullptr) {
    const std::string reason = std::strerror(errno);
    return Error{ErrorCode::kIoError, "cannot create a directory in " + parent.string() + ": " +
                                          reason + "; set TMPDIR to a writable directory"};
  }
  path_ = name;
  lock_ = LockOwnDirectory(path_);
  if (lock_ >= 0) std::ofstream(path_ / kMarkerFile).close();
  return {};
}

}  // namespace jangada::client::dev
