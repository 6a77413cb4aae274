// How a mirror comes to resemble its source: which settings it takes, and which change of its
// metadata comes next. A node uses these rules before it asks the controller, and the controller's
// leader uses them again. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

struct MirroredSettings {
  std::map<std::string, std::string> taken;
  std::map<std::string, std::string> refused;  // with the reason in place of the value
};

/// Settings that describe a cluster's own disks and replicas are in neither list, unless they turn
/// tiering on: the operator must decide about that.
MirroredSettings SortSourceSettings(const std::map<std::string, std::string>& source);

/// What gives the mirror the settings `taken`. Those of its own cluster stay as they are.
std::map<std::string, std::optional<std::string>> SettingChanges(
    const TopicInfo& mirror, const std::map<std::string, std::string>& taken);

enum class FollowStep : uint8_t { kNone, kCreate, kSetSource, kAddPartitions, kAlterSettings };

/// `topic` is null if it does not exist. Errors: those of Follow in mirror.proto.
Result<FollowStep> NextFollowStep(const TopicInfo* topic, const MirrorChange& follow);

/// kFailedPrecondition: the answer to whoever would change a mirror in a way that its source did
/// not.
Error MirrorRefuses(const std::string& topic);

}  // namespace jangada::server
