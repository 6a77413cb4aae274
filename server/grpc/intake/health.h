// Health: the service grpc.health.v1, with Check and Watch. gRPC's own cannot read a compressed
// request where gRPC expands none (expand.h). It needs no login. Any thread.
#pragma once

#include <grpcpp/generic/async_generic_service.h>

#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace jangada::server::grpc_api {

class Health {
 public:
  /// `services`: the names that it knows; the empty one is the node's. REQUIRES: when this is
  /// destroyed, the servers whose calls it serves have stopped.
  explicit Health(std::set<std::string> services) : services_(std::move(services)) {}

  /// For all of them; false at first.
  void SetServing(bool serving);

  /// The reactor ends itself. Null: the method is of another service.
  grpc::ServerGenericBidiReactor* Serve(const std::string& method);

 private:
  class Call;

  const std::set<std::string> services_;

  std::mutex mutex_;  // guards the rest, and the fields of the watchers
  bool serving_ = false;
  std::set<Call*> watchers_;  // none of them is finished
};

}  // namespace jangada::server::grpc_api
