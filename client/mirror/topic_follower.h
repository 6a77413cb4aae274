// TopicFollower: gives the target a mirror of each topic of the source, with its partitions and
// settings, and tells the CopyTable who leads them. It also reports the partitions that are not
// being copied, so that status names the reason. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "client/mirror/copy_lane.h"
#include "client/mirror/notices.h"

namespace jangada::client::mirror {

class TopicFollower {
 public:
  /// `replicas`: of new topics; 0: the cluster's default. `notices` outlives it.
  TopicFollower(const MirrorParts& parts, NamePattern topics, int32_t replicas, Notices* notices)
      : parts_(parts), topics_(std::move(topics)), replicas_(replicas), notices_(*notices) {}

  /// A topic that cannot be mirrored is no error of this call: see refusals().
  Status FollowTopics();
  /// The cheap part of FollowTopics.
  Status FollowLeaders();
  /// `outcome`: of the last call of those two.
  void ReportStops(const Status& outcome);

  const std::map<std::string, Error>& refusals() const { return refusals_; }
  /// The last FollowTopics had no time for all topics.
  bool has_more() const { return has_more_; }
  size_t followed() const { return followed_.size(); }

 private:
  Status Follow(const SourceCluster& cluster, const std::string& name, const Settings& settings);
  void NoteVanished(const SourceCluster& cluster);
  void Refuse(const std::string& topic, const Error& error);
  Status UpdateTable(const SourceCluster& cluster);

  const MirrorParts parts_;
  const NamePattern topics_;
  const int32_t replicas_;
  Notices& notices_;
  Source source_{parts_.source, parts_.stop.requested()};

  std::map<std::string, MirroredTopic> mirrors_;  // as the target has described them
  std::map<std::string, FollowedTopic> followed_;
  std::map<std::string, Settings> settings_;  // of the followed topics, as they were last sent
  std::map<std::string, Error> refusals_;
  int64_t resend_at_us_ = 0;
  bool has_more_ = false;
};

}  // namespace jangada::client::mirror
