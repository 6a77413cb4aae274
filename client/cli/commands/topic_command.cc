// jangada topic create | list | sizes | describe | trim; the rest is in topic_alter_command.cc,
// compact_command.cc and trash_command.cc
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "client/cli/balance/moves.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/topic_alter_command.h"
#include "client/cli/commands/trash_command.h"
#include "client/cli/context.h"
#include "client/cli/input/retention.h"
#include "client/cli/input/start_position.h"
#include "client/cli/output/compaction_report.h"
#include "client/cli/output/json.h"
#include "client/cli/output/maintenance_json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

// ---- create ----

struct CreateOptions {
  std::string name;
  int32_t partitions = 1;
  int32_t replicas = 0;  // 0: the cluster's choice
  std::vector<std::string> configs;
  std::vector<std::string> assignment;  // "1,2,3" a partition
  bool dry_run = false;
  bool if_not_exists = false;
};

Result<std::vector<std::vector<int32_t>>> ParseAssignment(const std::vector<std::string>& lists) {
  std::vector<std::vector<int32_t>> assignment;
  for (const std::string& list : lists) {
    std::vector<int32_t>& nodes = assignment.emplace_back();
    for (const std::string& word : PartsOf(list)) {
      const auto node = ParseInteger(word);
      if (!node || *node < 1 || *node > INT32_MAX) {
        return Error{
            ErrorCode::kInvalidArgument,
            "'" + list + "' is not a list of nodes; give --assignment 1,2,3 per partition"};
      }
      nodes.push_back(static_cast<int32_t>(*node));
    }
  }
  return assignment;
}

Status CreateTopic(const Context& context, const CreateOptions& options) {
  NewTopic topic{.name = options.name,
                 .partitions = options.partitions,
                 .replication_factor = options.replicas,
                 .configs = {}};
  TRY_ASSIGN(topic.configs, ParseTopicSettings(options.configs));
  TRY_ASSIGN(topic.assignment, ParseAssignment(options.assignment));
  topic.validate_only = options.dry_run;
  if (!topic.assignment.empty()) {
    if (options.partitions != 1 || options.replicas != 0) {
      return Error{ErrorCode::kInvalidArgument,
                   "--assignment says how many partitions and replicas there are; leave "
                   "--partitions and --replicas out"};
    }
    topic.partitions = 0;
  }
  const Result<std::string> created = context.client.CreateTopic(topic, context.timeout_ms);
  if (options.if_not_exists && !created.ok() && created.error().code == ErrorCode::kAlreadyExists) {
    return Answer(context, json::CreatedTopic(options.name, "", /*dry_run=*/true),
                  "topic " + options.name + " exists; it stays as it is");
  }
  TRY_ASSIGN(const std::string id, created);
  return Answer(context, json::CreatedTopic(options.name, id, options.dry_run),
                options.dry_run ? "topic " + options.name + " could be created; nothing was done"
                                : "created topic " + options.name + " (" + id + ")");
}

Command TopicCreateRow() {
  const auto options = std::make_shared<CreateOptions>();
  return {
      .name = "create",
      .about = "Create a topic; returns once all of its partitions serve",
      .more =
          "Settings have Kafka's names: retention.ms, retention.bytes, max.message.bytes, "
          "message.timestamp.type and their like. An unknown one is refused with the list. Times "
          "and sizes take units, such as 7d, 12h, 30min or 1GiB; a plain number counts "
          "milliseconds or bytes.",
      .arguments = {{.names = "TOPIC",
                     .target = &options->name,
                     .help = "Letters, digits, '.', '_' and '-'; at most 249",
                     .required = true}},
      .options = {{.names = "-p,--partitions",
                   .value = "N",
                   .target = &options->partitions,
                   .help = "How many partitions",
                   .at_least = 1},
                  {.names = "-r,--replicas",
                   .value = "N",
                   .target = &options->replicas,
                   .help = "Copies of each partition, each on a node of its own",
                   .at_least = 1,
                   .default_text = "3, or the number of nodes where there are fewer"},
                  TopicSettingOption(&options->configs),
                  {.names = "--assignment",
                   .value = "NODE,...",
                   .target = &options->assignment,
                   .help = "The nodes of a partition, the preferred leader first; once for each "
                           "partition, from 0 on, in place of --partitions and --replicas"},
                  {.names = "--dry-run",
                   .value = "",
                   .target = &options->dry_run,
                   .help = "Check everything, create nothing"},
                  {.names = "--if-not-exists",
                   .target = &options->if_not_exists,
                   .help = "Succeed, and change nothing, if the topic exists"}},
      .examples = {{"Six partitions, three copies of each",
                    "jangada topic create events --partitions 6 --replicas 3"},
                   {"Keep a day, or 1 GiB a partition, whichever is less",
                    "jangada topic create logs --set retention.ms=1d --set "
                    "retention.bytes=1GiB"}},
      .json = R"({"topic": "string", "id": "string|null", "created": "boolean"})",
      .also = {"new", "add", "make"},
      .run = [options](const Context& context) { return CreateTopic(context, *options); }};
}

