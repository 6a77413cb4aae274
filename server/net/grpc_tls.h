// GrpcTls: TLS for the two gRPC ports of a node and for the channels that it dials to other nodes.
// A node shows its certificate and accepts only a node's in return. Host names are not compared, so
// a cluster survives a change of its addresses. The functions take a null GrpcTls for a node
// without TLS. Any thread; nothing blocks.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "server/net/tls_context.h"
#include "server/net/tls_mode.h"

namespace grpc {
class ChannelCredentials;
class ServerContextBase;
class ServerCredentials;
class Status;
}  // namespace grpc

namespace jangada::server {

class OpenHandshakes;

enum class GrpcPortKind : uint8_t { kPeer, kClient };

class GrpcTls {
 public:
  struct Options {
    TlsMode peer_mode = TlsMode::kRequired;    // not kOff
    TlsMode client_mode = TlsMode::kRequired;  // not kOff
    ClientCertificates client_certificates = ClientCertificates::kRequested;
  };

  static Result<std::unique_ptr<GrpcTls>> Make(std::shared_ptr<TlsContext> context,
                                               const Options& options);
  ~GrpcTls();

  const TlsContext& context() const;
  TlsMode mode(GrpcPortKind port) const;
  /// A handshake on the peer port succeeds only with a node's certificate. `handshakes` tell from
  /// where a refused one came.
  std::shared_ptr<grpc::ServerCredentials> ServerCredentials(
      GrpcPortKind port, std::shared_ptr<OpenHandshakes> handshakes = nullptr) const;

  /// Whether a TLS dial that ended so is to be repeated in plaintext: only in transition, and only
  /// if the other side answered with something else than TLS.
  bool MayFallBack(const grpc::Status& failure) const;
  /// The link to a peer says how it got through; the peer's client port is then dialed alike.
  void SetPlaintext(NodeId node, bool plaintext);

 private:
  friend bool DialsWithTls(const GrpcTls* tls, NodeId node);
  friend std::shared_ptr<grpc::ChannelCredentials> NodeCredentials(const GrpcTls* tls,
                                                                   bool with_tls);
  friend std::optional<PeerCertificate> CertificateOf(const GrpcTls* tls,
                                                      const grpc::ServerContextBase& call);
  struct Impl;
  explicit GrpcTls(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

/// In transition the answer changes when `node` restarts with TLS: whoever keeps a channel asks
/// before each use, and dials again if it differs. Without TLS the other node sees no identity.
bool DialsWithTls(const GrpcTls* tls, NodeId node);

/// For a channel to either port of a node. A channel that reconnects uses the newest certificate.
std::shared_ptr<grpc::ChannelCredentials> NodeCredentials(const GrpcTls* tls, bool with_tls);

bool IsEncrypted(const grpc::ServerContextBase& call);

/// nullopt: plaintext, no certificate, or a client's with `tls.client_certificates: none`. Cheap
/// enough for each call.
std::optional<PeerCertificate> CertificateOf(const GrpcTls* tls,
                                             const grpc::ServerContextBase& call);

}  // namespace jangada::server
