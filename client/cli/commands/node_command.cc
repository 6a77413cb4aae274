// jangada node add | remove | drain | undrain, log-level
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "client/admin/maintenance.h"
#include "client/admin/trash.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/machine_command.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"
#include "client/cli/output/maintenance_json.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

// ---- node add, node remove ----

Option NodeArgument(int32_t* node) {
  return {.names = "NODE",
          .target = node,
          .help = "The node's id, from 1 on",
          .required = true,
          .at_least = 1,
          .completion = Completion::kNodes};
}

Command AddRow() {
  const auto node = std::make_shared<int32_t>(0);
  return {
      .name = "add",
      .about = "Admit a node: a new one, or one that was removed because its disk was lost",
      .arguments = {NodeArgument(node.get())},
      .examples = {{"Node 3 has a new, empty disk", "jangada node remove 3 && jangada node add 3"}},
      .json = R"({"node": "integer", "state": "string"})",
      .also = {"admit", "new", "create"},
      .run = [node](const Context& context) -> Status {
        TRY(context.client.AddNode(*node, context.timeout_ms));
        return Answer(context, json::NodeChange(*node, "admitted"),
                      "node " + std::to_string(*node) +
                          " is admitted; start it with an empty data directory and, unless it is a "
                          "seed node, with cluster.join: true");
      }};
}

constexpr int64_t kUsualRemovalMs = 60'000;
/// One look at a removal: it must not hang on a node that does.
constexpr int64_t kNodeLookTimeoutMs = 5'000;

/// Until the node holds nothing any more. To ask again changes nothing.
Status RemoveNode(const Context& context, int32_t node) {
  const std::string name = "node " + std::to_string(node);
  const int64_t patience_ms = context.timeout_given ? context.timeout_ms : kUsualRemovalMs;
  const int64_t give_up_us = NowUs() + patience_ms * 1000;
  Progress progress(context.output);
  for (bool asked = false;; asked = true) {
    const int64_t left_ms =
        std::clamp<int64_t>((give_up_us - NowUs()) / 1000, 1, kNodeLookTimeoutMs);
    const Status removed = context.client.RemoveNode(node, left_ms);
    if (removed.ok() || (asked && removed.error().code == ErrorCode::kNotFound)) return {};
    const ErrorCode code = removed.error().code;
    if (code != ErrorCode::kTimeout && !(asked && code == ErrorCode::kUnavailable)) return removed;
    if (NowUs() >= give_up_us) {
      return Error{ErrorCode::kTimeout,
                   name + " is not out of the cluster after " + DurationText(patience_ms) +
                       "; a removal that has begun continues in the background, and `jangada "
                       "cluster nodes` lists the node until it holds nothing; `jangada status` "
                       "says whether a lost majority holds it up"};
    }
    progress.Show(name + " is being removed: its replicas move to other nodes");
  }
}

/// Whether `node` is down, and the nodes that are down may hold the majority of a deleted topic.
bool MayPurgeTrash(const Context& context, int32_t node) {
  const Result<TrashView> trash = TrashCalls{context.client, context.timeout_ms}.List();
  if (trash.ok() && trash->topics.empty()) return false;
  const Result<ClusterView> cluster = context.client.DescribeCluster(context.timeout_ms);
  if (!cluster.ok()) return true;
  // A node that has never started has no address, and no replicas.
  const auto is_down = [](const NodeView& one) { return !one.live && !one.grpc_address.empty(); };
  const auto removed = std::ranges::find(cluster->nodes, node, &NodeView::id);
  if (removed == cluster->nodes.end() || !is_down(*removed)) return false;
  const int64_t down = std::ranges::count_if(cluster->nodes, is_down);
  return !trash.ok() || std::ranges::any_of(trash->topics, [down](const TrashView::Topic& topic) {
    return 2 * down >= topic.replicas;
  });
}

Command RemoveRow() {
  const auto node = std::make_shared<int32_t>(0);
  return {
      .name = "remove",
      .about = "Remove a node from the cluster permanently",
      .more =
          "Its replicas move to other nodes that can take them, and the command waits until that "
          "is done, or --timeout is over (60s, unless given); the removal then continues. The node "
          "is refused from then on, unless its id is added again. Removing a node that is down "
          "purges the deleted topics that have no majority without it. Asks first on a terminal. "
          "Without one, it needs --yes where it may purge a topic.",
      .arguments = {NodeArgument(node.get())},
      .examples = {{"Remove node 3", "jangada node remove 3"}},
      .json = R"({"node": "integer", "state": "string"})",
      .also = {"rm", "delete", "drop", "decommission"},
      .run = [node](const Context& context) -> Status {
        const std::string name = "node " + std::to_string(*node);
        TRY(ConfirmLoss(context,
                        "take " + name +
                            " out of the cluster permanently (if it is down, deleted topics "
                            "that need it are purged)?",
                        [&] { return MayPurgeTrash(context, *node); }));
        TRY(RemoveNode(context, *node));
        return Answer(context, json::NodeChange(*node, "removed"), name + " is out of the cluster");
      }};
}