// ---- list, describe ----

Status ListTopics(const Context& context) {
  TRY_ASSIGN(const auto topics, context.client.ListTopics(context.timeout_ms));
  if (context.output.json) return context.output.Print(json::Topics(topics));
  Table table({"TOPIC", "PARTITIONS", "REPLICAS", "ID"});
  for (const TopicEntry& topic : topics) {
    table.Add({topic.name, topic.partitions, topic.replication_factor, topic.id});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Command TopicListRow() {
  return {.name = "list",
          .about = "All topics",
          .examples = {{"Names only", "jangada topic list -o json | jq -r '.topics[].topic'"}},
          .json = R"({"topics": [
  {"topic": "string", "id": "string", "partitions": "integer", "replicas": "integer"}]})",
          .also = {"ls", "show", "topics"},
          .run = ListTopics};
}

Status ListSizes(const Context& context) {
  TRY_ASSIGN(const Layout layout, ReadLayout(context));
  std::map<std::string, int64_t> by_name;
  for (const auto& partition : layout.partitions) by_name[partition.where.topic] += partition.bytes;
  std::vector<std::pair<std::string, int64_t>> sizes(by_name.begin(), by_name.end());
  std::ranges::stable_sort(sizes, [](const auto& a, const auto& b) { return a.second > b.second; });
  if (context.output.json) return context.output.Print(json::TopicSizes(sizes));
  Table table({"TOPIC", "SIZE"});
  for (const auto& [topic, bytes] : sizes) table.Add({topic, BytesText(bytes)});
  return context.output.Print(table.ToString(context.output.color));
}

Command SizesRow() {
  return {.name = "sizes",
          .about = "How much each topic holds, largest first",
          .more = "Each partition counts once, with its largest replica on a live node.",
          .examples = {{"Find what fills the disks", "jangada topic sizes"}},
          .json = R"({"topics": [{"topic": "string", "bytes": "integer"}]})",
          .run = ListSizes};
}

Status DescribeTopic(const Context& context, const std::string& name) {
  TRY_ASSIGN(const TopicsView view, context.client.DescribeTopics({name}, context.timeout_ms));
  if (view.topics.empty()) {
    return Error{ErrorCode::kUnknownTopic, "there is no topic '" + name + "'"};
  }
  TRY_ASSIGN(const auto states, context.client.DescribePartitions({name}, context.timeout_ms));
  const auto reports = Examine(states);
  const TopicView& topic = view.topics.front();
  if (context.output.json) return context.output.Print(json::Topic(topic, reports));
  std::string out = "topic       " + topic.name + "\nid          " + topic.id + "\npartitions  " +
                    std::to_string(topic.partitions.size()) + "\nreplicas    " +
                    std::to_string(topic.replication_factor) + "\n";
  if (const std::string retention = RetentionText(topic); !retention.empty()) {
    out += "retention   " + retention + "\n";
  }
  if (topic.is_mirror) out += "mirror      refuses writers: see `jangada mirror status`\n";
  if (topic.configs_hidden) out += "config      hidden: needs the right describe-configs\n";
  for (const auto& [key, value] : topic.configs) out += "config      " + key + "=" + value + "\n";
  if (topic.awaits_compaction) {
    out +=
        "compaction  not started: old values are kept until `jangada topic compact " + name + "`\n";
  }
  return context.output.Print(out + "\n" + PartitionTable(reports, false, context.output.color) +
                              CompactionTable(states, context.output.color));
}

