// The service Maintenance: drains this node, and tells and limits what balancing copies. Answered
// here and never forwarded. Runs on gRPC's threads; never blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>

#include "server/broker/broker.h"
#include "server/broker/maintenance.h"
#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {

/// All outlive the service.
std::unique_ptr<grpc::Service> MakeMaintenanceService(Gate& gate, Broker& broker,
                                                      Maintenance& maintenance);

}  // namespace jangada::server::grpc_api
