#include "client/cli/commands/topic_alter_command.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "client/cli/commands/balance_command.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/context.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/input/setting_units.h"
#include "client/cli/output/json.h"
#include "client/cli/output/maintenance_json.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Words = std::vector<std::string>;

/// The nodes refuse more too, but only after the settings and the replicas have changed.
constexpr int32_t kMaxTopicPartitions = 10'000;

struct AlterOptions {
  Words topics;
  bool all = false;
  Words set;
  Words reset;
  int32_t partitions = 0;  // 0: as they are
  int32_t replicas = 0;    // likewise
  MoveLimits limits;
};

Status CheckOptions(const AlterOptions& options) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::kInvalidArgument, why}; };
  if (options.topics.empty() && !options.all) return refuse("TOPIC is missing");
  if (!options.topics.empty() && options.all) return refuse("name topics or give --all, not both");
  const bool only_replicas =
      options.set.empty() && options.reset.empty() && options.partitions == 0;
  if (only_replicas && options.replicas == 0) {
    return refuse(
        "nothing to alter; give --set KEY=VALUE, --reset KEY, --partitions N or --replicas N");
  }
  if (!only_replicas && (options.all || options.topics.size() > 1)) {
    return refuse("only --replicas changes for several topics at once; name one topic");
  }
  if (options.partitions > kMaxTopicPartitions) {
    return Error{ErrorCode::kInvalidArgument, "a topic can have at most " +
                                                  std::to_string(kMaxTopicPartitions) +
                                                  " partitions: give a smaller number"};
  }
  return {};
}

/// Each replica of a new partition needs a node, and a majority of them one that is fit.
Status CheckNodesTakePartitions(const std::vector<NodeView>& nodes, int32_t replicas) {
  const auto has_joined = [](const NodeView& node) { return !node.grpc_address.empty(); };
  const auto is_fit = [](const NodeView& node) { return node.live && !node.draining; };
  const int32_t majority = (replicas / 2) + 1;
  if (std::ranges::count_if(nodes, has_joined) >= replicas &&
      std::ranges::count_if(nodes, is_fit) >= majority) {
    return {};
  }
  return Error{ErrorCode::kFailedPrecondition,
               "new partitions need " + Counted(replicas, "node") + ", " +
                   std::to_string(majority) +
                   " of them up and not drained: start or undrain more nodes, or leave out "
                   "--partitions"};
}

struct NumberChanges {
  bool grows = false;  // it gets more partitions
  ReplicaChange replicas = {};
};

/// Finds what would refuse the new numbers, before the settings or the replicas have changed.
Result<NumberChanges> PrepareNumbers(const Context& context, const AlterOptions& options,
                                     const ConfigChanges& changes) {
  if (options.partitions == 0 && options.replicas == 0) return NumberChanges{};
  TRY_ASSIGN(TopicsView view, context.client.DescribeTopics(options.topics, context.timeout_ms));
  TopicView& topic = view.topics.at(0);
  const bool grows = options.partitions > std::ssize(topic.partitions);
  if (grows && (topic.is_mirror || IsInternalTopic(topic.name))) {
    // The node refuses this, and says why.
    TRY(context.client.CreatePartitions(topic.name, options.partitions, context.timeout_ms));
  }
  if (options.partitions > 0 && options.partitions < std::ssize(topic.partitions)) {
    return Error{ErrorCode::kInvalidArgument,
                 "topic '" + topic.name + "' has " +
                     Counted(std::ssize(topic.partitions), "partition") +
                     ": the number cannot be reduced"};
  }
  const bool changes_more = options.replicas > 0 || !changes.set.empty() || !changes.reset.empty();
  if (grows && changes_more) {
    const int32_t replicas = options.replicas > 0 ? options.replicas : topic.replication_factor;
    TRY(CheckNodesTakePartitions(view.nodes, replicas));
  }
  if (grows) TRY(ConfirmGrowth(context, topic.name, options.partitions));
  if (options.replicas == 0) return NumberChanges{.grows = grows};
  for (const std::string& key : changes.reset) topic.configs.erase(key);
  for (const auto& [key, value] : changes.set) topic.configs[key] = value;
  TRY_ASSIGN(ReplicaChange replicas,
             PrepareReplicaChange(context, view.topics, options.replicas, Confirm));
  return NumberChanges{.grows = grows, .replicas = std::move(replicas)};
}

