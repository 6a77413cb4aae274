#include "base/descriptors.h"

#include <fcntl.h>
#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>

namespace jangada::descriptors {
namespace {

constexpr int64_t kPauseUs = 10'000;
/// Threads' own descriptors, listening sockets, and files that are open for a moment.
constexpr size_t kOwn = 64;
/// Whatever the limit is, an administrator can connect.
constexpr size_t kFewestClients = 8;

}  // namespace

Shares Divide(size_t limit) {
  const auto part = [limit](size_t divisor, size_t least, size_t most) {
    return std::clamp(limit / divisor, least, most);
  };
  Shares shares{.tables = part(8, 20, 1024),
                .segments = part(16, 8, 128),
                .pending_grpc = part(16, 8, 1024),
                .pending_peers = part(32, 16, 256),
                .http = part(32, 8, 64)};
  const size_t other_nodes = part(32, 0, 1024);
  // A pending connection has a second descriptor; the first of gRPC's is a client's.
  const size_t reserved = kOwn + other_nodes + shares.tables + shares.segments +
                          shares.pending_grpc + 2 * shares.pending_peers + shares.http;
  shares.clients = std::max(limit - std::min(limit, reserved), kFewestClients);
  return shares;
}

size_t Limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

bool AreUsedUp(int error) { return error == EMFILE || error == ENFILE; }

void Await(const std::function<bool()>& attempt, int64_t patience_us) {
  for (int64_t waited_us = 0;; waited_us += kPauseUs) {
    errno = 0;
    if (attempt() || !AreUsedUp(errno) || waited_us >= patience_us) return;
    troubles::Note(kNoneLeft);
    std::this_thread::sleep_for(std::chrono::microseconds(kPauseUs));
  }
}

int Open(const char* path, int flags, mode_t mode) {
  int descriptor = -1;
  Await([&] {
    descriptor = ::open(path, flags, mode);
    return descriptor >= 0;
  });
  return descriptor;
}

}  // namespace jangada::descriptors
