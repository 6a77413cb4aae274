// TlsContext: the node's certificate, key and trusted authorities. A thread of its own reads the
// files twice a second: new connections use new contents once these are complete, valid and belong
// together, and until then the old ones stay. Open connections are not touched. Any thread.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/x509.h"
#include "server/net/tls_mode.h"
#include "server/net/tls_stats.h"

namespace jangada::server {

/// The verified certificate of a connection's other side.
struct PeerCertificate {
  std::string subject;              // RFC 2253: "CN=alice,O=Example"
  bool is_node = false;             // the subject is one of tls.node_subjects
  std::string former_subject = {};  // x509::FormerSubject
};

/// In `pattern`, * stands for any text within one attribute's value.
bool MatchesSubject(std::string_view pattern, std::string_view subject);

class TlsContext {
 public:
  struct Options {
    std::string certificate_file;
    std::string key_file;
    std::string ca_file;
    /// The node's own certificate must match one. Empty: the nodes do not use TLS among themselves.
    std::vector<std::string> node_subjects;
  };

  /// kInvalidArgument names the file and what is wrong with it.
  static Result<std::unique_ptr<TlsContext>> Open(Options options);
  ~TlsContext();

  /// For SSL_new, which takes a reference of its own; ask again for each connection. TLS 1.2 and
  /// 1.3, AES-128-GCM preferred, no renegotiation, no resumption.
  std::shared_ptr<SSL_CTX> ServerContext(ClientCertificates client_certificates) const;

  /// After a successful handshake. nullopt: the client showed none.
  std::optional<PeerCertificate> CertificateOf(const SSL* connection) const;
  PeerCertificate Identify(const X509* verified) const;

  /// Why a handshake failed; names the certificate if one was refused. Call it on the thread of the
  /// failed call, whose OpenSSL error queue it empties.
  static std::string HandshakeFailure(const SSL* connection);
  /// Counts a failed handshake, and logs it at a bounded rate. `port`: "kafka"; `from` may be
  /// empty.
  void LogRefusal(std::string_view port, std::string_view from, const std::string& reason) const;
  using RefusalWatcher =
      std::function<void(std::string_view port, std::string_view from, const std::string& reason)>;
  /// `watcher` hears of each LogRefusal. There is one; null removes it.
  void WatchRefusals(RefusalWatcher watcher);
  /// Counts a connection that a port in transition took without TLS.
  void CountPlaintext(std::string_view port) const;

  // For gRPC, which makes its own SSL_CTX.

  /// Verifies the other side's chain against the current authorities.
  Result<PeerCertificate> Verify(x509::Certificates chain, x509::Role role) const;

  using IdentityWatcher = std::function<Status(const std::string& pem)>;
  /// `watcher` gets the key and the chain as one PEM text, now and at each reload, which fails if
  /// it does. There is one watcher; null removes it.
  Status WatchIdentity(IdentityWatcher watcher);

  TlsStats stats() const;

 private:
  struct Impl;
  explicit TlsContext(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server