Command TopicDescribeRow() {
  const auto name = std::make_shared<std::string>();
  return {.name = "describe",
          .about = "A topic, its settings and its partitions",
          .more =
              "REPLICAS are the nodes that should hold a partition, VOTERS those that do, "
              "CAUGHT-UP those that hold all of it (the in-sync replicas, ISR). START and END are "
              "offsets: of the first "
              "record, and of the next one to come. A compacted topic has a second table: DIRTY is "
              "what came since compaction was last due, and the last pass is the leader's. The "
              "retention is the one in effect, defaults included. In JSON, -1 means no limit, and "
              "null that the settings are hidden or do not apply, as in a mirror.",
          .arguments = {TopicArgument(name.get())},
          .examples = {{"Show each partition's leader and in-sync replicas",
                        "jangada topic describe events"}},
          .json = R"({"topic": "string", "id": "string", "replicas": "integer",
 "configs": {"*": "string"}, "configs_hidden": "boolean",
 "retention_ms": "integer|null", "retention_bytes": "integer|null",
 "compacted": "boolean", "awaits_compaction": "boolean", "is_mirror": "boolean",
 "partitions": [)" +
                  std::string(kPartitionShape) + "]}",
          .also = {"info", "get", "desc"},
          .run = [name](const Context& context) { return DescribeTopic(context, *name); }};
}

// ---- trim ----

struct TrimOptions {
  std::string name;
  std::vector<int32_t> partitions;  // none: all
  std::string before;
};

/// Where each partition is to begin.
Result<std::map<int32_t, int64_t>> FindCuts(const Context& context, const TrimOptions& options,
                                            const std::vector<int32_t>& partitions) {
  TRY_ASSIGN(const StartPosition before, ParseStartPosition(options.before));
  std::map<int32_t, int64_t> cuts;
  using Kind = StartPosition::Kind;
  if (before.kind == Kind::kBeginning || before.kind == Kind::kLast) {
    return Error{
        ErrorCode::kInvalidArgument,
        "--before takes an offset, 'end', @milliseconds or a time, not '" + options.before + "'"};
  }
  if (before.kind == Kind::kOffset && partitions.size() > 1) {
    return Error{ErrorCode::kInvalidArgument,
                 "an offset means something in one partition only; name it with --partition"};
  }
  if (before.kind == Kind::kOffset) {
    return std::map<int32_t, int64_t>{{partitions.front(), before.offset}};
  }
  // The end as it is now: what comes while somebody thinks about the question stays.
  std::vector<OffsetQuery> queries;
  for (const int32_t partition : partitions) {
    queries.push_back({.where = {options.name, partition}, .at = OffsetQuery::At::kLatest});
  }
  TRY_ASSIGN(const auto ends, context.client.ListOffsets(queries, context.timeout_ms));
  for (size_t i = 0; i < partitions.size(); ++i) cuts[partitions[i]] = ends[i].offset;
  if (before.kind == Kind::kEnd) return cuts;
  for (OffsetQuery& query : queries) {
    query.at = OffsetQuery::At::kTimestamp;
    query.timestamp_ms = before.time_ms;
  }
  TRY_ASSIGN(const auto firsts, context.client.ListOffsets(queries, context.timeout_ms));
  for (size_t i = 0; i < partitions.size(); ++i) {
    if (firsts[i].offset >= 0) cuts[partitions[i]] = firsts[i].offset;
  }
  return cuts;
}

