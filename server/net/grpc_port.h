// GrpcPort: passes the connections of a ConnectionAcceptor to a gRPC server, with TLS or without.
// One thread: whoever starts the server.
#pragma once

#include <grpcpp/server_builder.h>

#include <memory>

#include "server/net/connection_acceptor.h"
#include "server/net/grpc_tls.h"

namespace jangada::server {

class GrpcPort {
 public:
  /// `acceptor` is stopped before this is destroyed.
  explicit GrpcPort(ConnectionAcceptor& acceptor) : acceptor_(acceptor) {}

  /// Before the server is built. `tls`: null for a node without TLS.
  void AddTo(grpc::ServerBuilder& builder, const GrpcTls* tls, GrpcPortKind kind);
  /// Starts the acceptor, once the server runs.
  void Start();

 private:
  ConnectionAcceptor& acceptor_;
  const TlsContext* context_ = nullptr;
  // Null: the port does not take such connections.
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> plaintext_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> tls_;
};

}  // namespace jangada::server
