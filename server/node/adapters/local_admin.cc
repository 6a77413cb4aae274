#include "server/node/adapters/local_admin.h"

#include <utility>

#include "server/cluster/feature_level.h"
#include "server/controller/trash.h"

namespace jangada::server {
namespace {

constexpr char kMinFreeKey[] = "storage.min_free_bytes";

/// A limit above a disk's free space stops its producers and purges its trash. A disk that is full
/// already has neither to lose, and must not keep the limit from being lowered for the others.
Status CheckDisksHaveRoom(int64_t min_free_bytes, const std::map<NodeId, NodeView>& nodes) {
  for (const auto& [id, node] : nodes) {
    const NodeCondition& disk = node.condition;
    if (!node.live || disk.disk_total_bytes == 0) continue;
    const int64_t room = disk.accepts_produce ? disk.disk_free_bytes : disk.disk_total_bytes;
    if (min_free_bytes < room) continue;
    return Error{
        ErrorCode::kFailedPrecondition,
        "node " + std::to_string(id.value()) + " has only " +
            std::to_string(disk.disk_free_bytes >> 20) +
            " MiB free, so it would refuse records and purge its deleted topics; choose a lower " +
            kMinFreeKey};
  }
  return {};
}

}  // namespace

Status LocalAdmin::CheckCurrent() const {
  if (services_.broker().ControllerLeader()) return {};
  return Error{ErrorCode::kUnavailable,
               "this node knows no leader of the controller; retry, or ask another node"};
}

Result<TrashContents> LocalAdmin::ListTrash() const {
  TRY(CheckCurrent());
  const ClusterMetadataPtr metadata = services_.broker().metadata();
  // Below the floor, a leader of the last release may erase a deleted topic at once.
  const bool is_promised = metadata->feature_level >= kFloorFeatureLevel;
  return TrashContents{
      .topics = TrashByAge(*metadata),
      .retention_ms = is_promised ? services_.running_config()->trash.retention_ms : 0};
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
  services_.broker().Submit(request::EraseTopic{{}, std::move(name)}, std::move(done));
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
  if (const auto limit = checked->find(kMinFreeKey); limit != checked->end() && limit->second) {
    const RunningConfig next(config_, {{limit->first, *limit->second}});
    const Status fits = CheckDisksHaveRoom(next.storage.min_free_bytes, broker.Nodes());
    if (!fits.ok()) return done(fits);
  }
  broker.Submit(request::AlterClusterConfigs{{}, *std::move(checked)}, std::move(done));
}

}  // namespace jangada::server
