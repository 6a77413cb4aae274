// jangada node join: makes this machine's node a member of another node's cluster. Everything that
// can be checked is checked before the node is stopped. Its data is moved aside, never deleted, and
// the command can be repeated after an interruption.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/loopback.h"
#include "client/admin/trash.h"
#include "client/cli/commands/machine_command.h"
#include "client/cli/machine/local_node.h"
#include "client/cli/machine/system.h"
#include "client/cli/output/json.h"
#include "client/cli/output/node_name.h"
#include "client/cli/parser/values.h"
#include "client/cli/settings/try_timeout.h"
#include "client/cli/stop_signal.h"
#include "client/rpc/port_probe.h"

namespace jangada::client {
namespace {

constexpr uint16_t kUsualGrpcPort = 7092;
constexpr int64_t kPollUs = 100'000;
/// Machines that join at the same time may choose the same id: one gets it, the others try again.
constexpr int kMaxAttempts = 10;

struct JoinOptions {
  std::string member;
  std::string host;  // empty: chosen here
  int32_t id = 0;    // 0: chosen here
  bool set_aside = false;
  LocalNode node;
};

Error Refusal(std::string sentence) {
  return {ErrorCode::kFailedPrecondition, std::move(sentence)};
}

/// The node with this id, unless it was only admitted and has never started.
const NodeView* FindRegistered(const ClusterView& cluster, int32_t id) {
  for (const NodeView& node : cluster.nodes) {
    if (node.id == id && !node.peer_address.empty()) return &node;
  }
  return nullptr;
}

std::string SeedNodesOf(const ClusterView& cluster) {
  std::string list;
  for (const NodeView& node : cluster.nodes) {
    if (node.peer_address.empty()) continue;
    list += (list.empty() ? "" : ",") + std::to_string(node.id) + "@" + node.peer_address;
  }
  return list;
}

/// False for a moment after a start and during an election: the node's view may be old, or empty.
bool IsCurrent(const ClusterView& cluster) {
  return cluster.controller != 0 && FindRegistered(cluster, cluster.answered_by) != nullptr;
}

/// The first view that is current, or the last one when the time is over.
Result<ClusterView> AwaitView(Client& client, int64_t timeout_ms) {
  const int64_t give_up_us = NowUs() + timeout_ms * 1000;
  while (true) {
    TRY_ASSIGN(ClusterView view, client.DescribeCluster(timeout_ms));
    if (IsCurrent(view) || NowUs() >= give_up_us) return view;
    if (!StopSignal().WaitFor(kPollUs)) return Error{ErrorCode::kShuttingDown, "interrupted"};
  }
}

/// One run of the command.
class Join {
 public:
  Join(const Context& context, const JoinOptions& options, ConfigFile config, Client& remote)
      : context_(context), options_(options), remote_(remote), config_(std::move(config)) {}

  Status Run(const HostPort& member) {
    TRY(FindCluster(member));
    TRY_ASSIGN(const DataState data, StateOfData(config_));
    TRY_ASSIGN(const std::unique_ptr<Client> local, ClientOf(context_, config_));
    std::optional<ClusterView> own;
    was_running_ = data == DataState::kInUse;
    if (was_running_) {
      if (auto view = AwaitView(*local, context_.timeout_ms); view.ok()) own = *view;
      if (StopSignal::caught() != 0) return Refusal("interrupted; nothing was changed");
    }
    if (own && own->cluster_id == cluster_.cluster_id) {
      return Answer(context_, json::NodeChange(own->answered_by, "member"),
                    "this machine is " + Name(own->answered_by) + " of that cluster already");
    }
    TRY_ASSIGN(const ConfigFile::Options listeners, ChooseListeners(member));
    int32_t id = options_.id != 0 ? options_.id : IsUnfinishedJoin() ? ConfiguredId() : NextId();
    TRY_ASSIGN(ConfigFile next, Plan(id, listeners));
    if (data != DataState::kEmpty) TRY(CheckMayLeave(*local, own));
    for (int attempt = 1;; ++attempt) {
      const Status joined = Apply(id, next);
      if (joined.ok()) return Report(id);
      const bool is_taken = joined.error().code == ErrorCode::kAlreadyExists;
      if (!is_taken || options_.id != 0 || attempt == kMaxAttempts) {
        return Error{joined.error().code, joined.error().message + WhereDataIs()};
      }
      TRY(FindCluster(member));
      id = std::max(id + 1, NextId());
      TRY_ASSIGN(next, Plan(id, listeners));
    }
  }

