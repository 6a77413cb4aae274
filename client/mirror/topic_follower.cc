#include "client/mirror/topic_follower.h"

#include <algorithm>
#include <utility>

#include "base/utf8.h"
#include "client/mirror/group_copy.h"
#include "server/cluster/topic_config.h"

namespace jangada::client::mirror {
namespace {

/// Settings that were changed here are set back after so long.
constexpr int64_t kResendSettingsUs = 300'000'000;
/// Then the topics so far are copied, and the others are created in the next round.
constexpr int64_t kLongestFollowingUs = 5'000'000;
/// A failure that lasts so long is reported as a stop.
constexpr int64_t kLastingFailureUs = 30'000'000;
constexpr int kMostReportsAtOnce = 2'000;

FollowedTopic FollowedTopicOf(std::string mirror_id, const SourceTopic& source,
                              const Settings& settings) {
  const auto config = server::ParseTopicConfig(server::ValidOverrides(settings));
  return {.mirror_id = std::move(mirror_id),
          .source_id = source.id,
          .is_compacted = server::CleanupPolicyOf(settings).compacts,
          .retention_ms = config.ok() ? config->retention_ms : -1};
}

bool IsDemoted(const MirroredTopic& topic) {
  return topic.is_mirror() && topic.source_cluster_id().empty();
}

}  // namespace

Status TopicFollower::FollowTopics() {
  has_more_ = false;
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(parts_.topics));
  TRY_ASSIGN(const auto described,
             parts_.target.Describe(parts_.topics, /*with_partitions=*/false));
  mirrors_.clear();
  for (const MirroredTopic& mirror : described.topics()) mirrors_[mirror.name()] = mirror;
  std::vector<std::string> names;
  for (const auto& [name, topic] : cluster.topics) names.push_back(name);
  TRY_ASSIGN(const auto settings, source_.SettingsOf(names));
  TRY_ASSIGN(const auto states, source_.MirrorStatesOf(names));
  if (SteadyUs() >= resend_at_us_) {
    settings_.clear();
    resend_at_us_ = SteadyUs() + kResendSettingsUs;
  }
  TRY(NoteVanished(cluster));
  std::map<std::string, Refusal> left_out;
  // Before they get their source, so that a process that is killed in between does it again.
  SourceCluster demoted{.id = cluster.id, .brokers = cluster.brokers, .topics = {}};
  for (const auto& [name, topic] : cluster.topics) {
    const auto mirror = mirrors_.find(name);
    const Result<server::MirrorState>& state = states.at(name);
    const std::string why =
        state.ok() ? WhyStandby(name, *state, cluster, described.cluster_id()) : "";
    const bool was_mirror = mirror != mirrors_.end();
    if (was_mirror && !mirror->second.is_mirror() && HasSource(mirror->second, cluster)) {
      left_out[name] = {{ErrorCode::kAlreadyExists, "it was promoted"}, Uncopied::kOwnedHere};
    } else if (!state.ok()) {
      left_out[name] = {state.error()};
    } else if (!why.empty()) {
      left_out[name] = {{ErrorCode::kAlreadyExists, why}, Uncopied::kOwnedHere};
    } else if (was_mirror && IsDemoted(mirror->second)) {
      demoted.topics[name] = topic;
    }
  }
  const Status handed_over = HandOverPositions(source_, parts_.target, demoted, parts_.groups);
  std::ranges::rotate(names, std::ranges::upper_bound(names, last_tried_));
  const int64_t until_us = SteadyUs() + kLongestFollowingUs;
  for (const std::string& name : names) {
    has_more_ = SteadyUs() > until_us;
    if (has_more_ || parts_.stop.requested()) break;
    last_tried_ = name;
    const Result<Settings>& its = settings.at(name);
    if (const auto refusal = left_out.find(name); refusal != left_out.end()) {
      Refuse(name, refusal->second.error, refusal->second.why);
    } else if (!handed_over.ok() && demoted.topics.contains(name)) {
      Refuse(name, handed_over.error());
    } else if (const Status followed = its.ok() ? Follow(cluster, name, *its) : its.error();
               !followed.ok()) {
      Refuse(name, followed.error());
    } else {
      refusals_.erase(name);
    }
  }
  return UpdateTable(cluster);
}

