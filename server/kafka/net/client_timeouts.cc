#include "server/kafka/net/client_timeouts.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <utility>

namespace jangada::server::kafka {
namespace {

int64_t TimeFor(size_t bytes, int64_t bytes_per_second) {
  return static_cast<int64_t>(bytes) * 1'000'000 / bytes_per_second;
}

/// That the kernel still holds for the peer.
int UnsentBytes(int fd) {
  int bytes = 0;
  return ioctl(fd, SIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

}  // namespace

bool ClientTimeouts::LogsInSlowly(bool is_nodes_turn, int64_t now_us) {
  // A longer time between two checks means that the node itself stood still.
  constexpr int64_t kLongestCheckUs = 2'000'000;
  const int64_t elapsed_us = now_us - std::exchange(login_checked_us_, now_us);
  if (is_nodes_turn) return false;
  login_us_ += std::min(elapsed_us, kLongestCheckUs);
  return login_us_ > options_.login_timeout_us;
}

/// What was written may lie in the kernel, megabytes of it: the peer has taken what left there.
std::optional<std::string> ClientTimeouts::TakesSlowly(int fd, size_t bytes, int64_t now_us) {
  const int unsent = UnsentBytes(fd);
  if (std::exchange(unsent_bytes_, unsent) != unsent) OnWritten(now_us);
  if (now_us - taken_us_ > options_.slow_peer_us) return "the peer takes no replies";
  const int64_t allowed_us =
      options_.slow_peer_us + TimeFor(bytes, options_.slowest_bytes_per_second);
  if (now_us - write_since_us_ > allowed_us) return "the peer takes replies too slowly";
  return std::nullopt;
}

bool ClientTimeouts::SendsSlowly(size_t frame_bytes, int64_t now_us) const {
  return now_us - frame_since_us_ >
         options_.slow_peer_us + TimeFor(frame_bytes, options_.slowest_bytes_per_second);
}

bool ClientTimeouts::HindersOthers(size_t frame_bytes, int64_t now_us) const {
  return now_us - read_us_ > options_.stalled_us ||
         now_us - frame_since_us_ >
             options_.stalled_us + TimeFor(frame_bytes, kKafkaHurriedBytesPerSecond);
}

}  // namespace jangada::server::kafka
