// ScramClient: the client's side of one SCRAM exchange (RFC 5802), as Kafka speaks it: without
// channel binding, and with the password's bytes as they are. OpenSSL computes the hashes. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "server/security/crypto.h"

namespace jangada::client::mirror {

class ScramClient {
 public:
  /// `nonce` is unpredictable, printable, and has no comma.
  ScramClient(server::security::ScramMechanism hash, std::string_view user, std::string password,
              std::string nonce);

  std::string First() const { return "n,," + first_bare_; }
  /// kPermissionDenied: the server's message is not as it must be.
  Result<std::string> Final(std::string_view server_first);
  /// Whether the server has proved that it knows the user. REQUIRES: Final has succeeded.
  Status CheckServer(std::string_view server_final) const;

 private:
  const server::security::ScramMechanism hash_;
  const std::string password_;
  const std::string nonce_;
  std::string first_bare_;
  std::string server_signature_;
};

}  // namespace jangada::client::mirror
