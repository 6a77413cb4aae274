// jangada node listen: moves this machine's node to an address where other machines reach it.
// The configuration outlives the disk, so it also records there that the node has a cluster.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/commands/machine_command.h"
#include "client/cli/machine/local_node.h"
#include "client/cli/machine/system.h"
#include "client/cli/output/json.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"
#include "client/rpc/port_probe.h"

namespace jangada::client {
namespace {

constexpr int64_t kListenPollUs = 100'000;
constexpr int64_t kSeedProbeMs = 3'000;

struct ListenOptions {
  std::string host;
  bool new_cluster = false;
  LocalNode node;
};

/// cluster.seed_nodes with the node's own entry at `host`; empty: the default, the node alone.
std::string SeedNodesAt(const ConfigFile& config, const std::string& host) {
  const std::string id = config.Get("node.id") + "@";
  const std::string own = "," + id + config.Get("peer.advertised") + ",";
  std::string list = "," + config.Get("cluster.seed_nodes") + ",";
  if (list == own) return "";
  if (const size_t at = list.find(own); at != std::string::npos) {
    const std::string address = AddressText({host, config.Address("peer.listen").port});
    list.replace(at, own.size(), "," + id + address + ",");
  }
  return list.substr(1, list.size() - 2);
}

/// A node that has joined must not found a cluster beside the one that its seed nodes run.
Status CheckSeedNodesAreDown(const Context& context, const ConfigFile& config) {
  for (const std::string& seed : PartsOf(config.Get("cluster.seed_nodes"))) {
    const std::string address = seed.substr(seed.find('@') + 1);
    if (address == config.Get("peer.advertised") ||
        !TakesConnections(address, std::min(context.timeout_ms, kSeedProbeMs))) {
      continue;
    }
    return Error{ErrorCode::kFailedPrecondition,
                 "this node has joined a cluster, and founds none while the node at " + address +
                     " runs; stop that node first, or run `jangada node join` here to join it"};
  }
  return {};
}

/// Until the cluster has recorded the new address, which is what joining nodes are told.
Status AwaitNewAddress(const Context& context, const LocalNode& node, const ConfigFile& config) {
  TRY_ASSIGN(const std::unique_ptr<Client> client, ClientOf(context, config));
  const int64_t give_up_us = NowUs() + StartTimeoutMs(context) * 1000;
  const StopSignal stop;
  do {
    const Result<ClusterView> cluster = client->DescribeCluster(context.timeout_ms);
    if (!cluster.ok() && cluster.error().code == ErrorCode::kPermissionDenied) {
      return Error{cluster.error().code, "the node was restarted, but " + cluster.error().message};
    }
    if (!cluster.ok()) continue;
    for (const NodeView& member : cluster->nodes) {
      if (member.peer_address == config.Get("peer.advertised")) return {};
    }
  } while (NowUs() < give_up_us && stop.WaitFor(kListenPollUs));
  return Error{ErrorCode::kUnavailable,
               "the node was restarted, but its cluster has not recorded the new address yet; " +
                   node.WhereToLook()};
}

Status Listen(const Context& context, const ListenOptions& options) {
  const auto& [host, new_cluster, node] = options;
  TRY_ASSIGN(const ConfigFile before, ConfigFile::Read(node.config));
  TRY_ASSIGN(ConfigFile::Options changes, ListenersAt(before, host));
  changes["cluster.seed_nodes"] = SeedNodesAt(before, host);
  if (new_cluster && before.Get("cluster.join") == "true") {
    TRY(CheckSeedNodesAreDown(context, before));
    changes["cluster.join"] = changes["cluster.seed_nodes"] = "";
  }
  // Several seed nodes found a cluster only if all of them are empty, so they need no such guard.
  if (changes["cluster.seed_nodes"].empty()) changes["cluster.founded"] = "true";
  TRY_ASSIGN(const ConfigFile config, node.Reconfigure(before, changes));
  TRY(ClientOf(context, config));  // reads the certificate, while nothing is changed yet
  // A node that gets the option just now may not have founded its cluster yet.
  const bool may_found =
      new_cluster || before.Get("cluster.founded") != config.Get("cluster.founded");
  if (may_found) TRY(StateOfData(config));  // refuses a data_dir that this command cannot find
  TRY(node.Stop());
  Status saved = may_found ? TellToFound(config) : Status();
  if (saved.ok()) saved = config.Save();
  const Status started = node.Start();  // with the old configuration, if need be
  TRY(saved);
  TRY(SaveMachineProfile(config, {}));
  TRY(started);
  const int32_t id = std::stoi(config.Get("node.id"));
  const std::string name = "node " + std::to_string(id);
  if (node.no_restart) {
    return Answer(context, json::NodeChange(id, "configured"),
                  name + " listens at " + host + " from its next start on");
  }
  TRY(AwaitNewAddress(context, node, config));
  return Answer(context, json::NodeChange(id, "listening"),
                name + " listens at " + host + "; on each other machine run: jangada node join " +
                    config.Get("grpc.advertised") +
                    (config.Get("allow_anonymous") == "true" ? " --allow-anonymous" : ""));
}

}  // namespace

Command NodeListenRow() {
  const auto options = std::make_shared<ListenOptions>();
  std::vector<Option> flags = options->node.Options();
  flags.push_back({.names = "--new-cluster",
                   .target = &options->new_cluster,
                   .help = "If the node is empty, found a new cluster, as for a restore"});
  return {
      .name = "listen",
      .about = "Let other machines reach this machine's node",
      .more =
          "Moves the node's gRPC, Kafka and peer ports to an address of this machine and "
          "restarts it; its records stay. The configuration must turn on authentication, "
          "unless you give --allow-anonymous. The HTTP port stays where it is. On the "
          "first node it sets cluster.founded, so that the node founds no second cluster after "
          "a lost disk. Needs root.",
      .arguments = {{.names = "HOST",
                     .target = &options->host,
                     .help = "An IP address or a name of this machine",
                     .required = true}},
      .options = std::move(flags),
      .examples = {{"On the first machine of a cluster", "jangada node listen 10.0.0.1"},
                   {"After the loss of all disks", "jangada node listen 10.0.0.1 --new-cluster"}},
      .json = R"({"node": "integer", "state": "string"})",
      .also = {"expose", "bind", "advertise", "init"},
      .local = true,
      .run = [options](const Context& context) { return Listen(context, *options); }};
}

}  // namespace jangada::client
