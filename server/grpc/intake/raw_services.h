// The services as gRPC sees them: each takes its requests as bytes, and leads them through the
// intake to a service of typed methods. A new RPC needs its name in raw_services.cc.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

struct RawService {
  std::unique_ptr<grpc::Service> service;
  /// Of the same name, and without any method: for the list that reflection gives.
  std::unique_ptr<grpc::Service> listed;
};

/// `typed` is the CallbackService of a service of the clients' API. Both outlive the result.
RawService MakeRawService(ServiceContext& shared, grpc::Service& typed);

}  // namespace jangada::server::grpc_api
