#include "client/mirror/topic_follower.h"

#include <vector>

#include "base/utf8.h"

namespace jangada::client::mirror {
namespace {

/// Settings that were changed here are set back after so long.
constexpr int64_t kResendSettingsUs = 300'000'000;
/// Then the topics so far are copied, and the others are created in the next round.
constexpr int64_t kLongestFollowingUs = 5'000'000;
/// A failure that lasts so long is reported as a stop.
constexpr int64_t kLastingFailureUs = 30'000'000;
constexpr int kMostReportsAtOnce = 2'000;

bool IsPassing(ErrorCode code) {
  return code == ErrorCode::kUnavailable || code == ErrorCode::kTimeout ||
         code == ErrorCode::kShuttingDown || code == ErrorCode::kNotLeader ||
         code == ErrorCode::kThrottled;
}

bool IsCompacted(const Settings& settings) {
  const auto policy = settings.find("cleanup.policy");
  return policy != settings.end() && policy->second.find("compact") != std::string::npos;
}

}  // namespace

Status TopicFollower::FollowTopics() {
  has_more_ = false;
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(topics_));
  TRY_ASSIGN(const auto described, parts_.target.Describe(topics_, /*with_partitions=*/false));
  mirrors_.clear();
  for (const MirroredTopic& mirror : described.topics()) mirrors_[mirror.name()] = mirror;
  std::vector<std::string> names;
  for (const auto& [name, topic] : cluster.topics) names.push_back(name);
  TRY_ASSIGN(const auto settings, source_.SettingsOf(names));
  const int64_t began_us = SteadyUs();
  if (began_us >= resend_at_us_) {
    settings_.clear();
    resend_at_us_ = began_us + kResendSettingsUs;
  }
  NoteVanished(cluster);
  for (const std::string& name : names) {
    has_more_ = SteadyUs() - began_us > kLongestFollowingUs;
    if (has_more_ || parts_.stop.requested()) break;
    const Result<Settings>& its = settings.at(name);
    const Status followed = its.ok() ? Follow(cluster, name, *its) : its.error();
    if (!followed.ok()) Refuse(name, followed.error());
  }
  return UpdateTable(cluster);
}

Status TopicFollower::Follow(const SourceCluster& cluster, const std::string& name,
                             const Settings& settings) {
  const SourceTopic& source = cluster.topics.at(name);
  const auto mirror = mirrors_.find(name);
  const auto sent = settings_.find(name);
  const bool is_mirror = mirror != mirrors_.end() && mirror->second.is_mirror();
  if (mirror != mirrors_.end() && !is_mirror && HasSource(mirror->second, cluster)) {
    return Error{ErrorCode::kAlreadyExists, "it was promoted"};
  }
  if (is_mirror && followed_.contains(name) &&
      followed_[name].mirror_id == mirror->second.topic_id() &&
      HasSource(mirror->second, cluster) &&
      mirror->second.partitions() == std::ssize(source.partitions) && sent != settings_.end() &&
      sent->second == settings) {
    return {};
  }
  v1::FollowRequest request = FollowRequestOf(cluster, name, settings);
  request.set_replication_factor(replicas_);
  TRY_ASSIGN(const v1::FollowResponse response, parts_.target.Follow(request));
  followed_[name] = {response.topic_id(), source.id, IsCompacted(settings)};
  settings_[name] = settings;
  refusals_.erase(name);
  notices_.Say("topic " + name, "mirroring " + name + " with " +
                                    std::to_string(source.partitions.size()) +
                                    (source.partitions.size() == 1 ? " partition" : " partitions"));
  for (const auto& [key, why] : response.refused_configs()) {
    notices_.Say(std::string("setting ").append(name).append(" ").append(key),
                 std::string(name)
                     .append(" does not get the setting ")
                     .append(key)
                     .append(": ")
                     .append(why));
  }
  return {};
}

/// A deletion is not copied.
void TopicFollower::NoteVanished(const SourceCluster& cluster) {
  const auto is_gone = [&cluster](const auto& one) { return !cluster.topics.contains(one.first); };
  std::erase_if(refusals_, is_gone);
  std::erase_if(followed_, is_gone);
  std::erase_if(settings_, is_gone);
  for (const auto& [name, mirror] : mirrors_) {
    if (cluster.topics.contains(name) || !mirror.is_mirror() ||
        mirror.source_cluster_id() != cluster.id)
      continue;
    Refuse(name, {ErrorCode::kNotFound,
                  "the source no longer has the topic, or hides it; delete the copy, or promote it "
                  "with --source-lost"});
  }
}

void TopicFollower::Refuse(const std::string& topic, const Error& error) {
  if (IsPassing(error.code) && followed_.contains(topic)) return;
  followed_.erase(topic);
  refusals_.insert_or_assign(topic, error);
  notices_.Say("topic " + topic, topic + " is not mirrored: " + error.message);
}

Status TopicFollower::FollowLeaders() {
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(topics_));
  return UpdateTable(cluster);
}

Status TopicFollower::UpdateTable(const SourceCluster& cluster) {
  TRY_ASSIGN(const auto nodes, parts_.target.Leaders());
  std::set<std::string> left_out;
  for (const auto& [name, error] : refusals_) {
    if (!IsPassing(error.code)) left_out.insert(name);
  }
  // A topic that was created again keeps its name, and must not be read as the former one.
  std::erase_if(followed_, [&cluster](const auto& one) {
    const auto source = cluster.topics.find(one.first);
    return source != cluster.topics.end() && source->second.id != one.second.source_id;
  });
  parts_.table.Update(cluster, followed_, nodes, std::move(left_out));
  return {};
}

void TopicFollower::ReportStops(const Status& outcome) {
  std::vector<v1::ImportRequest> requests;
  const auto report = [&requests](const TopicPartition& where, const std::string& id,
                                  const std::string& reason) {
    if (requests.empty() || requests.back().partitions_size() == kMostReportsAtOnce)
      requests.emplace_back();
    ImportPart& part = *requests.back().add_partitions() = ProbeOf(where, id);
    part.mutable_report()->set_stop_reason(ToUtf8(reason));
  };
  for (const auto& [name, error] : refusals_) {
    const auto mirror = mirrors_.find(name);
    if (mirror == mirrors_.end() || !mirror->second.is_mirror() || IsPassing(error.code)) continue;
    for (int32_t i = 0; i < mirror->second.partitions(); ++i)
      report({name, i}, mirror->second.topic_id(), error.message);
  }
  for (const PartitionNews& news : parts_.table.News()) {
    std::string reason = news.progress.stop_reason;
    if (reason.empty() && news.idle_us > kLastingFailureUs) {
      reason = !outcome.ok() ? outcome.error().message : news.progress.failure;
      if (reason.empty()) reason = "it has no leader at the source";
    }
    const std::string name = NameOf(news.where);
    notices_.Say(name,
                 reason.empty() ? "" : std::string(name).append(" has stopped: ").append(reason));
    if (!reason.empty()) report(news.where, news.mirror_id, reason);
    if (news.progress.missed_offsets > 0) {
      notices_.Say("missed " + name, name + ": the source deleted " +
                                         std::to_string(news.progress.missed_offsets) +
                                         " offsets before they were copied");
    }
    notices_.Say("verify " + name, !news.progress.needs_verify
                                       ? ""
                                       : name +
                                             " was behind for longer than delete.retention.ms, and "
                                             "may lack tombstones; run `jangada mirror verify`");
  }
  for (const v1::ImportRequest& request : requests) parts_.target.Import({}, request);
}

}  // namespace jangada::client::mirror
