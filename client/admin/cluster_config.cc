#include "client/admin/cluster_config.h"

#include "client/routing/ask.h"
#include "jangada/v1/cluster_config.pb.h"

namespace jangada::client {

Result<std::vector<ClusterOption>> ClusterConfigCalls::List() const {
  TRY_ASSIGN(const auto response,
             Ask<v1::ListClusterConfigResponse>(client.core(), CallKind::kList, timeout_ms,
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
  return Ask<v1::AlterClusterConfigResponse>(client.core(), CallKind::kChangeOnce, timeout_ms,
                                             request)
      .status();
}

}  // namespace jangada::client
