#include "server/node/adapters/local_admin.h"

#include <algorithm>
#include <utility>

#include "server/cluster/feature_level.h"
#include "server/controller/trash.h"

namespace jangada::server {
namespace {

constexpr char kMinFreeKey[] = "storage.min_free_bytes";
constexpr char kOffsetsRetentionKey[] = "groups.offsets_retention_minutes";
constexpr char kTrashMinFreeKey[] = "trash.min_free_bytes";
constexpr char kTrashRetentionKey[] = "trash.retention_ms";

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

int64_t ExpiredTopics(const ClusterMetadata& metadata, const Config& config, int64_t at_ms) {
  const Purge purge = PlanPurge(metadata,
                                {.retention_ms = config.trash.retention_ms,
                                 .now_ms = at_ms,
                                 .clock_agreed = true,
                                 .nodes = {}},
                                /*reclaiming=*/false);
  return purge.reason == PurgeReason::kExpired ? std::ssize(purge.topics) : 0;
}

/// Whether deleted topics are purged to make room on that node.
bool TrashMustYield(const ClusterMetadata& metadata, const Config& config,
                    const std::pair<const NodeId, NodeView>& node) {
  const TrashPolicy policy{.retention_ms = INT64_MAX,
                           .min_free_bytes = config.trash.min_free_bytes,
                           .reserved_bytes = std::max<int64_t>(0, config.storage.min_free_bytes),
                           .nodes = {node}};
  return !PlanPurge(metadata, policy, /*reclaiming=*/false).topics.empty();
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

Result<OptionLosses> LocalAdmin::LossesOf(const OptionChanges& changes, int64_t within_ms) const {
  TRY(CheckCurrent());
  LocalBroker& broker = services_.broker();
  const ClusterMetadataPtr metadata = broker.metadata();
  OptionValues values = metadata->cluster_configs;
  TRY_ASSIGN(const OptionChanges checked, CheckOptionChanges(config_, values, changes));
  const RunningConfig before(config_, values);
  for (const auto& [key, value] : checked) {
    if (value) values[key] = *value;
  }
  const RunningConfig after(config_, values);
  // Where the cluster sets no value each node has its own, which this one does not know.
  const std::map<NodeId, NodeView> nodes = broker.Nodes();
  const auto is_unset = [&](const std::string& key) {
    return checked.contains(key) && !checked.at(key) && values.contains(key);
  };
  const auto overrides_peers = [&](const std::string& key) {
    return nodes.size() > 1 && values.contains(key) && !metadata->cluster_configs.contains(key);
  };
  OptionLosses losses;
  losses.shortens_offsets =
      is_unset(kOffsetsRetentionKey) || overrides_peers(kOffsetsRetentionKey) ||
      after.groups.offsets_retention_minutes < before.groups.offsets_retention_minutes;
  const bool sets_space = overrides_peers(kTrashMinFreeKey) || overrides_peers(kMinFreeKey);
  const bool runs_short = std::ranges::any_of(nodes, [&](const auto& node) {
    return TrashMustYield(*metadata, after, node) &&
           (sets_space || !TrashMustYield(*metadata, before, node));
  });
  if (runs_short || is_unset(kTrashRetentionKey) || is_unset(kTrashMinFreeKey) ||
      is_unset(kMinFreeKey)) {
    losses.trashed_topics = std::ssize(metadata->trash);
  } else if (overrides_peers(kTrashRetentionKey) ||
             after.trash.retention_ms < before.trash.retention_ms) {
    losses.trashed_topics = ExpiredTopics(*metadata, after, broker.DateMs() + within_ms);
    losses.is_certain = true;
  }
  return losses;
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
