// What a port asks of its connections: whether they use TLS, and whether they show a certificate.
#pragma once

#include <cstdint>

namespace jangada::server {

enum class TlsMode : uint8_t {
  kOff,
  kTransition,  // TLS and plaintext, told apart by the first bytes
  kRequired,
};

/// Kafka's ssl.client.auth. A certificate that is shown must be valid, also if it is optional.
enum class ClientCertificates : uint8_t { kNone, kRequested, kRequired };

}  // namespace jangada::server