 private:
  int32_t ConfiguredId() const { return std::stoi(config_.Get("node.id")); }
  int32_t NextId() const { return cluster_.nodes.back().id + 1; }

  /// The node is configured to join this cluster and is no member: an earlier run was interrupted,
  /// or the node was removed since.
  bool IsUnfinishedJoin() const {
    return config_.Get("cluster.join") == "true" &&
           config_.Get("cluster.seed_nodes") == SeedNodesOf(cluster_) &&
           FindRegistered(cluster_, ConfiguredId()) == nullptr;
  }

  Status FindCluster(const HostPort& member) {
    if (!TakesConnections(AddressText(member), context_.timeout_ms)) {
      return Error{ErrorCode::kUnavailable,
                   "no node answers at " + AddressText(member) +
                       "; a new node listens on loopback only, until `jangada node listen " +
                       member.host + "` is run on its machine"};
    }
    const Result<ClusterView> view = AwaitView(remote_, context_.timeout_ms);
    if (!view.ok() && view.error().code == ErrorCode::kPermissionDenied) return view.error();
    if (!view.ok()) {
      return Error{ErrorCode::kUnavailable,
                   AddressText(member) +
                       " does not answer as a member of a cluster; give the "
                       "gRPC port of a node that serves, usually 7092"};
    }
    cluster_ = *view;
    if (IsCurrent(cluster_)) return {};
    return Error{ErrorCode::kUnavailable, "that cluster cannot admit a node now; `jangada -b " +
                                              AddressText(member) + " cluster status` says why"};
  }

  /// No changes where the operator has chosen the node's addresses in its configuration.
  Result<ConfigFile::Options> ChooseListeners(const HostPort& member) const {
    const NodeView& node = *FindRegistered(cluster_, cluster_.answered_by);
    TRY_ASSIGN(const HostPort peer, ParseHostPort(node.peer_address));
    if ((IsLoopbackListenHost(peer.host) && !IsOwnHost(member.host)) ||
        !TakesConnections(node.peer_address, context_.timeout_ms)) {
      return Refusal(Name(node.id) + " expects other nodes at " + node.peer_address +
                     ", which this machine does not reach; open that port, or run `jangada node "
                     "listen " +
                     member.host + "` on its machine");
    }
    if (!options_.host.empty()) return ListenersAt(config_, options_.host);
    if (!IsLoopbackListenHost(config_.Address("peer.advertised").host))
      return ConfigFile::Options();
    TRY_ASSIGN(const std::string host, OwnHostTowards(peer));
    return ListenersAt(config_, host);
  }

  /// The configuration of a new member with this id.
  Result<ConfigFile> Plan(int32_t id, ConfigFile::Options changes) const {
    if (FindRegistered(cluster_, id) != nullptr) {
      return Refusal("that cluster has a " + Name(id) +
                     "; if that is this machine, start it; else leave --id out, or, to replace it, "
                     "first run `jangada node remove " +
                     std::to_string(id) + "`");
    }
    changes["node.id"] = std::to_string(id);
    changes["cluster.join"] = "true";
    changes["cluster.founded"] = "";
    changes["cluster.seed_nodes"] = SeedNodesOf(cluster_);
    TRY_ASSIGN(ConfigFile next, options_.node.Reconfigure(config_, changes));
    for (const NodeView& node : cluster_.nodes) {
      if (node.peer_address != next.Get("peer.advertised") &&
          node.peer_address != config_.Get("peer.advertised")) {
        continue;
      }
      return Refusal(Name(node.id) + " of that cluster has this machine's address " +
                     node.peer_address +
                     "; start it, or, if its data is lost, first run `jangada node remove " +
                     std::to_string(node.id) + "`");
    }
    return next;
  }

