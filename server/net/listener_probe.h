// ListenerProbe: tries an advertised address as a client would: it connects, shakes hands, checks
// that the certificate fits the name, and asks who answers. Blocks; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace jangada::server {

class TlsContext;

/// The name under which a probe asks a Kafka listener for its identity.
inline constexpr char kProbeSoftware[] = "jangada-status";

/// What a listener says of itself, in ApiVersions or in a header of /readyz.
inline std::string ListenerIdentity(int32_t node, std::string_view listener,
                                    std::string_view cluster) {
  return "jangada-node/" + std::to_string(node) + "/" + std::string(listener) + "/" +
         std::string(cluster) + ";";
}

struct ProbeTarget {
  enum class Kind : uint8_t {
    kKafka,
    kHttp,
    kCertificate,  // the handshake alone
    /// Of the gRPC port of a node that does not answer: whether TLS is the reason.
    kTlsAgreement,
  };
  Kind kind = Kind::kKafka;
  std::string host;
  uint16_t port = 0;
  bool tls = false;  // of kTlsAgreement: whether this node dials with it
  std::string identity = {};

  friend auto operator<=>(const ProbeTarget&, const ProbeTarget&) = default;
};

/// What is wrong, to follow a colon: "nothing listens there". Empty: nothing. `own`: this node's
/// certificate, which it shows if asked; may be null. Only a name's look-up exceeds the patience.
std::string ProbeListener(const ProbeTarget& target, const TlsContext* own, int64_t patience_us);

struct FetchedPage {
  bool ok = false;   // its status is 200
  std::string text;  // its body, or what kept it from coming
};

/// Gets a short page of an HTTP listener. It does not judge the certificate.
FetchedPage FetchPage(const ProbeTarget& target, const std::string& path, const TlsContext* own,
                      int64_t patience_us);

}  // namespace jangada::server
