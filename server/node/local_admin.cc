#include "server/node/local_admin.h"

#include <utility>

#include "server/controller/trash.h"

namespace jangada::server {

Status LocalAdmin::CheckCurrent() const {
  if (services_.broker().ControllerLeader()) return {};
  return Error{ErrorCode::kUnavailable,
               "this node knows no leader of the controller; retry, or ask another node"};
}

Result<TrashContents> LocalAdmin::ListTrash() const {
  TRY(CheckCurrent());
  const ClusterMetadataPtr metadata = services_.broker().metadata();
  if (metadata->feature_level < kTrashFeatureLevel) return TrashContents();
  return TrashContents{.topics = TrashByAge(*metadata),
                       .retention_ms = services_.running_config()->trash.retention_ms};
}

void LocalAdmin::UndeleteTopic(std::string name, std::optional<Uuid> id, std::string new_name,
                               Callback<Status> done) {
  services_.broker().Submit(request::UndeleteTopic{{}, std::move(name), id, std::move(new_name)},
                            std::move(done));
}

void LocalAdmin::PurgeTopic(std::string name, std::optional<Uuid> id, Callback<Status> done) {
  services_.broker().Submit(request::PurgeTopic{{}, std::move(name), id}, std::move(done));
}

void LocalAdmin::EraseTopic(std::string name, Callback<Status> done) {
  if (const Status current = CheckCurrent(); !current.ok()) return done(current);
  LocalBroker& broker = services_.broker();
  // There is no trash yet, and the controller's leader may not know the request.
  if (broker.metadata()->feature_level < kTrashFeatureLevel) {
    return broker.DeleteTopic(std::move(name), std::move(done));
  }
  broker.Submit(request::EraseTopic{{}, std::move(name)}, std::move(done));
}

std::vector<DynamicOption> LocalAdmin::DynamicOptions() const {
  return DescribeDynamicOptions(*services_.running_config());
}

void LocalAdmin::AlterClusterConfig(const OptionChanges& changes, Callback<Status> done) {
  if (const Status current = CheckCurrent(); !current.ok()) return done(current);
  LocalBroker& broker = services_.broker();
  Result<OptionChanges> checked =
      CheckOptionChanges(config_, broker.metadata()->cluster_configs, changes);
  if (!checked.ok()) return done(checked.error());
  broker.Submit(request::AlterClusterConfigs{{}, *std::move(checked)}, std::move(done));
}

}  // namespace jangada::server
