#include "server/security/audit_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <system_error>

namespace jangada::server::security {
namespace {

Error CannotWrite(const std::string& path, const std::string& why) {
  return {ErrorCode::kIoError, "cannot write the audit log " + path + ": " + why};
}

Error LastError(const std::string& path) {
  return CannotWrite(path, std::generic_category().message(errno));
}

/// After a power failure a file may end in half a line, which must not spoil the next.
bool EndsInsideLine(int fd, off_t size) {
  char last = '\n';
  return size > 0 && pread(fd, &last, 1, size - 1) == 1 && last != '\n';
}

bool WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

/// Writes as many lines as there is room for, and at least one into an empty file.
Status Fill(const AuditFile& file, int fd, std::string_view& lines) {
  struct stat info{};
  if (fstat(fd, &info) != 0) return LastError(file.path);
  if (!S_ISREG(info.st_mode)) return CannotWrite(file.path, "it is not a regular file");
  const std::string_view mend = EndsInsideLine(fd, info.st_size) ? "\n" : "";
  const auto room =
      static_cast<size_t>(std::max<int64_t>(0, file.max_bytes - info.st_size - std::ssize(mend)));
  size_t last = lines.substr(0, room).rfind('\n');
  if (last == std::string_view::npos && info.st_size == 0) last = lines.find('\n');
  if (last == std::string_view::npos) return {};
  if (!WriteAll(fd, mend) || !WriteAll(fd, lines.substr(0, last + 1))) {
    const Error error = LastError(file.path);
    return ftruncate(fd, info.st_size) == 0 ? error : LastError(file.path);
  }
  lines.remove_prefix(last + 1);
  if (file.sync && fdatasync(fd) != 0) return LastError(file.path);
  return {};
}

}  // namespace

Status AuditFile::Append(std::string_view& lines) const {
  while (true) {
    const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    if (fd < 0) return LastError(path);
    Status filled = Fill(*this, fd, lines);
    close(fd);
    if (!filled.ok() || lines.empty()) return filled;
    if (std::rename(path.c_str(), (path + ".1").c_str()) != 0) return LastError(path);
  }
}

}  // namespace jangada::server::security
