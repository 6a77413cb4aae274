#include "client/cli/machine/system.h"

#include <fcntl.h>
#include <netdb.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>

namespace jangada::client {
namespace {

/// Of a configuration, or of what a program prints about one.
constexpr size_t kMaxTextBytes = 1 << 20;

/// Closes a file descriptor; a negative one is none.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int get() const { return fd_; }

 private:
  const int fd_;
};

/// nullopt: errno says why not.
std::optional<std::string> ReadToEnd(const Descriptor& file) {
  std::string text;
  while (text.size() <= kMaxTextBytes) {
    char buffer[4096];
    const ssize_t count = TEMP_FAILURE_RETRY(read(file.get(), buffer, sizeof buffer));
    if (count < 0) return std::nullopt;
    if (count == 0) return text;
    text.append(buffer, static_cast<size_t>(count));
  }
  errno = EFBIG;
  return std::nullopt;
}

/// The local IP address of a UDP socket after `attach` (bind or connect) to `address`.
std::optional<std::string> LocalHostAfter(int (*attach)(int, const sockaddr*, socklen_t),
                                          const HostPort& address) {
  const addrinfo hints{.ai_socktype = SOCK_DGRAM};
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found) != 0) return std::nullopt;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const Descriptor udp(socket(one->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    sockaddr_storage storage{};
    auto* const local = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = sizeof storage;
    char host[NI_MAXHOST];
    if (attach(udp.get(), one->ai_addr, one->ai_addrlen) == 0 &&
        getsockname(udp.get(), local, &size) == 0 &&
        getnameinfo(local, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST) == 0) {
      return host;
    }
  }
  return std::nullopt;
}

}  // namespace

Result<std::string> RunProgram(std::vector<std::string> words) {
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return FileError("run", words[0]);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDERR_FILENO);
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, arguments[0], &actions, nullptr, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  const std::string printed = ReadToEnd(Descriptor(ends[0])).value_or("");
  if (error != 0) {
    return Error{ErrorCode::kNotFound, "cannot run " + words[0] + ": " + std::strerror(error)};
  }
  int status = 0;
  if (TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) == child && status == 0) return printed;
  return Error{ErrorCode::kFailedPrecondition,
               printed.empty() ? words[0] + " failed" : printed.substr(0, printed.find('\n'))};
}

std::filesystem::path ServerProgram() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored)
      .replace_filename("jangada-server");
}

Error FileError(const std::string& what, const std::filesystem::path& path) {
  const int error = errno;
  const bool needs_root = error == EACCES || error == EPERM;
  return {ErrorCode::kIoError, "cannot " + what + " " + path.string() + ": " +
                                   std::strerror(error) +
                                   (needs_root ? "; run this command with sudo" : "")};
}

Result<std::string> ReadWholeFile(const std::filesystem::path& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return FileError("read", path);
  const std::optional<std::string> text = ReadToEnd(file);
  if (!text) return FileError("read", path);
  return *text;
}

Status WriteFileLike(const std::filesystem::path& model, const std::filesystem::path& path,
                     const std::string& text) {
  struct stat like{};
  if (stat(model.c_str(), &like) != 0) return FileError("read", model);
  const Descriptor file(
      open(path.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file.get() < 0) return FileError("write", path);
  errno = ENOSPC;  // what a short write means
  const bool written =
      write(file.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      fchown(file.get(), like.st_uid, like.st_gid) == 0 &&
      fchmod(file.get(), like.st_mode & ACCESSPERMS) == 0 && fsync(file.get()) == 0;
  return written ? Status() : Status(FileError("write", path));
}

Status RenameDurably(const std::filesystem::path& from, const std::filesystem::path& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) return FileError("move", from);
  for (const std::filesystem::path& path : {to.parent_path(), from.parent_path()}) {
    const Descriptor folder(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (folder.get() < 0 || fsync(folder.get()) != 0) return FileError("sync", path);
  }
  return {};
}

std::filesystem::path UnusedPath(const std::string& prefix) {
  for (int number = 1;; ++number) {
    const std::string path = prefix + std::to_string(number);
    if (struct stat ignored{}; lstat(path.c_str(), &ignored) != 0) return path;
  }
}

std::string AddressText(const HostPort& address) {
  const bool is_ipv6 = address.host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

bool IsWildcardHost(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

bool IsOwnHost(const std::string& host) { return LocalHostAfter(bind, {host, 0}).has_value(); }

Result<std::string> OwnHostTowards(const HostPort& other) {
  if (const std::optional<std::string> host = LocalHostAfter(connect, other)) return *host;
  return Error{ErrorCode::kUnavailable, "this machine has no route to " + other.host};
}

}  // namespace jangada::client
