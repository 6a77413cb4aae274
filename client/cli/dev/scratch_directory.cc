#include "client/cli/dev/scratch_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/settings/environment.h"

namespace jangada::client::dev {
namespace {

namespace fs = std::filesystem;

constexpr char kDirectoryPrefix[] = "jangada-dev-";
/// Written once the directory is locked. A directory without it is just starting, or is not ours.
constexpr char kMarkerFile[] = "made-by-jangada-dev";
constexpr char kKeptLogsPrefix[] = "jangada-logs-";
constexpr size_t kMaxKeptRuns = 10;
constexpr std::streamoff kMaxKeptLogBytes = 4 << 20;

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

std::vector<fs::path> ListDirectory(const fs::path& directory) {
  std::vector<fs::path> paths;
  std::error_code ignored;
  for (fs::directory_iterator at(directory, ignored), end; at != end; at.increment(ignored)) {
    paths.push_back(at->path());
  }
  return paths;
}

/// Removes the user's marked directories of that prefix, but for the newest `spared` and those in
/// use.
void RemoveAbandoned(const fs::path& parent, const char* prefix, size_t spared) {
  std::error_code error;
  std::vector<std::pair<fs::file_time_type, fs::path>> found;
  for (const fs::path& path : ListDirectory(parent)) {
    if (!path.filename().string().starts_with(prefix)) continue;
    struct stat info{};
    if (lstat(path.c_str(), &info) != 0 || info.st_uid != geteuid()) continue;
    if (fs::exists(path / kMarkerFile, error))
      found.emplace_back(fs::last_write_time(path, error), path);
  }
  std::ranges::sort(found, std::greater());
  for (size_t i = spared; i < found.size(); ++i) {
    const int lock = LockOwnDirectory(found[i].second);
    if (lock < 0) continue;
    fs::remove_all(found[i].second, error);
    close(lock);
  }
}

void CutToItsEnd(const fs::path& log) {
  std::ifstream whole(log, std::ios::binary | std::ios::ate);
  if (whole.tellg() <= kMaxKeptLogBytes) return;
  std::string end(kMaxKeptLogBytes, '\0');
  whole.seekg(-kMaxKeptLogBytes, std::ios::end).read(end.data(), kMaxKeptLogBytes);
  std::ofstream(log, std::ios::binary) << end.substr(end.find('\n') + 1);
}

}  // namespace

ScratchDirectory::~ScratchDirectory() {
  std::error_code ignored;
  if (!path_.empty()) fs::remove_all(path_, ignored);
  if (lock_ >= 0) close(lock_);
}

Status ScratchDirectory::Create() {
  const std::string chosen = FromEnvironment("TMPDIR").value_or("");
  std::error_code ignored;  // the command may change its directory, and is given paths in ours
  const fs::path parent = fs::absolute(chosen.empty() ? "/tmp" : chosen, ignored);
  RemoveAbandoned(parent, kDirectoryPrefix, /*spared=*/0);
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

std::optional<fs::path> ScratchDirectory::KeepLogs() {
  std::error_code ignored;
  std::vector<fs::path> logs;
  for (const fs::path& path : ListDirectory(path_)) {
    if (path.extension() == ".log") {
      logs.push_back(path);
    } else if (path.filename() != kMarkerFile) {
      fs::remove_all(path, ignored);  // first, since the run may have failed for a full disk
    }
  }
  if (logs.empty()) return std::nullopt;
  RemoveAbandoned(path_.parent_path(), kKeptLogsPrefix, kMaxKeptRuns - 1);
  std::string name = (path_.parent_path() / kKeptLogsPrefix).string() + "XXXXXX";
  if (mkdtemp(name.data()) == nullptr) return std::nullopt;
  const fs::path kept = name;
  std::ofstream(kept / kMarkerFile).close();
  for (const fs::path& log : logs) {
    CutToItsEnd(log);
    fs::rename(log, kept / log.filename(), ignored);
  }
  return kept;
}

}  // namespace jangada::client::dev
