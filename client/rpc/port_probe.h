// What is at a node's address, where gRPC says only that it failed to connect. A probe makes a
// connection of its own and sends no request and no password. It blocks; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "client/rpc/tls_settings.h"

namespace jangada::client {

/// Whether "host:port" accepts TCP connections, which tells a node that hangs from one that is
/// gone.
bool TakesConnections(const std::string& address, int64_t timeout_ms);

/// Why a client with these settings cannot connect, and what to do about it. Empty: the probe found
/// no fault with TLS. REQUIRES: the thread blocks SIGPIPE.
std::string DiagnoseHandshake(const std::string& address, const TlsSettings& tls,
                              int64_t timeout_ms);

}  // namespace jangada::client
