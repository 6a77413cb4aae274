// jangada cluster nodes | leaders | config | finalize-upgrade; `status` has a file of its own.
#include <map>
#include <memory>
#include <utility>

#include "client/admin/cluster_config.h"
#include "client/cli/commands/balance_command.h"
#include "client/cli/commands/cluster_rows.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

// ---- nodes, leaders ----

/// "0.2.0+1a2b3c4": one word, so that the columns stay where scripts expect them.
std::string BuildOf(const NodeView& node) {
  return node.commit.empty() ? node.version : node.version + "+" + node.commit;
}

Status ShowNodes(const Context& context) {
  TRY_ASSIGN(const ClusterView cluster, context.client.DescribeCluster(context.timeout_ms));
  if (context.output.json) return context.output.Print(json::Nodes(cluster.nodes));
  Table table(
      {"NODE", "STATE", "RACK", "CLIENTS", "PEERS", "KAFKA", "HTTP", "FREE", "VERSION", "NOTE"});
  for (const NodeView& node : cluster.nodes) {
    table.Add({node.id, StateOf(node), node.rack, node.grpc_address, node.peer_address,
               node.kafka_address, node.http_address, FreeOf(node), BuildOf(node), NoteOf(node)});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Command NodesRow() {
  return {.name = "nodes",
          .about = "All nodes with their addresses, disks and versions",
          .examples = {{"Those that are down",
                        "jangada cluster nodes -o json | jq '.nodes[] | select(.live | not)'"}},
          .json = R"({"nodes": [
  {"node": "integer", "live": "boolean", "rack": "string|null", "clients": "string|null",
   "peers": "string|null", "kafka": "string|null", "http": "string|null",
   "version": "string|null", "commit": "string|null",
   "draining": "boolean", "disk_full": "boolean",
   "disk_free_bytes": "integer|null", "disk_total_bytes": "integer|null",
   "refilling_replicas": "integer", "refilled_replicas": "integer",
   "disk_stalled_ms": "integer", "clock_ahead_ms": "integer"}]})",
          .also = {"members", "brokers", "list"},
          .run = ShowNodes};
}

Status ShowLeaders(const Context& context) {
  TRY_ASSIGN(const TopicsView view, context.client.DescribeTopics({}, context.timeout_ms));
  if (context.output.json) return context.output.Print(json::Leaders(view));
  std::map<int32_t, const NodeView*> nodes;
  for (const NodeView& node : view.nodes) nodes[node.id] = &node;
  Table table({"TOPIC", "PARTITION", "LEADER", "CLIENTS", "REPLICAS"});
  for (const TopicView& topic : view.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const TopicView::Partition& partition = topic.partitions[i];
      // What a node believes of a leader that it hears nothing from is worth nothing.
      const auto leader = nodes.find(partition.leader);
      const bool known = leader != nodes.end() && leader->second->live;
      table.Add({topic.name, static_cast<int64_t>(i), known ? std::to_string(partition.leader) : "",
                 known ? leader->second->grpc_address : "", JoinNumbers(partition.replicas)});
    }
  }
  return context.output.Print(table.ToString(context.output.color));
}

Command LeadersRow() {
  return {.name = "leaders",
          .about = "The leader of each partition, as known to the node that answers",
          .more = "Fast, because it asks one node only. `jangada partition list` asks the leaders.",
          .examples = {{"Of all topics", "jangada cluster leaders"}},
          .json = R"({"partitions": [
  {"topic": "string", "partition": "integer", "leader": "integer|null",
   "clients": "string|null", "replicas": ["integer"]}]})",
          .run = ShowLeaders};
}

// ---- config ----

struct ConfigOptions {
  int32_t node = 0;  // whichever answers
  bool changed = false;
};

/// Why values may differ from the node's file; empty also if the cluster cannot say so at once.
std::string OverridesNote(const Context& context) {
  constexpr int64_t kPatienceMs = 2'000;
  const auto options = ClusterConfigCalls{context.client, kPatienceMs}.List();
  if (!options.ok()) return "";
  std::vector<std::string> keys;
  for (const ClusterOption& option : *options) {
    if (option.source == "cluster") keys.push_back(option.key);
  }
  return keys.empty() ? "" : "\nset by `jangada config set`: " + Joined(keys, ", ") + "\n";
}