// ---- node drain, node undrain ----

constexpr int64_t kUsualDrainMs = 30'000;
constexpr int64_t kCheckTimeoutMs = 10'000;  // a node takes up to five seconds
constexpr int64_t kCheckEveryUs = 200'000;

struct DrainOptions {
  int32_t node = 0;
  bool dry_run = false;
};

Result<NodeView> FindNode(const Context& context, int32_t id) {
  TRY_ASSIGN(const ClusterView cluster, context.client.DescribeCluster(context.timeout_ms));
  const auto node = std::ranges::find(cluster.nodes, id, &NodeView::id);
  if (node != cluster.nodes.end() && !node->grpc_address.empty()) return *node;
  return Error{ErrorCode::kNotFound, "no node " + std::to_string(id) +
                                         " has joined the cluster: see `jangada cluster nodes`"};
}

/// What is still in the way when waiting ends.
Result<std::vector<std::string>> AwaitStop(const Context& context, MaintenanceCalls& calls,
                                           const NodeView& node, int64_t patience_ms) {
  const int64_t give_up_us = NowUs() + patience_ms * 1000;
  const StopSignal stop;
  Progress progress(context.output);
  for (;;) {
    const auto verdict = calls.CheckStop(node);
    const bool late = NowUs() >= give_up_us;
    if (!verdict.ok() && (late || verdict.error().code != ErrorCode::kUnavailable))
      return verdict.error();
    if (verdict.ok() && (verdict->obstacles.empty() || verdict->permanent || late))
      return verdict->obstacles;
    const std::string why =
        verdict.ok() ? verdict->obstacles.front() : Sentence(verdict.error().message);
    if (progress.Due()) progress.Show("waiting: " + why);
    if (!stop.WaitFor(kCheckEveryUs))
      return Error{ErrorCode::kInternal, "stopped waiting; the node stays drained: " + why};
  }
}

Status DrainNode(const Context& context, const DrainOptions& options) {
  TRY_ASSIGN(const NodeView node, FindNode(context, options.node));
  MaintenanceCalls calls(context.client, kCheckTimeoutMs);
  if (!options.dry_run) TRY(calls.SetDrained(node, true));
  const int64_t patience_ms = context.timeout_given ? context.timeout_ms : kUsualDrainMs;
  TRY_ASSIGN(const auto obstacles,
             AwaitStop(context, calls, node, options.dry_run ? 0 : patience_ms));
  const std::string id = std::to_string(node.id);
  const std::string json = json::Drained(node.id, !options.dry_run || node.draining, obstacles);
  const std::string state =
      options.dry_run
          ? "nothing was changed"
          : "it is drained until it restarts, or until `jangada node undrain " + id + "`";
  if (obstacles.empty()) return Answer(context, json, "node " + id + " may stop now; " + state);
  if (context.output.json) TRY(context.output.Print(json));
  return Error{ErrorCode::kFailedPrecondition,
               "node " + id + " may not stop now: " + Joined(obstacles, "; ") + " (" + state + ")"};
}

Command DrainRow() {
  const auto options = std::make_shared<DrainOptions>();
  return {
      .name = "drain",
      .about = "Move all leadership off a node, and answer whether it may stop now",
      .more =
          "It may when it leads nothing, and the controller and every partition have a majority "
          "without it that is caught up; other drained nodes count as stopped. Waits for that "
          "until --timeout is over (30s, unless given), then exits with 5 and says what is in the "
          "way. Either way the node keeps its replicas, and stays drained until it restarts or is "
          "undrained.",
      .arguments = {NodeArgument(&options->node)},
      .options = {{.names = "--dry-run",
                   .target = &options->dry_run,
                   .help =
                       "Only answer whether the others could go on without it; change nothing"}},
      .examples = {{"Before node 2 is restarted", "jangada node drain 2"}},
      .json = R"({"node": "integer", "drained": "boolean", "may_stop": "boolean",
 "obstacles": ["string"]})",
      .also = {"maintenance", "cordon", "ok-to-stop"},
      .run = [options](const Context& context) { return DrainNode(context, *options); }};
}

