// The service Transactions: each call is checked, and answered by the coordinator of its
// transactional id (CommitOffsets: of its group), which is this node or one hop away. Runs on
// gRPC's threads; never blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

/// `shared` outlives the service.
std::unique_ptr<grpc::Service> MakeTransactionService(ServiceContext& shared);

}  // namespace jangada::server::grpc_api
