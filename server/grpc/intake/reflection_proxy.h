// ReflectionProxy: gRPC's reflection service needs no login, takes a thread for each stream and
// parses requests of any size. So it runs in a server of its own, without a port, and gets only
// small requests, one call for each. All other calls that no service knows end here as
// UNIMPLEMENTED. On gRPC's threads.
#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <vector>

namespace jangada::server::grpc_api {

class ReflectionProxy final : public grpc::CallbackGenericService {
 public:
  /// It lists `services`, which are never called. REQUIRES: when this is destroyed, the server that
  /// it is registered with has stopped.
  explicit ReflectionProxy(std::vector<std::unique_ptr<grpc::Service>> services);

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override;

 private:
  const std::vector<std::unique_ptr<grpc::Service>> services_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<grpc::GenericStub> stub_;
};

}  // namespace jangada::server::grpc_api
