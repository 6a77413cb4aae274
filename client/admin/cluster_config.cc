#include "client/admin/cluster_config.h"

#include "client/routing/grpc_any_node.h"
#include "jangada/v1/cluster_config.grpc.pb.h"

namespace jangada::client {

Result<std::vector<ClusterOption>> ClusterConfigCalls::List() const {
  TRY_ASSIGN(const auto response, CallAnyNode(client, timeout_ms, CallKind::kRead,
                                              &v1::ClusterConfig::Stub::ListClusterConfig,
                                              v1::ListClusterConfigRequest()));
  std::vector<ClusterOption> options;
  for (const auto& option : response.options()) {
    options.push_back(
        {option.key(), option.value(), option.source(), option.unit(), option.help()});
  }
  return options;
}

Status ClusterConfigCalls::Alter(const std::map<std::string, std::string>& values,
                                 const std::vector<std::string>& unset) const {
  v1::AlterClusterConfigRequest request;
  for (const auto& [key, value] : values) (*request.mutable_values())[key] = value;
  for (const std::string& key : unset) request.add_unset(key);
  TRY(CallAnyNode(client, timeout_ms, CallKind::kChange,
                  &v1::ClusterConfig::Stub::AlterClusterConfig, request));
  return {};
}

}  // namespace jangada::client
