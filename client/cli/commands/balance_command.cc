#include "client/cli/commands/balance_command.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <set>
#include <utility>

#include "client/admin/maintenance.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/output/maintenance_json.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "server/cluster/topic_config.h"

namespace jangada::client {
namespace {

/// Of a plan that is carried out; --dry-run lists all.
constexpr size_t kMovesShown = 20;

struct BalanceOptions {
  std::vector<std::string> topics;
  bool dry_run = false;
  bool leaders_only = false;
  MoveLimits limits;
};

std::string Change(const std::string& before, const std::string& after) {
  return before == after ? before : before + " -> " + after;
}

std::string NodeTable(const BalancePlan& plan, const Layout& layout, bool color) {
  Table table({"NODE", "RACK", "LEADERS", "REPLICAS", "SIZE"});
  for (const auto& [node, before] : plan.before) {
    const NodeLoad& after = plan.after.at(node);
    table.Add({node, layout.nodes.at(node).view.rack,
               Change(Grouped(before.leaders), Grouped(after.leaders)),
               Change(Grouped(before.replicas), Grouped(after.replicas)),
               Change(BytesText(before.bytes), BytesText(after.bytes))});
  }
  return table.ToString(color) + "\n";
}

std::string MoveTable(const BalancePlan& plan, const BalanceOptions& options, bool color) {
  if (plan.moves.empty()) return {};
  Table table({"TOPIC", "PARTITION", "FROM", "TO", "COPY"});
  for (const Move& move : plan.moves) {
    if (!options.dry_run && table.rows() == kMovesShown) break;
    table.Add({move.where.topic, move.where.partition, JoinNumbers(move.from), JoinNumbers(move.to),
               move.copies == 0 ? "" : BytesText(move.copy_bytes)});
  }
  const size_t more = plan.moves.size() - table.rows();
  return table.ToString(color) +
         (more == 0 ? "\n" : "and " + std::to_string(more) + " more; --dry-run lists all\n\n");
}

/// "12 moves, 3 GiB to copy: at least 1m2s at 50 MiB a second"
std::string Summary(const BalancePlan& plan, const MoveLimits& limits) {
  int64_t bytes = 0;
  for (const Move& move : plan.moves) bytes += move.copy_bytes;
  const std::string text =
      Counted(std::ssize(plan.moves), "move") + ", " + BytesText(bytes) + " to copy";
  const int64_t seconds = bytes / limits.rate.value;
  if (seconds == 0) return text;
  return text + ": at least " + DurationText(seconds * 1000) + " at " +
         BytesText(limits.rate.value) + " a second";
}

/// What an interrupted command began is followed to its end, too, and limited again.
Status AddMovesUnderWay(const Context& context, const Layout& layout,
                        const std::vector<std::string>& topics, std::vector<Move>* moves) {
  TRY_ASSIGN(const auto states, context.client.DescribePartitions(topics, context.timeout_ms));
  for (const PartitionStateView& state : states) {
    if (!state.reassigning || std::ranges::count(*moves, state.where, &Move::where) > 0) continue;
    Move move{state.where, VotersOf(state), state.desired_replicas};
    move.copies = std::ranges::count_if(
        move.to, [&move](int32_t node) { return std::ranges::count(move.from, node) == 0; });
    const auto known = std::ranges::find(layout.partitions, state.where, &Layout::Partition::where);
    if (known != layout.partitions.end()) move.copy_bytes = move.copies * known->bytes;
    moves->insert(moves->begin(), std::move(move));
  }
  return {};
}

Status Balance(const Context& context, const BalanceOptions& options) {
  if (!options.topics.empty())
    TRY(context.client.DescribeTopics(options.topics, context.timeout_ms));
  TRY_ASSIGN(const Layout layout, ReadLayout(context));
  for (const auto& [id, node] : layout.nodes) {
    if (node.trouble.empty()) continue;
    return Error{ErrorCode::kFailedPrecondition,
                 "node " + std::to_string(id) + " is " + node.trouble +
                     ": balance when it is in service, or out of the cluster"};
  }
  BalancePlan plan = PlanBalance(layout, options.topics, options.leaders_only);
  if (!options.leaders_only) TRY(AddMovesUnderWay(context, layout, options.topics, &plan.moves));
  const Output& output = context.output;
  if (!output.json)
    TRY(output.Print(MoveTable(plan, options, output.color) +
                     NodeTable(plan, layout, output.color)));
  if (plan.moves.empty())
    return Answer(context, json::Balance(plan, !options.dry_run), "balanced: nothing to move");
  const std::string summary = Summary(plan, options.limits);
  if (options.dry_run)
    return Answer(context, json::Balance(plan, false), summary + "; nothing was done");
  if (!output.json) TRY(output.Print(summary + "\n"));
  TRY(Confirm(context, "make " + Counted(std::ssize(plan.moves), "move") + "?"));
  TRY(RunMoves(context, layout, plan.moves, options.limits));
  return Answer(context, json::Balance(plan, true), "balanced");
}

/// The cluster refuses it too, but only after the topics before this one have lost their replicas.
Status CheckTopicAllows(const TopicView& topic, int32_t replicas) {
  TRY_ASSIGN(const auto config, server::ParseTopicConfig(server::ValidOverrides(topic.configs)));
  const Status allowed = server::CheckMinInsyncReplicas(config.min_insync_replicas, replicas);
  if (allowed.ok() || replicas >= topic.replication_factor) return {};
  return Error{allowed.error().code, "topic " + topic.name + ": " + allowed.error().message};
}

/// Such moves wait for a leader, and must not hold up the others.
void PutLastIfWithoutMajority(const Output& output, const Layout& layout,
                              std::vector<Move>& moves) {
  const auto runs = [&layout](int32_t node) { return layout.nodes.at(node).view.live; };
  const auto last = std::ranges::stable_partition(moves, [&runs](const Move& move) {
    return 2 * std::ranges::count_if(move.from, runs) > std::ssize(move.from);
  });
  if (last.empty() || output.json) return;
  std::cerr << "jangada: warning: " << Shown(last.front().where)
            << " lacks a running majority, and the change waits while it has no leader; start "
               "its nodes: "
            << JoinNumbers(last.front().from) << "\n";
}

bool DropsReplicas(const Move& move) { return move.to.size() < move.from.size(); }

/// Only damage that a read or a scrub has found is known, and only by node.
Status CheckSoundCopiesStay(const Context& context, const Layout& layout,
                            const std::vector<Move>& moves) {
  MaintenanceCalls calls(context.client, context.timeout_ms);
  std::set<int32_t> damaged;
  for (const auto& [id, node] : layout.nodes) {
    if (!node.view.live) continue;
    const auto found = calls.Scrub(node.view, /*start=*/false);
    if (found.ok() && found->waiting_entries > 0) damaged.insert(id);
  }
  const auto is_damaged = [&damaged](int32_t node) { return damaged.contains(node); };
  for (const Move& move : moves) {
    if (!DropsReplicas(move) || !std::ranges::all_of(move.to, is_damaged)) continue;
    return Error{ErrorCode::kFailedPrecondition,
                 "every node that would keep " + Shown(move.where) +
                     " has damaged entries that wait for a sound copy; start the nodes that are "
                     "down, or remove those that are lost, and run `jangada node scrub`"};
  }
  return {};
}

/// The cluster takes a new number of replicas from a move that changes their number. A partition
/// that lost a replica with a removed node, and has the new number already, makes no such move.
Status SetReplicationFactor(const Context& context, const std::string& topic, int32_t replicas) {
  TRY_ASSIGN(const TopicsView view, context.client.DescribeTopics({topic}, context.timeout_ms));
  const TopicView& now = view.topics.at(0);
  const bool is_current = std::ranges::all_of(
      now.partitions, [&](const auto& one) { return std::ssize(one.replicas) == replicas; });
  if (!is_current) return {};
  // Also if the topic has that number: a partition that was moved by hand may ask for another.
  const Status set = context.client.AlterTopicConfigs(
      topic, {.set = {{"replication.factor", std::to_string(replicas)}}}, context.timeout_ms);
  return now.replication_factor == replicas ? Status() : set;
}

}  // namespace

Result<ReplicaChange> PrepareReplicaChange(const Context& context,
                                           const std::vector<TopicView>& topics, int32_t replicas,
                                           AskUser confirm) {
  std::vector<std::string> names;
  for (const TopicView& topic : topics) {
    TRY(CheckTopicAllows(topic, replicas));
    names.push_back(topic.name);
  }
  TRY_ASSIGN(Layout layout, ReadLayout(context));
  TRY_ASSIGN(BalancePlan plan, PlanReplicas(layout, names, replicas));
  PutLastIfWithoutMajority(context.output, layout, plan.moves);
  if (const auto drop = std::ranges::find_if(plan.moves, DropsReplicas); drop != plan.moves.end()) {
    TRY(CheckSoundCopiesStay(context, layout, plan.moves));
    const std::string which = names.size() == 1 ? names[0] : Counted(std::ssize(names), "topic");
    TRY_ASSIGN(const std::string warnings, WarningsOfMove(context, drop->where, drop->to));
    TRY(confirm(context, warnings + (warnings.empty() ? "" : " ") + "Keep only " +
                             Counted(replicas, "replica") + " of each partition of " + which +
                             "?"));
  }
  TRY(AddMovesUnderWay(context, layout, names, &plan.moves));
  return ReplicaChange{std::move(names), replicas, std::move(layout), std::move(plan)};
}

Status AlterReplicas(const Context& context, const ReplicaChange& change,
                     const MoveLimits& limits) {
  if (!context.output.json && !change.plan.moves.empty())
    TRY(context.output.Print(Summary(change.plan, limits) + "\n"));
  TRY(RunMoves(context, change.layout, change.plan.moves, limits));
  for (const std::string& topic : change.topics)
    TRY(SetReplicationFactor(context, topic, change.replicas));
  return {};
}

Command BalanceRow() {
  const auto options = std::make_shared<BalanceOptions>();
  return {.name = "balance",
          .about =
              "Rebalance the nodes: even out leaders within each topic, then replicas by bytes and "
              "number",
          .more =
              "Prints a plan, asks on a terminal (--yes answers beforehand), and follows the moves "
              "until they are done or a given --timeout is over. Partitions serve throughout and "
              "stay spread over racks. After an interruption the moves that have begun continue; "
              "repeat the command for the rest.",
          .arguments = {{.names = "TOPIC",
                         .target = &options->topics,
                         .help = "Move only these topics' partitions (default: all)",
                         .completion = Completion::kTopics}},
          .options = {{.names = "--dry-run",
                       .target = &options->dry_run,
                       .help = "Print the plan, change nothing"},
                      {.names = "--leaders-only",
                       .target = &options->leaders_only,
                       .help = "Change preferred leaders only, which copies nothing"},
                      RateOption(&options->limits),
                      {.names = "--parallel",
                       .value = "N",
                       .target = &options->limits.parallel,
                       .help = "Copy at most so many partitions at once",
                       .at_least = 1,
                       .default_text = "8 large ones, or many small ones"}},
          .examples = {{"What would move", "jangada cluster balance --dry-run"},
                       {"Fill a new node slowly", "jangada cluster balance --rate 10MiB"}},
          .json = R"({"applied": "boolean",
 "moves": [{"topic": "string", "partition": "integer", "from": ["integer"], "to": ["integer"],
            "copy_bytes": "integer"}],
 "nodes": [{"node": "integer",
            "before": {"leaders": "integer", "replicas": "integer", "bytes": "integer"},
            "after": {"leaders": "integer", "replicas": "integer", "bytes": "integer"}}]})",
          .also = {"rebalance", "spread"},
          .run = [options](const Context& context) { return Balance(context, *options); }};
}

}  // namespace jangada::client
