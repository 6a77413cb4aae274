// TopicFollower: gives the target a mirror of each topic of the source, with its partitions and
// settings, and tells the CopyTable who leads them. It also reports the partitions that are not
// being copied, so that status names the reason. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/mirror/copy_lane.h"
#include "client/mirror/notices.h"

namespace jangada::client::mirror {

class TopicFollower {
 public:
  struct Refusal {
    Error error;
    Uncopied why = Uncopied::kRefused;
    bool is_repeated = false;
  };

  /// `replicas`: of new topics; 0: the cluster's default. `notices` outlives it.
  TopicFollower(const MirrorParts& parts, int32_t replicas, Notices* notices)
      : parts_(parts), replicas_(replicas), notices_(*notices) {}

  /// A topic that cannot be mirrored is no error of this call: see refusals().
  Status FollowTopics();
  /// The cheap part of FollowTopics.
  Status FollowLeaders();
  /// `outcome`: of the last call of those two.
  void ReportStops(const Status& outcome);
  /// The topics and settings that are not copied, as far as no stopped partition shows that.
  std::vector<Omission> ListOmissions() const;

  const std::map<std::string, Refusal>& refusals() const { return refusals_; }
  /// The last FollowTopics had no time for all topics.
  bool has_more() const { return has_more_; }
  size_t followed() const { return followed_.size(); }

 private:
  /// The generations of a topic and of the source's, as they were last seen.
  struct Generations {
    uint64_t here = 0;
    uint64_t there = 0;
    bool has_changed_here_last = false;
  };

  /// Why the source's topic is older than this cluster's, so that copying it would set groups back
  /// and look like a divergence. Empty: it is not.
  std::string WhyStandby(const std::string& name, const server::MirrorState& there,
                         const SourceCluster& cluster, const std::string& our_cluster_id);
  Status Follow(const SourceCluster& cluster, const std::string& name, const Settings& settings);
  Status NoteVanished(const SourceCluster& cluster);
  void Refuse(const std::string& topic, const Error& error, Uncopied why = Uncopied::kRefused);
  /// The mirror that the refusal stops; null if there is none, or the refusal may pass.
  const MirroredTopic* StoppedBy(const std::string& topic, const Refusal& refusal) const;
  Status UpdateTable(const SourceCluster& cluster);

  const MirrorParts parts_;
  const int32_t replicas_;
  Notices& notices_;
  Source source_{parts_.source, parts_.stop.requested()};

  std::map<std::string, MirroredTopic> mirrors_;  // as the target has described them
  std::map<std::string, FollowedTopic> followed_;
  std::map<std::string, Settings> settings_;  // of the followed topics, as they were last sent
  std::map<std::string, Refusal> refusals_;
  std::map<std::string, Generations> generations_;
  std::map<std::string, Settings> refused_settings_;  // by topic, with the reasons as values
  std::string last_tried_;  // a round begins behind it, so that a slow refusal starves no topic
  int64_t resend_at_us_ = 0;
  bool has_more_ = false;
};

}  // namespace jangada::client::mirror