/// Two mirrors may point at each other. Between a demotion and the promotion both topics are
/// mirrors, and only the one that copies towards the next owner may go on.
std::string TopicFollower::WhyStandby(const std::string& name, const server::MirrorState& there,
                                      const SourceCluster& cluster,
                                      const std::string& our_cluster_id) {
  const auto found = mirrors_.find(name);
  const MirroredTopic& here =
      found == mirrors_.end() ? MirroredTopic::default_instance() : found->second;
  const Generations now{here.generation(), there.generation};
  Generations& seen = generations_.try_emplace(name, now).first->second;
  seen = {now.here, now.there,
          seen.there == now.there && (seen.has_changed_here_last || seen.here != now.here)};
  if (!there.is_mirror() || (here.is_mirror() && HasSource(here, cluster))) return {};
  if (there.source.cluster_id.empty()) {
    return IsDemoted(here) && seen.has_changed_here_last
               ? "the source's topic was demoted before this one"
               : "";
  }
  const bool is_our_copy = there.source.cluster_id == our_cluster_id ||
                           there.source.topic_id.ToString() == here.topic_id();
  return is_our_copy ? "the source's topic is a mirror of this cluster" : "";
}

Status TopicFollower::Follow(const SourceCluster& cluster, const std::string& name,
                             const Settings& settings) {
  const SourceTopic& source = cluster.topics.at(name);
  const auto mirror = mirrors_.find(name);
  const auto sent = settings_.find(name);
  const bool is_mirror = mirror != mirrors_.end() && mirror->second.is_mirror();
  if (is_mirror && followed_.contains(name) &&
      followed_[name].mirror_id == mirror->second.topic_id() &&
      followed_[name].generation == mirror->second.generation() &&
      HasSource(mirror->second, cluster) &&
      mirror->second.partitions() == std::ssize(source.partitions) && sent != settings_.end() &&
      sent->second == settings) {
    return {};
  }
  v1::FollowRequest request = FollowRequestOf(cluster, name, settings);
  request.set_replication_factor(replicas_);
  TRY_ASSIGN(const v1::FollowResponse response, parts_.target.Follow(request));
  followed_[name] = FollowedTopicOf(response.topic_id(), source, settings);
  followed_[name].was_demoted = is_mirror && IsDemoted(mirror->second);
  followed_[name].generation = is_mirror ? mirror->second.generation() : 1;
  settings_[name] = settings;
  refused_settings_[name] = {response.refused_configs().begin(), response.refused_configs().end()};
  notices_.Say("topic " + name, "mirroring " + name + " with " +
                                    std::to_string(source.partitions.size()) +
                                    (source.partitions.size() == 1 ? " partition" : " partitions"));
  return {};
}

/// A deletion is not copied.
Status TopicFollower::NoteVanished(const SourceCluster& cluster) {
  std::vector<std::string> vanished;
  for (const auto& [name, mirror] : mirrors_) {
    if (!cluster.topics.contains(name) && mirror.is_mirror() &&
        mirror.source_cluster_id() == cluster.id)
      vanished.push_back(name);
  }
  TRY_ASSIGN(const std::set<std::string> hidden, source_.Hidden(vanished));
  const auto is_gone = [&cluster](const auto& one) { return !cluster.topics.contains(one.first); };
  std::erase_if(refusals_, is_gone);
  std::erase_if(followed_, is_gone);
  std::erase_if(settings_, is_gone);
  std::erase_if(generations_, is_gone);
  std::erase_if(refused_settings_, is_gone);
  for (const std::string& name : vanished) {
    if (hidden.contains(name)) {
      Refuse(name,
             {ErrorCode::kPermissionDenied,
              "the source's ACLs hide the topic; keep the copy, and allow the mirror's user Read "
              "and DescribeConfigs there"},
             Uncopied::kHidden);
    } else {
      Refuse(name, {ErrorCode::kNotFound,
                    "the source no longer has the topic; delete the copy, or promote it with "
                    "--source-lost"});
    }
  }
  return {};
}