  /// Whether the node may leave the cluster that it is in. `own`: that cluster, if it answers.
  Status CheckMayLeave(Client& local, const std::optional<ClusterView>& own) const {
    if (own && own->nodes.size() > 1) {
      return Refusal("this machine is " + Name(own->answered_by) +
                     " of another cluster, which counts on it; first run `jangada node remove " +
                     std::to_string(own->answered_by) + "` there");
    }
    const bool answers = own && IsCurrent(*own);
    if (options_.set_aside) return answers ? Status() : ConfirmLeavingByConfig();
    const std::string how =
        "give --set-aside to join without them: they stay in a directory inside " +
        config_.Get("data_dir");
    if (!answers) {
      return Refusal("this machine's node does not answer and may hold records; start it, or " +
                     how);
    }
    TRY_ASSIGN(const std::vector<TopicEntry> topics, local.ListTopics(context_.timeout_ms));
    if (topics.empty()) return CheckTrashIsEmpty(local, how);
    return Refusal("this machine's node has " + Counted(std::ssize(topics), "topic") + " (" +
                   topics.back().name + (topics.size() > 1 ? ", ..." : "") +
                   "), whose records cannot be merged into another cluster; " + how);
  }

  Status CheckTrashIsEmpty(Client& local, const std::string& how) const {
    const Result<TrashView> trash = TrashCalls{local, context_.timeout_ms}.List();
    if (!trash.ok()) return trash.error();
    if (trash->topics.empty()) return {};
    return Refusal("this machine's node has " +
                   Counted(std::ssize(trash->topics), "deleted topic") + " (" +
                   trash->topics.back().name + (trash->topics.size() > 1 ? ", ..." : "") +
                   "), whose records can still be undeleted; run `jangada topic purge`, or " + how);
  }

  /// For a node that cannot be asked. Its configuration does not say whether it was removed.
  Status ConfirmLeavingByConfig() const {
    const std::string& seeds = config_.Get("cluster.seed_nodes");
    const bool has_peers =
        config_.Get("cluster.join") == "true" || seeds.find(',') != std::string::npos;
    if (!has_peers || IsUnfinishedJoin() || context_.assume_yes) return {};
    const std::string warning = "this machine is configured as " + Name(ConfiguredId()) +
                                " of a cluster (" + seeds + ") that may count on it; ";
    if (StdinIsTerminal()) return Confirm(context_, warning + "leave that cluster?");
    return Refusal(warning + "run `jangada node remove " + std::to_string(ConfiguredId()) +
                   "` there if it is still a member, then give --yes");
  }

  /// Moves the data aside and saves the configuration, or does neither.
  Status SwitchTo(const ConfigFile& next) {
    TRY_ASSIGN(const std::string before, ReadWholeFile(config_.path()));
    TRY_ASSIGN(const std::string aside, SetDataAside(config_));
    Status saved = next.Save();
    if (!saved.ok()) {  // if only its last sync failed, the file is the new one
      const Result<std::string> now = ReadWholeFile(config_.path());
      if (now.ok() && *now == before && PutDataBack(aside).ok()) return saved;
    }
    if (!aside_) aside_ = aside;  // later attempts move only what a refused node has left
    return saved;
  }

  /// kAlreadyExists: another machine got the id.
  Status Apply(int32_t id, const ConfigFile& next) {
    TRY(options_.node.Stop());
    if (Status switched = SwitchTo(next); !switched.ok()) {
      if (was_running_ && !aside_)
        (void)options_.node.Start();  // the first error is the one to tell
      return switched;
    }
    const Status profile = SaveMachineProfile(next, cluster_.nodes);  // the node does not need it
    TRY(remote_.AddNode(id, context_.timeout_ms));
    TRY(options_.node.Start());
    if (!options_.node.no_restart) TRY(AwaitMembership(id, next));
    if (profile.ok()) return {};
    return Refusal(Name(id) + " is admitted, but `jangada` on this machine needs -b to find it: " +
                   profile.error().message);
  }

