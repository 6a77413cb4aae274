#include "server/grpc/admin/cluster_config_service.h"

#include <utility>

#include "server/grpc/call/plain_call.h"

namespace jangada::server::grpc_api {

grpc::ServerUnaryReactor* ClusterConfigService::ListClusterConfig(
    grpc::CallbackServerContext* context, const v1::ListClusterConfigRequest* request,
    v1::ListClusterConfigResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    if (const Status current = admin_.CheckCurrent(); !current.ok()) return answer(current);
    for (const auto& [option, source] : admin_.DynamicOptions()) {
      auto* to = response->add_options();
      to->set_key(option.key);
      to->set_value(option.value);
      to->set_source(source);
      to->set_unit(option.unit);
      to->set_help(option.help);
    }
    answer(Status());
  });
}

grpc::ServerUnaryReactor* ClusterConfigService::AlterClusterConfig(
    grpc::CallbackServerContext* context, const v1::AlterClusterConfigRequest* request,
    v1::AlterClusterConfigResponse* response) {
  return ServePlain(context, gate_, *request, response, [&](Callback<Status> answer) {
    OptionChanges changes;
    for (const std::string& key : request->unset()) changes[key] = std::nullopt;
    for (const auto& [key, value] : request->values()) {
      if (changes.emplace(key, value).second) continue;
      return answer(
          Error{ErrorCode::kInvalidArgument, key + " is both set and unset; name it once"});
    }
    admin_.AlterClusterConfig(changes, std::move(answer));
  });
}

}  // namespace jangada::server::grpc_api