/// While an error may pass, the partitions that the topic has here are still copied.
void TopicFollower::Refuse(const std::string& topic, const Error& error, Uncopied why) {
  const Refusal refusal{error, why, /*is_repeated=*/refusals_.contains(topic)};
  refusals_.insert_or_assign(topic, refusal);
  if (IsPassing(error.code) && followed_.contains(topic)) return;
  followed_.erase(topic);
  refused_settings_.erase(topic);
  notices_.Say("topic " + topic, topic + " is not mirrored: " + error.message);
}

const MirroredTopic* TopicFollower::StoppedBy(const std::string& topic,
                                              const Refusal& refusal) const {
  const auto mirror = mirrors_.find(topic);
  const bool is_stopped = mirror != mirrors_.end() && mirror->second.is_mirror() &&
                          !mirror->second.source_cluster_id().empty() &&
                          !IsPassing(refusal.error.code);
  return is_stopped ? &mirror->second : nullptr;
}

std::vector<Omission> TopicFollower::ListOmissions() const {
  std::vector<Omission> omissions;
  for (const auto& [name, refusal] : refusals_) {
    if (refusal.why == Uncopied::kOwnedHere || StoppedBy(name, refusal) != nullptr) continue;
    const char* const what = followed_.contains(name) ? " does not get new partitions or settings: "
                                                      : " is not mirrored: ";
    omissions.push_back({name, name + what + refusal.error.message,
                         refusal.is_repeated || !IsPassing(refusal.error.code)});
  }
  // No fault: an earlier process may have had --from, and a new leader of Kafka may begin earlier.
  for (const PartitionNews& news : parts_.table.News()) {
    if (news.progress.late_start == 0) continue;
    omissions.push_back(
        {news.where.topic,
         LateStart(news.where, news.progress.late_start, news.progress.start_offset),
         /*is_fault=*/false});
  }
  for (const auto& [name, settings] : refused_settings_) {
    for (const auto& [key, why] : settings)
      omissions.push_back({name, RefusedSetting(name, key, why), /*is_fault=*/false});
  }
  return omissions;
}

Status TopicFollower::FollowLeaders() {
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(parts_.topics));
  return UpdateTable(cluster);
}

Status TopicFollower::UpdateTable(const SourceCluster& cluster) {
  TRY_ASSIGN(const auto nodes, parts_.target.Leaders());
  std::map<std::string, Uncopied> uncopied;
  for (const auto& [name, refusal] : refusals_) uncopied[name] = refusal.why;
  // A topic that was created again keeps its name, and must not be read as the former one.
  std::erase_if(followed_, [&cluster](const auto& one) {
    const auto source = cluster.topics.find(one.first);
    return source != cluster.topics.end() && source->second.id != one.second.source_id;
  });
  parts_.table.Update(cluster, followed_, nodes, std::move(uncopied));
  return {};
}

void TopicFollower::ReportStops(const Status& outcome) {
  std::vector<v1::ImportRequest> requests;
  const auto report = [&requests](const TopicPartition& where, const std::string& id,
                                  const std::string& reason, std::optional<int64_t> offsets_us) {
    if (requests.empty() || requests.back().partitions_size() == kMostReportsAtOnce)
      requests.emplace_back();
    ImportPart& part = *requests.back().add_partitions() = ProbeOf(where, id);
    part.mutable_report()->set_stop_reason(ToUtf8(reason));
    if (offsets_us) part.mutable_report()->set_offsets_ago_ms((SteadyUs() - *offsets_us) / 1000);
    return &part;
  };
  for (const auto& [name, refusal] : refusals_) {
    const MirroredTopic* const mirror = StoppedBy(name, refusal);
    for (int32_t i = 0; mirror != nullptr && i < mirror->partitions(); ++i)
      report({name, i}, mirror->topic_id(), refusal.error.message, std::nullopt);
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
    if (!reason.empty()) {
      ImportPart* const part = report(news.where, news.mirror_id, reason, news.offsets_us);
      // With each report, since the cluster's feature level may rise later.
      if (news.progress.divergence) *part->mutable_divergence() = *news.progress.divergence;
    }
    notices_.Say("kept " + name, news.progress.kept_end == 0
                                     ? ""
                                     : KeptRecords(news.where, news.progress.kept_end));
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
