// The service Quotas: lists and changes the cluster's quotas. Runs on gRPC's threads; never blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/grpc/access/gate.h"
#include "server/quotas/quota_admin.h"

namespace jangada::server::grpc_api {

/// Both outlive the service.
std::unique_ptr<grpc::Service> MakeQuotaService(Gate& gate, quotas::QuotaAdmin& admin);

}  // namespace jangada::server::grpc_api
