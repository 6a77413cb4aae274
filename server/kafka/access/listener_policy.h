// ListenerPolicy: what one Kafka listener is called, and what it asks of its clients. A plain
// value.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/cluster/cluster_metadata.h"
#include "server/net/tls_mode.h"

namespace jangada::server::kafka {

/// How a client must prove who it is before it is served.
enum class Login : uint8_t {
  kNone,
  kTransition,  // as kNone, but anonymous requests are counted
  kCertificateOrSasl,
  kSasl,
};

struct ListenerPolicy {
  std::string name = {};  // its key in NodeInfo::kafka_listeners; empty: the default listener
  Endpoint advertised = {};
  TlsMode tls = TlsMode::kOff;
  ClientCertificates client_certificates = ClientCertificates::kNone;
  Login login = Login::kNone;
  std::vector<std::string> sasl_mechanisms = {};  // empty: no SASL
  int64_t session_lifetime_ms = 0;                // of a SASL login; 0: unlimited
};

}  // namespace jangada::server::kafka
