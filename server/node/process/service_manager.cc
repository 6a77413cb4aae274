#include "server/node/process/service_manager.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

/// How old the status line of `systemctl status` gets.
constexpr uint64_t kStatusEveryUs = 2'000'000;
/// So that one late check does not end the node.
constexpr uint64_t kChecksPerWatchdogTimeout = 4;

std::string_view VariableOrEmpty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

/// The variables are those of sd_watchdog_enabled(3).
int64_t CheckIntervalUs() {
  const std::string_view watched = VariableOrEmpty("WATCHDOG_PID");
  if (!watched.empty() && watched != std::to_string(getpid())) return kStatusEveryUs;
  const std::string_view timeout = VariableOrEmpty("WATCHDOG_USEC");
  uint64_t timeout_us = 0;
  std::from_chars(timeout.data(), timeout.data() + timeout.size(), timeout_us);
  if (timeout_us == 0) return kStatusEveryUs;
  return static_cast<int64_t>(std::min(kStatusEveryUs, timeout_us / kChecksPerWatchdogTimeout));
}

/// One datagram, as sd_notify(3) documents it. If it cannot be sent, systemd's timeouts take over.
void Notify(const std::string& state) {
  const std::string_view path = VariableOrEmpty("NOTIFY_SOCKET");
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.empty() || path.size() >= sizeof address.sun_path) return;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // the abstract namespace
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
         static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
  close(fd);
}

}  // namespace

bool HasServiceManager() { return std::getenv("NOTIFY_SOCKET") != nullptr; }

bool StderrIsJournal() {
  // The variable is inherited, also by a process whose stderr was redirected.
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat file{};
  if (stream == nullptr || fstat(STDERR_FILENO, &file) != 0) return false;
  return stream == std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino);
}

ServiceManager::ServiceManager(Node& node) : node_(node), interval_us_(CheckIntervalUs()) {
  Notify("READY=1");
  thread_->Post([this] { Check(); });
}

ServiceManager::~ServiceManager() {
  thread_->Stop();
  Notify("STOPPING=1\nSTATUS=The node is being stopped.");
}

void ServiceManager::Check() {
  node_.CheckHealth([this, thread = thread_](Node::Health health) {
    thread->Post([this, health = std::move(health)] { Report(health); });
  });
}

void ServiceManager::Report(const Node::Health& health) {
  Notify((health.alive ? "WATCHDOG=1\nSTATUS=" : "STATUS=") + health.summary);
  if (!health.alive) log::Warn("health check failed reason=\"{}\"", health.summary);
  thread_->After(interval_us_, [this] { Check(); });
}

}  // namespace jangada::server
