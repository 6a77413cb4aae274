// The service Auth: logins and who-am-I. Runs on gRPC's threads and never blocks: Security hashes
// passwords on its workers, and delays the answer to a wrong one.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {

/// `gate` outlives the service. REQUIRES: gate.security() is not null.
std::unique_ptr<grpc::Service> MakeAuthService(Gate& gate);

}  // namespace jangada::server::grpc_api
