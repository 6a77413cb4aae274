// TlsStats: what a node tells its operator about its certificate and its handshakes. Plain values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace jangada::server {

struct TlsStats {
  /// Until the first certificate expires on the path from the node's to its authority. nullopt: the
  /// node has no TLS.
  std::optional<double> days_left;
  uint64_t reloads = 0;
  bool files_refused = false;  // the files hold something else than what is in use
  // By port.
  std::map<std::string, uint64_t> failed_handshakes;
  std::map<std::string, uint64_t> plaintext_connections;
};

}  // namespace jangada::server
