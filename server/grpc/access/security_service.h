// The service Security: users and ACLs. The gate authorizes its calls, and SecurityAdmin audits the
// changes. Runs on gRPC's threads and hashes passwords on the worker pool; never blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

namespace jangada::server::grpc_api {

class Gate;

/// REQUIRES: `gate` has a Security, and outlives the service.
std::unique_ptr<grpc::Service> MakeSecurityService(Gate& gate);

}  // namespace jangada::server::grpc_api