/// nullopt: some leader does not answer.
std::optional<int64_t> RecordsBefore(const Context& context, const std::string& topic,
                                     const std::map<int32_t, int64_t>& cuts) {
  std::vector<OffsetQuery> queries;
  for (const auto& [partition, cut] : cuts) {
    queries.push_back({.where = {topic, partition}, .at = OffsetQuery::At::kEarliest});
  }
  const auto starts = context.client.ListOffsets(queries, context.timeout_ms);
  if (!starts.ok()) return std::nullopt;
  int64_t records = 0;
  auto start = starts->begin();
  for (const auto& [partition, cut] : cuts) records += std::max<int64_t>(cut - start++->offset, 0);
  return records;
}

Status TrimTopic(const Context& context, const TrimOptions& options) {
  TRY_ASSIGN(const std::vector<int32_t> partitions,
             PartitionsOf(context, options.name, options.partitions));
  TRY_ASSIGN(const auto cuts, FindCuts(context, options, partitions));
  if (!context.assume_yes) {
    const std::optional<int64_t> records = RecordsBefore(context, options.name, cuts);
    TRY(ConfirmLoss(context,
                    "delete " + (records ? Counted(*records, "record") : "the records") + " of " +
                        options.name + " before " + options.before + " (" +
                        Counted(static_cast<int64_t>(cuts.size()), "partition") + ") permanently?",
                    [&records] { return records != 0; }));
  }
  std::map<int32_t, int64_t> starts;
  for (const auto& [partition, cut] : cuts) {
    const auto start =
        context.client.DeleteRecords({options.name, partition}, cut, context.timeout_ms);
    if (!start.ok()) {
      const std::string already =
          starts.empty() ? ""
                         : " (" + Counted(static_cast<int64_t>(starts.size()), "partition") +
                               " of " + std::to_string(cuts.size()) + " were trimmed)";
      return Error{start.error().code, start.error().message + already};
    }
    starts[partition] = *start;
  }
  if (context.output.json) return context.output.Print(json::Trimmed(options.name, starts));
  Table table({"PARTITION", "START"});
  for (const auto& [partition, start] : starts) table.Add({partition, start});
  return context.output.Print(table.ToString(context.output.color));
}

Command TrimRow() {
  const auto options = std::make_shared<TrimOptions>();
  return {
      .name = "trim",
      .about = "Delete a topic's oldest records (Kafka's DeleteRecords)",
      .more =
          "They are gone for readers at once, and from the disks later. Prints where the "
          "partitions begin now. Asks first, or needs --yes.",
      .arguments = {TopicArgument(&options->name)},
      .options = {{.names = "--before",
                   .value = "PLACE",
                   .target = &options->before,
                   .help = "The first record that stays: an offset, 'end' (none stays), "
                           "@milliseconds since 1970, an age such as 7d, or a time such as "
                           "2026-11-22 (local) or 2026-11-22T04:00:00Z",
                   .required = true},
                  PartitionOption(&options->partitions)},
      .examples = {{"What is older than the morning, in all partitions",
                    "jangada topic trim events --before 2026-11-22T08:00:00Z"},
                   {"Up to an offset of one partition",
                    "jangada topic trim events --partition 3 --before 120000"}},
      .json =
          R"({"topic": "string", "partitions": [{"partition": "integer", "start": "integer"}]})",
      .also = {"trim-prefix", "delete-records", "truncate", "prune"},
      .run = [options](const Context& context) { return TrimTopic(context, *options); }};
}

}  // namespace

Option TopicArgument(std::string* topic) {
  return {.names = "TOPIC",
          .target = topic,
          .help = "The topic's name",
          .required = true,
          .completion = Completion::kTopics};
}

Command TopicCommands() {
  return {.name = "topic",
          .about = "Create, list, describe, alter, trim, compact, delete or undelete topics",
          .examples = {{"All topics", "jangada topic list"},
                       {"All about a command", "jangada topic create --help"}},
          .also = {"topics"},
          .commands = {TopicCreateRow(), TopicListRow(), SizesRow(), TopicDescribeRow(),
                       AlterTopicRow(), TrimRow(), CompactTopicRow(), DeleteTopicRow(), TrashRow(),
                       UndeleteTopicRow(), PurgeTopicRow()}};
}

}  // namespace jangada::client
