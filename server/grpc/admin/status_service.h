// The service ClusterStatus: gathers the reports of all nodes at their gRPC ports and has them
// diagnosed. That is another way than the peer port, so it tells a node that is cut off from one
// that is gone. Runs on gRPC's threads; never blocks.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <vector>

#include "server/grpc/call/service_context.h"
#include "server/grpc/grpc_stats.h"
#include "server/reports/node_reporter.h"

namespace jangada::server::grpc_api {

/// `shared` and `reporter` outlive the service. `group_lags`: of the groups coordinated here.
std::unique_ptr<grpc::Service> MakeStatusService(
    ServiceContext& shared, NodeReporter& reporter,
    std::function<std::vector<GroupLagStats>()> group_lags);

}  // namespace jangada::server::grpc_api
