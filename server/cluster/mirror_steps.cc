#include "server/cluster/mirror_steps.h"

#include <string_view>
#include <utility>

#include "server/cluster/topic_config.h"

namespace jangada::server {
namespace {

bool BelongsToItsCluster(std::string_view key) {
  return key == "min.insync.replicas" || key.starts_with("remote.") ||
         key.starts_with("local.retention.") || key.ends_with(".throttled.replicas");
}

/// Topic ids decide where both are known, because a restore changes the id of a cluster.
bool IsSameSource(const MirrorSource& known, const MirrorSource& named) {
  if (!known.topic_id.IsZero()) return known.topic_id == named.topic_id;
  return known.cluster_id == named.cluster_id;
}

}  // namespace

MirroredSettings SortSourceSettings(const std::map<std::string, std::string>& source) {
  MirroredSettings sorted;
  for (const auto& [key, value] : source) {
    if (key == "remote.storage.enable" && value == "true") {
      sorted.refused[key] =
          "tiering is not copied, so all records stay on the disks until you set it here";
    }
    if (BelongsToItsCluster(key)) continue;
    Status valid = ValidateTopicConfig(key, value);
    if (valid.ok()) valid = CheckSettingsAgree(sorted.taken, {{key, value}});
    if (valid.ok()) {
      sorted.taken[key] = value;
    } else {
      sorted.refused[key] = valid.error().message;
    }
  }
  return sorted;
}

std::map<std::string, std::optional<std::string>> SettingChanges(
    const TopicInfo& mirror, const std::map<std::string, std::string>& taken) {
  std::map<std::string, std::optional<std::string>> changes;
  for (const auto& [key, value] : mirror.configs) {
    if (!BelongsToItsCluster(key) && !taken.contains(key)) changes[key] = std::nullopt;
  }
  for (const auto& [key, value] : taken) {
    const auto present = mirror.configs.find(key);
    if (present == mirror.configs.end() || present->second != value) changes[key] = value;
  }
  return changes;
}

Result<FollowStep> NextFollowStep(const TopicInfo* topic, const MirrorChange& follow) {
  if (topic == nullptr) return FollowStep::kCreate;
  const MirrorState& state = topic->mirror;
  const std::string name = "topic '" + topic->name + "'";
  if (!state.is_mirror()) {
    return Error{ErrorCode::kAlreadyExists,
                 name +
                     (state.generation > 0 ? " was promoted" : " exists here, and is no mirror") +
                     "; leave it out with --exclude, or delete it to have it copied"};
  }
  if (!state.source.cluster_id.empty() && !IsSameSource(state.source, follow.source)) {
    return Error{ErrorCode::kFailedPrecondition,
                 name +
                     " mirrors another topic of that name: the source was created again, or is "
                     "another cluster; promote the copy with --source-lost, or delete it to have "
                     "it copied again"};
  }
  const auto partitions = static_cast<int32_t>(topic->partitions.size());
  if (partitions > follow.partitions) {
    return Error{ErrorCode::kFailedPrecondition,
                 name + " has " + std::to_string(partitions) + " partitions here and " +
                     std::to_string(follow.partitions) +
                     " at the source; promote the copy with --source-lost, or delete it to have it "
                     "copied again"};
  }
  if (state.source != follow.source) return FollowStep::kSetSource;
  if (partitions < follow.partitions) return FollowStep::kAddPartitions;
  if (!SettingChanges(*topic, follow.configs).empty()) return FollowStep::kAlterSettings;
  return FollowStep::kNone;
}

Error MirrorRefuses(const std::string& topic) {
  return {ErrorCode::kFailedPrecondition,
          "topic '" + topic +
              "' is a mirror, which only its source changes; use the source's cluster, or run "
              "`jangada mirror promote`"};
}

}  // namespace jangada::server
