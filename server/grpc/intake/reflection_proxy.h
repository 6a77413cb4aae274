// ReflectionProxy: gRPC's reflection service needs no login, takes a thread for each stream and
// parses requests of any size. So it runs in a server of its own, without a port, and gets only
// small requests, one call for each. On gRPC's threads.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>
#include <vector>

namespace jangada::server::grpc_api {

class ReflectionProxy {
 public:
  /// It lists `services`, which are never called. REQUIRES: when this is destroyed, the servers
  /// whose calls it serves have stopped.
  explicit ReflectionProxy(std::vector<std::unique_ptr<grpc::Service>> services);

  /// The reactor ends itself. Null: the method is of another service.
  grpc::ServerGenericBidiReactor* Serve(const std::string& method);

 private:
  const std::vector<std::unique_ptr<grpc::Service>> services_;
  grpc::CallbackGenericService unknown_methods_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<grpc::GenericStub> stub_;
};

}  // namespace jangada::server::grpc_api
