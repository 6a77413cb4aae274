// The service ClusterConfig: lists and changes the options that need no restart.
#include <optional>
#include <string>

#include "jangada/v1/cluster_config.grpc.pb.h"
#include "server/broker/config_admin.h"
#include "server/grpc/services.h"

namespace jangada::server::grpc_api {
namespace {

void ServeListClusterConfig(UnaryCall* call, const v1::ListClusterConfigRequest*,
                            v1::ListClusterConfigResponse* response) {
  if (!call->Passes(call->options().config_admin->CheckCurrent())) return;
  for (const auto& [option, source] : call->options().config_admin->DynamicOptions()) {
    auto* to = response->add_options();
    to->set_key(option.key);
    to->set_value(option.value);
    to->set_source(source);
    to->set_unit(option.unit);
    to->set_help(option.help);
  }
  call->Answer();
}

void ServeAlterClusterConfig(UnaryCall* call, const v1::AlterClusterConfigRequest* request,
                             v1::AlterClusterConfigResponse*) {
  OptionChanges changes;
  for (const std::string& key : request->unset()) changes[key] = std::nullopt;
  for (const auto& [key, value] : request->values()) {
    if (changes.emplace(key, value).second) continue;
    return call->Fail({ErrorCode::kInvalidArgument, key + " is both set and unset; name it once"});
  }
  call->options().config_admin->AlterClusterConfig(changes, AnswerTo(call));
}

}  // namespace

void AddClusterConfigService(Router& router) {
  router.AddService<v1::ClusterConfig>();
  router.AddUnary(ServeListClusterConfig);
  router.AddUnary(ServeAlterClusterConfig);
}

}  // namespace jangada::server::grpc_api
