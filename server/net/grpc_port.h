// GrpcPort: passes the connections of a ConnectionAcceptor to a gRPC server, with TLS or without.
// Where there are several servers, addresses are dealt out to them in turn, and all connections of
// an address go to one, or beyond its WideConnections to that one's narrow twin. One thread:
// whoever starts the servers.
#pragma once

#include <grpcpp/server_builder.h>

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/net/connection_acceptor.h"
#include "server/net/grpc_tls.h"
#include "server/net/wide_connections.h"

namespace jangada::server {

/// The flow-control windows of a server.
enum class Windows : uint8_t { kWide, kNarrow };

class GrpcPort {
 public:
  /// `acceptor` is stopped before this is destroyed.
  explicit GrpcPort(ConnectionAcceptor& acceptor) : acceptor_(acceptor) {}

  /// Before each server is built. `tls`: null for a node without TLS. The server hands compressed
  /// messages over as they are. REQUIRES: all wide servers get a narrow twin, in their order, or
  /// none.
  void AddTo(grpc::ServerBuilder& builder, const GrpcTls* tls, GrpcPortKind kind,
             Windows windows = Windows::kWide);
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
  std::vector<Server> narrow_servers_;
  WideConnections wide_;                 // of the acceptor's thread
  std::map<std::string, size_t> dealt_;  // each address's turn; of the acceptor's thread
};

}  // namespace jangada::server