  Status AwaitMembership(int32_t id, const ConfigFile& config) {
    const std::string& address = config.Get("peer.advertised");
    TRY_ASSIGN(const std::unique_ptr<Client> local, ClientOf(context_, config));
    const int64_t give_up_us = NowUs() + StartTimeoutMs(context_) * 1000;
    const StopSignal stop;
    do {
      if (auto view = remote_.DescribeCluster(context_.timeout_ms); view.ok()) cluster_ = *view;
      const NodeView* const node = FindRegistered(cluster_, id);
      if (node == nullptr) continue;
      if (node->peer_address != address) {
        return Error{ErrorCode::kAlreadyExists,
                     "another machine has joined as " + Name(id) + "; choose another --id"};
      }
      if (!node->live) continue;
      // The node learns of itself from the controller, so connections work in both directions.
      const Result<ClusterView> own = local->DescribeCluster(context_.timeout_ms);
      if (own.ok() && own->answered_by == id && FindRegistered(*own, id) != nullptr) return {};
    } while (NowUs() < give_up_us && stop.WaitFor(kPollUs));
    return Error{ErrorCode::kUnavailable,
                 Name(id) + " has not joined yet and keeps trying; the others must reach it at " +
                     address + ", and " + options_.node.WhereToLook()};
  }

  std::string WhereDataIs() const {
    return aside_.value_or("").empty() ? "" : "; its earlier data is kept in " + *aside_;
  }

  Status Report(int32_t id) const {
    if (options_.node.no_restart) {
      return Answer(context_, json::NodeChange(id, "admitted"),
                    Name(id) + " is admitted and joins when you start it" + WhereDataIs());
    }
    return Answer(context_, json::NodeChange(id, "joined"),
                  "this machine is " + Name(id) + " of a cluster of " +
                      Counted(std::ssize(cluster_.nodes), "node") + WhereDataIs());
  }

  const Context& context_;
  const JoinOptions& options_;
  Client& remote_;
  const ConfigFile config_;           // as the command found it
  ClusterView cluster_;               // the one to join
  std::optional<std::string> aside_;  // where the data went; empty: there was none
  bool was_running_ = false;
};

Status JoinCommand(const Context& context, const JoinOptions& options) {
  const bool has_port =
      options.member.find(':') != std::string::npos && !options.member.ends_with(']');
  const std::string port = has_port ? "" : ":" + std::to_string(kUsualGrpcPort);
  TRY_ASSIGN(const HostPort member, ParseHostPort(options.member + port));
  TRY_ASSIGN(ConfigFile config, ConfigFile::Read(options.node.config));
  TRY_ASSIGN(const auto remote, Client::Make({.bootstrap = {AddressText(member)},
                                              .try_timeout_ms = TryTimeoutMs(context.timeout_ms),
                                              .security = SecurityOf(context, config)}));
  return Join(context, options, std::move(config), *remote).Run(member);
}

}  // namespace

Command NodeJoinRow() {
  const auto values = std::make_shared<JoinOptions>();
  std::vector<Option> options = {
      {.names = "--address",
       .value = "HOST",
       .target = &values->host,
       .help = "Where other machines reach this one",
       .default_text = "as configured; in place of loopback, the address that leads to MEMBER"},
      {.names = "--id",
       .value = "NODE",
       .target = &values->id,
       .help = "This node's id in the cluster",
       .at_least = 1,
       .default_text = "the highest id plus one"},
      {.names = "--set-aside",
       .target = &values->set_aside,
       .help = "Join although this node has topics, or cannot be asked for them"}};
  for (Option& option : values->node.Options()) options.push_back(std::move(option));
  return {.name = "join",
          .about = "Make this machine's node a member of another node's cluster",
          .more =
              "Configures the node, admits it, restarts it, and waits until it is a member or "
              "--timeout is over (60s, unless given). No data is deleted: what the node held moves "
              "to the directory before-join-N inside its data directory. On a member the command "
              "changes "
              "nothing. Needs root.",
          .arguments = {{.names = "MEMBER",
                         .target = &values->member,
                         .help = "Any node of the cluster: HOST, or HOST:PORT of its gRPC API",
                         .required = true}},
          .options = std::move(options),
          .examples = {{"On a new machine", "jangada node join 10.0.0.1"}},
          .json = R"({"node": "integer", "state": "string"})",
          .local = true,
          .run = [values](const Context& context) { return JoinCommand(context, *values); }};
}

}  // namespace jangada::client
