#include "server/node/process/service_manager.h"

#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

/// How old the status line of `systemctl status` gets.
constexpr uint64_t kStatusEveryUs = 2'000'000;
/// So that one late check does not end the node.
constexpr uint64_t kChecksPerWatchdogTimeout = 4;

int64_t CheckIntervalUs() {
  uint64_t timeout_us = 0;
  if (sd_watchdog_enabled(0, &timeout_us) <= 0) return kStatusEveryUs;
  return static_cast<int64_t>(std::min(kStatusEveryUs, timeout_us / kChecksPerWatchdogTimeout));
}

void Notify(const std::string& state) { sd_notify(0, state.c_str()); }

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