Status AlterOne(const Context& context, const AlterOptions& options) {
  const std::string& name = options.topics.front();
  ConfigChanges changes{.set = {}, .reset = options.reset};
  TRY_ASSIGN(changes.set, ParseTopicSettings(options.set));
  TRY_ASSIGN(const NumberChanges numbers, PrepareNumbers(context, options, changes));
  Words done;
  if (!changes.set.empty() || !changes.reset.empty()) {
    TRY_ASSIGN(const ConfigChanges resolved, ResolveRetentionReset(context, name, changes));
    TRY(ConfirmTopicChanges(context, name, resolved));
    TRY(context.client.AlterTopicConfigs(name, resolved, context.timeout_ms));
    for (const auto& [key, value] : changes.set) done.push_back(key + "=" + value);
    for (const std::string& key : changes.reset) done.push_back(key + " back to its default");
  }
  const auto note = [&done](const Status& status, const std::string& what) -> Status {
    if (status.ok()) done.push_back(what);
    if (status.ok() || done.empty()) return status;
    return Error{status.error().code, status.error().message + " (the settings were altered: " +
                                          Joined(done, ", ") + ")"};
  };
  // First, so that new partitions begin with the new number, and an interrupted command can be
  // repeated.
  if (options.replicas > 0) {
    TRY(note(AlterReplicas(context, numbers.replicas, options.limits),
             Counted(options.replicas, "replica")));
  }
  if (options.partitions > 0) {
    TRY(note(numbers.grows
                 ? context.client.CreatePartitions(name, options.partitions, context.timeout_ms)
                 : Status(),
             Counted(options.partitions, "partition")));
  }
  const auto given = [](int32_t count) { return count > 0 ? std::optional(count) : std::nullopt; };
  return Answer(
      context,
      json::AlteredTopic(name, changes, given(options.partitions), given(options.replicas)),
      "altered topic " + name + ": " + Joined(done, ", "));
}

Status AlterSeveral(const Context& context, const AlterOptions& options) {
  Words topics = options.topics;
  if (options.all) {
    TRY_ASSIGN(const auto listed, context.client.ListTopics(context.timeout_ms));
    for (const TopicEntry& topic : listed) topics.push_back(topic.name);
  }
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  if (!topics.empty()) {
    TRY_ASSIGN(const TopicsView view, context.client.DescribeTopics(topics, context.timeout_ms));
    TRY_ASSIGN(const auto change,
               PrepareReplicaChange(context, view.topics, options.replicas, Confirm));
    TRY(AlterReplicas(context, change, options.limits));
  }
  return Answer(context, json::AlteredReplicas(topics, options.replicas),
                "altered " + Counted(std::ssize(topics), "topic") + ": " +
                    Counted(options.replicas, "replica"));
}

Status AlterTopics(const Context& context, const AlterOptions& options) {
  TRY(CheckOptions(options));
  return options.topics.size() == 1 ? AlterOne(context, options) : AlterSeveral(context, options);
}

}  // namespace

Option TopicSettingOption(Words* pairs) {
  return {.names = "--config,--set",
          .value = "KEY=VALUE",
          .target = pairs,
          .help = "A setting of the topic; may be repeated"};
}

/// Blanks around a value are its shell's; the topic would keep them.
Result<std::map<std::string, std::string>> ParseTopicSettings(const Words& pairs) {
  TRY_ASSIGN(auto settings, ParsePairs(pairs, "--set (or --config)"));
  for (auto& [key, value] : settings) value = Trimmed(value);
  return WithoutUnits(std::move(settings));
}

Command AlterTopicRow() {
  const auto options = std::make_shared<AlterOptions>();
  return {
      .name = "alter",
      .about = "Change a topic's settings, its number of partitions or of replicas",
      .more =
          "Settings change all together or not at all. The number of partitions cannot be "
          "reduced. More partitions move keys, so if the records have keys it asks, or needs "
          "--yes. With --replicas the command returns when every partition has so many, spread "
          "over racks and nodes; the topic serves throughout. Times and sizes take units, such as "
          "7d or 1GiB. On a terminal it asks before it drops replicas. Before a setting deletes "
          "records it asks, or needs --yes. "
          "Settings, replicas and partitions change in that order. If the cluster refuses a later "
          "step, as for a missing right, the earlier steps stay, and the error names them.",
      .arguments = {{.names = "TOPIC",
                     .target = &options->topics,
                     .help = "The topic's name; with --replicas alone, several may be named",
                     .completion = Completion::kTopics}},
      .options = {TopicSettingOption(&options->set),
                  {.names = "--reset",
                   .value = "KEY",
                   .target = &options->reset,
                   .help = "A setting that goes back to its default; may be repeated"},
                  {.names = "-p,--partitions",
                   .value = "N",
                   .target = &options->partitions,
                   .help = "How many partitions there are afterwards",
                   .at_least = 1},
                  {.names = "-r,--replicas",
                   .value = "N",
                   .target = &options->replicas,
                   .help = "How many copies of each partition there are afterwards",
                   .at_least = 1},
                  {.names = "--all",
                   .target = &options->all,
                   .help = "With --replicas: every topic, the internal ones too"},
                  RateOption(&options->limits)},
      .examples = {{"Keep a week, and reset the size limit",
                    "jangada topic alter events --set retention.ms=7d --reset "
                    "retention.bytes"},
                   {"More partitions", "jangada topic alter events --partitions 12"},
                   {"Three copies of each", "jangada topic alter events logs --replicas 3"},
                   {"Three replicas for every topic", "jangada topic alter --all --replicas 3"}},
      .json = R"({"topic": "string", "set": {"*": "string"}, "reset": ["string"],
 "partitions": "integer|null", "replicas": "integer|null"}
# with several topics, or --all:
{"topics": ["string"], "replicas": "integer"})",
      .also = {"config", "set", "configure", "update", "add-partitions", "alter-config"},
      .run = [options](const Context& context) { return AlterTopics(context, *options); }};
}

}  // namespace jangada::client
