// What status says while the clients of any port cannot begin their TLS handshakes.
#pragma once

#include <cstdint>
#include <string>

#include "base/troubles.h"

namespace jangada::server {

/// A handshake that has waited so long for its turn is a trouble.
inline constexpr int64_t kLongHandshakeWaitUs = 5'000'000;

inline constexpr troubles::Trouble kHandshakesWait = {
    .kind = "connections_refused",
    .what = "delayed or dropped TLS handshakes",
    .impact = "more clients connect at once than it can let in",
    .next = "if that lasts, find the clients that reconnect, or give the node more processors"};

inline void NoteHandshakeWaits(const std::string& port, const std::string& address) {
  troubles::Note(kHandshakesWait, "the last from " + address + " at the " + port + " port");
}

}  // namespace jangada::server
