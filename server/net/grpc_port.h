// GrpcPort: passes the connections of a ConnectionAcceptor to a gRPC server, with TLS or without.
// Where there are several servers, addresses are dealt out to them in turn, and all connections of
// an address go to one. One thread: whoever starts the servers.
#pragma once

#include <grpcpp/server_builder.h>

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/net/connection_acceptor.h"
#include "server/net/grpc_tls.h"

namespace jangada::server {

class GrpcPort {
 public:
  /// `acceptor` is stopped before this is destroyed.
  explicit GrpcPort(ConnectionAcceptor& acceptor) : acceptor_(acceptor) {}

  /// Before each server is built. `tls`: null for a node without TLS. The server hands compressed
  /// messages over as they are.
  void AddTo(grpc::ServerBuilder& builder, const GrpcTls* tls, GrpcPortKind kind);
  /// Starts the acceptor, once the servers run.
  void Start();

 private:
  /// Null: the port does not take such connections.
  struct Server {
    std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> plaintext;
    std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> tls;
  };

  /// On the acceptor's thread.
  Server& ServerOf(int fd);

  ConnectionAcceptor& acceptor_;
  const TlsContext* context_ = nullptr;
  std::vector<Server> servers_;
  std::map<std::string, size_t> dealt_;  // each address's turn; of the acceptor's thread
};

}  // namespace jangada::server