Status ShowConfig(const Context& context, const ConfigOptions& options) {
  TRY_ASSIGN(ConfigView config, context.client.DescribeConfig(options.node, context.timeout_ms));
  const auto is_changed = [](const ConfigView::Option& option) {
    return option.value != option.default_value;
  };
  if (options.changed) {
    std::erase_if(config.options, [&](const auto& option) { return !is_changed(option); });
  }
  if (context.output.json) return context.output.Print(json::Config(config));
  Table table({"OPTION", "VALUE", "DEFAULT", "UNIT"});
  for (const ConfigView::Option& option : config.options) {
    table.Add({option.key,
               {option.value, is_changed(option) ? Tone::kWarning : Tone::kPlain},
               option.default_value,
               option.unit});
  }
  return context.output.Print("node  " + std::to_string(config.node) + "\n\n" +
                              table.ToString(context.output.color) + OverridesNote(context));
}

Command ConfigRow() {
  const auto options = std::make_shared<ConfigOptions>();
  return {
      .name = "config",
      .about = "The options that a node runs with: the cluster's, its own and the defaults",
      .more =
          "`jangada config set` changes some options for all nodes at once. The others are changed "
          "in the node's configuration file, and take effect when it "
          "starts; deploy/jangada.yaml explains each. The settings of topics: `jangada topic "
          "describe`.",
      .options = {{.names = "--node",
                   .value = "NODE",
                   .target = &options->node,
                   .help = "Which node's",
                   .at_least = 1,
                   .default_text = "of the one that answers",
                   .completion = Completion::kNodes},
                  {.names = "--changed",
                   .target = &options->changed,
                   .help = "Only those that are not the default"}},
      .examples = {{"What is special about node 2", "jangada cluster config --node 2 --changed"}},
      .json = R"({"node": "integer", "options": [
  {"key": "string", "value": "string", "default": "string|null", "unit": "string|null",
   "help": "string"}]})",
      .also = {"options", "settings", "configuration"},
      .run = [options](const Context& context) { return ShowConfig(context, *options); }};
}

// ---- finalize-upgrade ----

Status FinalizeUpgrade(const Context& context) {
  TRY(Confirm(context, "enable the new version's features, so that no node can be rolled back?"));
  TRY_ASSIGN(const uint32_t level, context.client.FinalizeUpgrade(context.timeout_ms));
  return Answer(
      context, json::FinalizedUpgrade(level),
      "the upgrade is finalized: the cluster uses feature level " + std::to_string(level));
}

Command FinalizeUpgradeRow() {
  return {
      .name = "finalize-upgrade",
      .about = "Permanently enable the features of the upgraded version",
      .more =
          "Until then nothing is written that the older version could not read, and every node can "
          "go back to it. Refused, with nothing changed, while a node is down or still runs the "
          "older version; the answer names it. It also happens by itself after a day in which all "
          "nodes were live and ran the new version (cluster.finalize_upgrade_after_minutes in "
          "their configuration). Asks first on a terminal; --yes answers beforehand.",
      .examples = {{"After all nodes run the new version without problems",
                    "jangada cluster finalize-upgrade"}},
      .json = R"({"feature_level": "integer"})",
      .also = {"finalise-upgrade", "finalize", "upgrade", "commit-upgrade"},
      .run = FinalizeUpgrade};
}

}  // namespace

Table::Cell StateOf(const NodeView& node) {
  if (node.grpc_address.empty() && !node.live) return {"never-seen", Tone::kWarning};
  return node.live ? Table::Cell("live", Tone::kGood) : Table::Cell("DEAD", Tone::kBad);
}

std::string FreeOf(const NodeView& node) {
  return node.disk_total_bytes == 0 ? "" : BytesText(node.disk_free_bytes);
}

Command ClusterCommands() {
  return {
      .name = "cluster",
      .about = "The cluster: its health, its nodes and their options, leaders, upgrades, restore",
      .examples = {{"Check the cluster's health", "jangada cluster status"}},
      .commands = {StatusRow(), NodesRow(), LeadersRow(), BalanceRow(), ConfigRow(),
                   FinalizeUpgradeRow(), RestoreRow()}};
}

}  // namespace jangada::client