Command UndrainRow() {
  const auto id = std::make_shared<int32_t>(0);
  return {.name = "undrain",
          .about = "Let a drained node lead again",
          .arguments = {NodeArgument(id.get())},
          .examples = {{"Node 2 is not restarted after all", "jangada node undrain 2"}},
          .json = R"({"node": "integer", "state": "string"})",
          .also = {"uncordon", "resume"},
          .run = [id](const Context& context) -> Status {
            TRY_ASSIGN(const NodeView node, FindNode(context, *id));
            TRY(MaintenanceCalls(context.client, context.timeout_ms).SetDrained(node, false));
            return Answer(context, json::NodeChange(*id, "undrained"),
                          "node " + std::to_string(*id) + " takes its leaderships back");
          }};
}

// ---- log-level ----

struct LogLevelOptions {
  std::string level;  // empty: only look
  std::vector<int32_t> nodes;
};

/// The nodes that were named, or all of the cluster's.
Result<std::vector<int32_t>> NodesToAsk(const Context& context, const LogLevelOptions& options) {
  if (!options.nodes.empty()) return options.nodes;
  TRY_ASSIGN(const ClusterView cluster, context.client.DescribeCluster(context.timeout_ms));
  std::vector<int32_t> nodes;
  for (const NodeView& node : cluster.nodes) nodes.push_back(node.id);
  return nodes;
}

/// One node's level, after it was set if it is to be.
Result<json::NodeLevel> LevelOf(const Context& context, const LogLevelOptions& options,
                                int32_t node) {
  if (options.level.empty()) {
    TRY_ASSIGN(const LogLevelView view, context.client.GetLogLevel(node, context.timeout_ms));
    return json::NodeLevel{node, view.level, {}};
  }
  TRY_ASSIGN(const LogLevelView before,
             context.client.SetLogLevel(node, options.level, context.timeout_ms));
  return json::NodeLevel{node, options.level, before.level};
}

/// A node that does not answer keeps nobody else from being asked.
Status LogLevel(const Context& context, const LogLevelOptions& options) {
  TRY_ASSIGN(const std::vector<int32_t> nodes, NodesToAsk(context, options));
  std::vector<json::NodeLevel> levels;
  std::optional<Error> error;
  for (const int32_t node : nodes) {
    auto level = LevelOf(context, options, node);
    if (level.ok()) {
      levels.push_back(*std::move(level));
    } else if (!error) {
      error = level.error();
    }
  }
  if (levels.empty() && error) return *error;
  Table table({"NODE", "LEVEL", "BEFORE"});
  for (const json::NodeLevel& level : levels) table.Add({level.node, level.level, level.before});
  TRY(context.output.Print(context.output.json ? json::LogLevels(levels)
                                               : table.ToString(context.output.color)));
  return error ? Status(*error) : Status();
}

}  // namespace

Command NodeCommands() {
  return {.name = "node",
          .about = "Admit nodes to the cluster, drain or scrub them, or take them out",
          .examples = {{"A fourth node", "jangada node add 4"}},
          .also = {"nodes", "broker", "member"},
          .commands = {NodeListenRow(), NodeJoinRow(), AddRow(), RemoveRow(), DrainRow(),
                       UndrainRow(), NodeScrubRow(), NodeEraseRow()}};
}

Command LogLevelRow() {
  const auto options = std::make_shared<LogLevelOptions>();
  return {.name = "log-level",
          .about = "Show or change the log level of running nodes",
          .more =
              "From the most to the least: trace, debug, info, warn, error. Takes effect at once "
              "and lasts until the node's process ends; log.level of its configuration is what it "
              "begins with.",
          .arguments = {{.names = "LEVEL",
                         .target = &options->level,
                         .help = "The new level",
                         .one_of = {"trace", "debug", "info", "warn", "error"}}},
          .options = {{.names = "--node",
                       .value = "NODE",
                       .target = &options->nodes,
                       .help = "Only this node; may be repeated, or a list: 1,3",
                       .at_least = 1,
                       .comma_separated = true,
                       .default_text = "all nodes",
                       .completion = Completion::kNodes}},
          .examples = {{"Show the current levels", "jangada log-level"},
                       {"More of node 2, and back again",
                        "jangada log-level debug --node 2 && jangada log-level info --node 2"}},
          .json = R"({"nodes": [{"node": "integer", "level": "string", "before": "string|null"}]})",
          .also = {"loglevel", "log", "logging", "verbosity"},
          .run = [options](const Context& context) { return LogLevel(context, *options); }};
}

}  // namespace jangada::client
