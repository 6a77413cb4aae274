// The services of the clients' API. Each function adds the handlers of one service to a router.
// Handlers run on gRPC's threads and never block.
#pragma once

#include <functional>
#include <vector>

#include "server/grpc/call/router.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/groups/group_lag_watch.h"
#include "server/grpc/grpc_stats.h"

namespace jangada::server::grpc_api {

void AddLogService(Router& router);
void AddAdminService(Router& router);
void AddGroupService(Router& router);
void AddTransactionService(Router& router);
void AddMirrorService(Router& router);
void AddPreviewService(Router& router);

// REQUIRES: the part of GrpcServerOptions that the service calls is not null.
void AddAuthService(Router& router);
void AddSecurityService(Router& router);
void AddBackupService(Router& router);
void AddClusterConfigService(Router& router);
void AddTrashService(Router& router);
void AddMaintenanceService(Router& router);
void AddRecoveryService(Router& router);
void AddQuotaService(Router& router);
/// `groups` returns what was last seen of the groups that this node coordinates.
void AddStatusService(Router& router, ServiceContext& shared,
                      std::function<WatchedGroups()> groups);

}  // namespace jangada::server::grpc_api
