// jangada mirror plan
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "base/printable.h"
#include "client/admin/cluster_config.h"
#include "client/cli/mirror/mirror_command.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/mirror/readiness.h"
#include "client/mirror/source/rules.h"
#include "server/cluster/topic_config.h"

namespace jangada::client {
namespace {

struct MirrorPlan {
  struct Topic {
    std::string name;
    int64_t partitions = 0;
    int64_t records = 0;  // offsets, in fact
    bool is_refused = false;
  };
  std::vector<Topic> topics;
  std::vector<std::string> groups;
  std::vector<std::string> warnings;
  std::vector<std::string> commands;
  /// From KEY=VALUE to its topics. A broker's setting is one of all its topics.
  std::map<std::string, std::vector<std::string>> settings_without_effect;
};

Status PlanTopic(const MirrorSetup& setup, const mirror::SourceCluster& cluster,
                 const std::string& name, const Result<mirror::Settings>& settings,
                 MirrorPlan& plan) {
  if (!settings.ok()) return settings.error();
  v1::FollowRequest request = mirror::FollowRequestOf(cluster, name, *settings);
  request.set_validate_only(true);
  TRY_ASSIGN(const v1::FollowResponse response, setup.target.Follow(request));
  const mirror::Settings refused(response.refused_configs().begin(),
                                 response.refused_configs().end());
  for (const auto& [key, why] : refused)
    plan.warnings.push_back(mirror::RefusedSetting(name, key, why));
  for (const server::TopicConfigRow& row : server::DescribeTopicConfig(*settings)) {
    if (row.value == row.default_value || refused.contains(row.name)) continue;
    if (server::HasKafkasEffect(row.name, row.value)) continue;
    plan.settings_without_effect[row.name + "=" + row.value].push_back(name);
  }
  return {};
}

void WarnOfSettingsWithoutEffect(MirrorPlan& plan) {
  for (const auto& [setting, topics] : plan.settings_without_effect) {
    const int64_t others = std::ssize(topics) - 1;
    plan.warnings.push_back(setting + " of " + topics.front() +
                            (others > 0 ? " and " + Counted(others, "other topic") : "") +
                            " would not have its effect here");
  }
}

/// A fetch shows whether the user may read, and whether the oldest batch has a format that works.
void TryFirstBatches(mirror::Source& source, const mirror::SourceCluster& cluster,
                     const std::map<TopicPartition, int64_t>& starts, MirrorPlan& plan) {
  std::set<std::string> warned;
  for (mirror::SourcePlace place : mirror::PlacesOf(cluster)) {
    if (warned.contains(place.where.topic)) continue;
    place.offset = starts.at(place.where);
    const Result<mirror::CommittedPiece> piece =
        source.Fetch({place}, {.max_bytes = 1, .wait_ms = 0}).front();
    const bool is_denied = !piece.ok() && piece.error().code == ErrorCode::kPermissionDenied;
    const std::string why = is_denied ? piece.error().message : piece.ok() ? piece->obstacle : "";
    if (why.empty()) continue;
    warned.insert(place.where.topic);
    plan.warnings.push_back(mirror::NameOf(place.where) + " cannot be read: " + why);
  }
}

Status PlanTopics(const MirrorSetup& setup, mirror::Source& source,
                  const mirror::SourceCluster& cluster, MirrorPlan& plan) {
  TRY_ASSIGN(const auto starts, mirror::ReadBounds(source, cluster, mirror::Bound::kStart));
  TRY_ASSIGN(const auto ends, mirror::ReadBounds(source, cluster, mirror::Bound::kEnd));
  std::vector<std::string> names;
  for (const auto& [name, topic] : cluster.topics) names.push_back(name);
  TRY_ASSIGN(const auto settings, source.SettingsOf(names));
  for (const auto& [name, topic] : cluster.topics) {
    MirrorPlan::Topic planned{name, std::ssize(topic.partitions)};
    for (int32_t i = 0; i < planned.partitions; ++i)
      planned.records += ends.at({name, i}) - starts.at({name, i});
    const Status fits = PlanTopic(setup, cluster, name, settings.at(name), plan);
    planned.is_refused = !fits.ok();
    if (!fits.ok()) plan.warnings.push_back(name + " cannot be mirrored: " + fits.error().message);
    plan.topics.push_back(std::move(planned));
  }
  WarnOfSettingsWithoutEffect(plan);
  TryFirstBatches(source, cluster, starts, plan);
  return {};
}

Status PlanGroups(const MirrorSetup& setup, mirror::Source& source,
                  const mirror::SourceCluster& cluster, MirrorPlan& plan) {
  const mirror::SourceGroups read =
      mirror::ReadGroups(source, cluster, setup.groups, /*stable=*/false);
  for (const mirror::SourceGroup& group : read.groups) {
    plan.groups.push_back(group.name);
    if (!group.is_queue) continue;
    plan.warnings.push_back("queue '" + group.name +
                            "' must be drained before `promote`, or it repeats the finished jobs "
                            "after its oldest unfinished one");
  }
  for (const auto& [group, unread] : read.unread) plan.warnings.push_back(unread.message);
  TRY_ASSIGN(const bool sees_all, mirror::SeesAllGroups(source));
  if (!sees_all) {
    plan.warnings.emplace_back(
        "this user cannot see all groups: allow it Describe on the source's cluster, or check the "
        "list of groups");
  }
  return {};
}

bool CreatesTopicsOnDemand(const Context& context) {
  const auto options = ClusterConfigCalls{context.client, context.timeout_ms}.List();
  return !options.ok() || std::ranges::any_of(*options, [](const ClusterOption& option) {
    return option.key == "kafka.auto_create_topics" && option.value == "true";
  });
}

Status PrintMirrorPlan(const Context& context, const MirrorPlan& plan) {
  json::Json topics = json::Json::array();
  Table table({"TOPIC", "PARTITIONS", "RECORDS", "MIRRORED"});
  for (const MirrorPlan::Topic& topic : plan.topics) {
    topics.push_back({{"topic", topic.name},
                      {"partitions", topic.partitions},
                      {"records", topic.records},
                      {"mirrored", !topic.is_refused}});
    table.Add({topic.name, topic.partitions, topic.records,
               topic.is_refused ? Table::Cell("no", Tone::kBad) : Table::Cell("yes")});
  }
  if (context.output.json) {
    return context.output.Print(json::Document({{"topics", topics},
                                                {"groups", plan.groups},
                                                {"warnings", plan.warnings},
                                                {"commands", plan.commands}}));
  }
  std::string text = table.ToString(context.output.color);
  const auto add = [&text](const std::string& heading, const std::vector<std::string>& lines) {
    if (!lines.empty()) text += "\n" + heading + "\n";
    for (const std::string& line : lines) text += "  " + Printable(line) + "\n";
  };
  add("Groups whose offsets are copied:", plan.groups);
  add("What does not carry over:", plan.warnings);
  add("To run here before clients move:", plan.commands);
  return context.output.Print(text);
}

Status PlanMirror(const Context& context, const MirrorOptions& options) {
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options));
  const mirror::Stop never;
  mirror::Source source(setup.source, never.requested());
  TRY_ASSIGN(const mirror::SourceCluster cluster, source.Describe(setup.topics));
  if (cluster.topics.empty())
    return NoneMatches("topic that this user may describe at the source", options);
  TRY(setup.target.Describe(setup.topics, /*with_partitions=*/false));
  MirrorPlan plan;
  TRY(PlanTopics(setup, source, cluster, plan));
  TRY(PlanGroups(setup, source, cluster, plan));
  // A client that comes early would else create an ordinary topic where a mirror belongs.
  if (CreatesTopicsOnDemand(context))
    plan.commands.emplace_back("jangada config set kafka.auto_create_topics=false");
  const mirror::SourceRules rules = mirror::ReadRules(source);
  plan.warnings.insert(plan.warnings.end(), rules.warnings.begin(), rules.warnings.end());
  plan.commands.insert(plan.commands.end(), rules.commands.begin(), rules.commands.end());
  return PrintMirrorPlan(context, plan);
}

}  // namespace

Command MirrorPlanRow() {
  const auto options = std::make_shared<MirrorOptions>();
  return {
      .name = "plan",
      .about =
          "Say what would be mirrored and what would not, and print users, ACLs and quotas as "
          "commands",
      .more =
          "It changes nothing in either cluster. Topics that the source's user may not describe "
          "are not seen.",
      .options = {SourceOption(options.get()), TopicsOption(options.get()),
                  ExcludeOption(options.get()), GroupsOption(options.get())},
      .examples = {{"A whole cluster",
                    "jangada mirror plan --source kafka.properties --topics '.*'"}},
      .json =
          R"({"topics": [{"topic": "string", "partitions": "integer", "records": "integer", "mirrored": "boolean"}],
 "groups": ["string"], "warnings": ["string"], "commands": ["string"]})",
      .run = [options](const Context& context) { return PlanMirror(context, *options); }};
}

}  // namespace jangada::client
