// GrpcHandshakes: while one exists, the TLS handshakes of gRPC in this process run on its threads,
// not on those that carry Raft's messages, and a TLS 1.3 connection then gets the protector of
// grpc_protector.h. What a handshake checks is still up to gRPC and its credentials.
//
// gRPC has no public way to either. It calls its two factories of handshakers through the dynamic
// linker, so this program defines them too and wraps what gRPC's return. With another version of
// gRPC nothing is wrapped, and TLS works at gRPC's own cost.
#pragma once

#include <cstdint>

#include "base/thread_executor.h"

namespace jangada::server {

class GrpcHandshakes {
 public:
  /// REQUIRES: gRPC is initialized for as long as this exists.
  GrpcHandshakes();
  /// Finishes the steps that wait.
  ~GrpcHandshakes();

  /// The handshakes that the calling thread begins from now on are clients'. They have one thread,
  /// and those between nodes the other, so that no client delays a node that returns.
  static void AcceptClientsHere();
  Executor& thread(bool for_clients) { return for_clients ? clients_ : nodes_; }

  /// Connections of this process that got the protector so far.
  static uint64_t protected_connections();

 private:
  ThreadExecutor clients_{"grpc-handshake"};
  ThreadExecutor nodes_{"peer-handshake"};
};

}  // namespace jangada::server
