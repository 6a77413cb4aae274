#include "server/node/process/health_check.h"

#include <memory>

#include "server/config/security_config.h"
#include "server/net/tls_context.h"

namespace jangada::server {
namespace {

/// /healthz itself waits 5 s for a thread that hangs.
constexpr int64_t kPatienceUs = 8'000'000;

/// A port at "::" serves IPv4 too, and ::1 is missing where IPv6 is turned off.
std::string ReachableHost(const std::string& listen_host) {
  return listen_host == "0.0.0.0" || listen_host == "::" ? "127.0.0.1" : listen_host;
}

}  // namespace

FetchedPage FetchOwnPage(const Config& config, const std::string& path) {
  const PortTls port = HttpTls(config);
  const ProbeTarget target{.kind = ProbeTarget::Kind::kHttp,
                           .host = ReachableHost(config.http.listen.host),
                           .port = config.http.listen.port,
                           .tls = port.mode != TlsMode::kOff};
  if (port.client_certificates != ClientCertificates::kRequired) {
    return FetchPage(target, path, nullptr, kPatienceUs);
  }
  const Result<std::unique_ptr<TlsContext>> own =
      TlsContext::Open({.certificate_file = config.tls.certificate_file,
                        .key_file = config.tls.key_file,
                        .ca_file = config.tls.ca_file,
                        .node_subjects = {}});
  if (!own.ok()) return {.text = own.error().message};
  return FetchPage(target, path, own->get(), kPatienceUs);
}

}  // namespace jangada::server
