// What the options tls.*, security.*, kafka.listeners and allow_anonymous mean for each port, and
// the checks that keep a port from being open by accident. Pure.
#pragma once

#include <string>
#include <vector>

#include "server/config/config.h"
#include "server/net/tls_mode.h"

namespace jangada::server {

struct PortTls {
  TlsMode mode = TlsMode::kOff;
  ClientCertificates client_certificates = ClientCertificates::kNone;
};

/// The peer port and the gRPC port are both off, or neither is.
PortTls PeerTls(const Config& config);
PortTls GrpcPortTls(const Config& config);
PortTls HttpTls(const Config& config);

inline constexpr char kDefaultListenerName[] = "DEFAULT";

struct KafkaListenerConfig {
  std::string name;
  Endpoint listen;
  Endpoint advertised;
  PortTls tls;
  bool sasl = false;  // it is offered
};

/// kafka.listen under the name DEFAULT, then kafka.listeners. After LoadConfig.
std::vector<KafkaListenerConfig> KafkaListeners(const Config& config);

/// Whether any port takes TLS. After LoadConfig, which also fills in the three files from tls.dir.
bool UsesTls(const Config& config);

// For the loader.

/// `acls_are_written`: the file, a variable or a setting gave security.acls a value.
void CheckSecurity(Config& config, bool acls_are_written, std::vector<std::string>& problems);
std::vector<std::string> SecurityWarnings(const Config& config);

}  // namespace jangada::server
