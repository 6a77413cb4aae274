// ClusterConfigService: lists and changes the options that need no restart. Runs on gRPC's threads;
// never blocks.
#pragma once

#include "jangada/v1/cluster_config.grpc.pb.h"
#include "server/broker/config_admin.h"
#include "server/grpc/access/gate.h"

namespace jangada::server::grpc_api {

class ClusterConfigService final : public v1::ClusterConfig::CallbackService {
 public:
  /// Both outlive the service.
  ClusterConfigService(Gate& gate, ConfigAdmin& admin) : gate_(gate), admin_(admin) {}

  grpc::ServerUnaryReactor* ListClusterConfig(grpc::CallbackServerContext* context,
                                              const v1::ListClusterConfigRequest* request,
                                              v1::ListClusterConfigResponse* response) override;
  grpc::ServerUnaryReactor* AlterClusterConfig(grpc::CallbackServerContext* context,
                                               const v1::AlterClusterConfigRequest* request,
                                               v1::AlterClusterConfigResponse* response) override;

 private:
  Gate& gate_;
  ConfigAdmin& admin_;
};

}  // namespace jangada::server::grpc_api
