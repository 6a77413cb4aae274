#include "server/monitoring/port_families.h"

namespace jangada::server {

void AddPortFamilies(const NodeStats& stats, std::vector<Family>& out) {
  using enum MetricType;
  const auto add = [&out](MetricType type, const char* name, const char* help, auto value) {
    out.emplace_back(name, type, help).Add(static_cast<double>(value));
  };
  const auto add_by_port = [&out](const char* name, const char* help, const auto& counts) {
    Family& family = out.emplace_back(name, kCounter, help);
    for (const auto& [port, count] : counts)
      family.Add({{"port", port}}, static_cast<double>(count));
  };
  const TlsStats& tls = stats.tls;
  Family& days = out.emplace_back(
      "jangada_tls_certificate_days_left", kGauge,
      "Days until the node's certificate or its authority expires; absent without TLS.");
  if (tls.days_left) days.Add(*tls.days_left);
  add(kCounter, "jangada_tls_reloads_total", "Changes of the TLS files that took effect.",
      tls.reloads);
  add(kGauge, "jangada_tls_files_refused",
      "1 if the TLS files have changed and cannot be used; the old certificate serves.",
      tls.files_refused);
  add_by_port("jangada_tls_failed_handshakes_total",
              "Failed TLS handshakes; for grpc, peer and outgoing only those in which this node "
              "refused the other side's certificate.",
              tls.failed_handshakes);
  add_by_port("jangada_tls_plaintext_connections_total",
              "Connections that the gRPC, peer or HTTP port took without TLS, in transition mode.",
              tls.plaintext_connections);
  add(kCounter, "jangada_http_requests_total", "HTTP requests that were answered, with any status.",
      stats.http.requests);
  add(kCounter, "jangada_http_refused_connections_total",
      "HTTP connections that were closed because there were more than 64.", stats.http.refused);
}

}  // namespace jangada::server
