// Opens the TLS objects that a configuration asks for. Once, before the node listens.
#pragma once

#include <memory>

#include "base/result.h"
#include "server/config/security_config.h"
#include "server/net/grpc_tls.h"
#include "server/net/tls_context.h"

namespace jangada::server {

/// Null: no port takes TLS.
inline Result<std::unique_ptr<TlsContext>> OpenTls(const Config& config) {
  if (!UsesTls(config)) return std::unique_ptr<TlsContext>();
  TlsContext::Options options{.certificate_file = config.tls.certificate_file,
                              .key_file = config.tls.key_file,
                              .ca_file = config.tls.ca_file,
                              .node_subjects = config.tls.node_subjects};
  if (PeerTls(config).mode == TlsMode::kOff) options.node_subjects.clear();
  return TlsContext::Open(options);
}

/// Null: the gRPC and peer ports take none.
inline Result<std::unique_ptr<GrpcTls>> OpenGrpcTls(const Config& config,
                                                    const std::shared_ptr<TlsContext>& tls) {
  if (PeerTls(config).mode == TlsMode::kOff) return std::unique_ptr<GrpcTls>();
  return GrpcTls::Make(tls, {.peer_mode = PeerTls(config).mode,
                             .client_mode = GrpcPortTls(config).mode,
                             .client_certificates = GrpcPortTls(config).client_certificates});
}

}  // namespace jangada::server
