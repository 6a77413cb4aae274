// DeadPeerDetector: whether the far end of a connection has vanished, for clients that may live and
// take nothing for minutes, as a Kafka consumer does that works on what it got. The system's own
// limit (TCP_USER_TIMEOUT) does not tell the two apart. But whoever lives answers, also that it has
// no room. One thread.
#pragma once

#include <cstdint>

#include "server/net/sockets.h"

namespace jangada::server {

class DeadPeerDetector {
 public:
  explicit DeadPeerDetector(int64_t patience_ms = kVanishedMs) : patience_us_(patience_ms * 1000) {}

  /// To be asked about once a second. True: the system has waited for an answer of the far end
  /// since the patience began, and none came.
  bool HasVanished(int fd, int64_t now_us);

 private:
  const int64_t patience_us_;
  int64_t heard_us_ = 0;  // the last time that no answer was awaited
};

/// What the system still holds for a far end that has vanished goes when the connection is closed.
void ForgetUnsent(int fd);

}  // namespace jangada::server
