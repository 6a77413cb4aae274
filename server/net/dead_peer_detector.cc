#include "server/net/dead_peer_detector.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>

namespace jangada::server {

bool DeadPeerDetector::HasVanished(int fd, int64_t now_us) {
  tcp_info info{};
  socklen_t length = sizeof info;
  if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return false;
  // Data that was sent, or sent again, after the last answer; or a question whether there is room.
  const bool awaited =
      (info.tcpi_unacked > 0 && info.tcpi_last_ack_recv > info.tcpi_last_data_sent) ||
      info.tcpi_probes > 0;
  if (!awaited || heard_us_ == 0) heard_us_ = now_us;
  // It may answer everything, and each look still fall between a question and its answer.
  heard_us_ = std::max(heard_us_, now_us - 1'000 * int64_t{info.tcpi_last_ack_recv});
  return now_us - heard_us_ >= patience_us_;
}

void ForgetUnsent(int fd) {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  setsockopt(fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

}  // namespace jangada::server
