#include "tests/sim/cluster.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "tests/sim/bucket/sim_bucket.h"
#include "tests/sim/durations.h"

namespace jangada::sim {

Cluster::Cluster(World& world, const Swarm& swarm, Judge& judge, Reached& reached,
                 SimBucket* bucket, int first_client)
    : world_(world),
      reached_(reached),
      bucket_(bucket),
      checks_logs_(swarm.checks_logs),
      network_(world, reached),
      checker_(judge, reached, swarm.base.max_producers),
      rules_(judge, {.heartbeat_us = swarm.config.raft.heartbeat_ms * kMs,
                     .election_us = swarm.config.raft.election_timeout_ms * kMs,
                     .disk_stall_us = swarm.config.raft.disk_stall_ms * kMs}),
      client_network_(world, swarm.call_jitter_us,
                      [this](NodeId id) -> SimNode& { return node(id); }) {
  network_.SetWeather(swarm.weather);
  for (int i = 1; i <= swarm.machines(); ++i) {
    SimNode::Options options{.id = NodeId(i),
                             .config = swarm.config,
                             .base = swarm.base,
                             .cleaner = swarm.cleaner,
                             .shards = swarm.shards};
    // One node lags in its passes, so that the replicas differ for long.
    if (i == 2 && swarm.seed % 2 == 0) options.cleaner.max_bytes_per_second = 24 << 10;
    options.config.node.id = i;
    options.config.node.rack = swarm.RackOf(NodeId(i));
    // In some worlds the nodes differ in their numbers of shards.
    if (swarm.shards == 3 && swarm.seed % 4 < 2) options.shards = 2 + (i % 3);
    options.config.shards = options.shards;
    options.config.cluster.join = i > swarm.seed_nodes;
    options.config.peer = {{"node-" + std::to_string(i), 6092}, {}};
    options.config.grpc = {{"node-" + std::to_string(i), 7092}, {}};
    if (bucket != nullptr) {
      options.config.object_storage.url = "s3://simulated";
      options.open_bucket = [bucket, client = first_client + i] { return bucket->Open(client); };
      options.bucket_tuning = &swarm.bucket.tuning;
    }
    nodes_.push_back(
        std::make_unique<SimNode>(world, network_, reached, std::move(options), *this));
    nodes_.back()->SetDiskPace(swarm.disk);
    nodes_.back()->clock().SetDrift(swarm.drift_ppm[static_cast<size_t>(i) - 1]);
    if (swarm.HasTrueClocks()) nodes_.back()->clock().Synchronize();
    if (checks_logs_) checker_.Watch(*nodes_.back());
    if (i <= swarm.seed_nodes) Enlist(NodeId(i));
  }
}

Cluster::~Cluster() = default;

// ---- who belongs to it, and where they live ----

void Cluster::Dismiss(NodeId id) {
  members_.erase(id);
  if (node(id).IsUp()) node(id).Crash(true);
  checker_.Forget(id);
}

std::vector<server::SeedNode> Cluster::Directory() {
  std::vector<server::SeedNode> directory;
  for (const NodeId id : members_) directory.push_back({id, node(id).address()});
  return directory;
}

void Cluster::Direct(NodeId id) { node(id).Configure(node(id).address(), Directory()); }

void Cluster::Renumber(const std::vector<NodeId>& movers, Random& random) {
  std::vector<server::Endpoint> addresses;
  for (const NodeId id : movers) addresses.push_back(node(id).address());
  if (movers.size() > 1 && random.Chance(1, 2)) {
    std::rotate(addresses.begin(), addresses.begin() + 1, addresses.end());
  } else {
    for (server::Endpoint& address : addresses) {
      address.host = "moved-" + std::to_string(++last_address_);
    }
  }
  for (size_t i = 0; i < movers.size(); ++i) node(movers[i]).Configure(addresses[i], {});
  // All of them: two that know only a third meet in vain where that one has no vote to give.
  const std::vector<server::SeedNode> named = Directory();
  for (const NodeId id : movers) {
    node(id).Configure(node(id).address(), named);
    log::Warn("==== node {} lives at {} now", id.value(), node(id).address().ToString());
  }
}

void Cluster::OnStarted(SimNode& node) {
  if (checks_logs_) checker_.OnStarted(node);
  const std::vector<server::SeedNode>& named = node.config().cluster.seed_nodes;
  const bool alone =
      std::none_of(named.begin(), named.end(), [&](const server::SeedNode& seed_node) {
        return seed_node.node != node.id() && members_.contains(seed_node.node) &&
               this->node(seed_node.node).address() == seed_node.peer;
      });
  if (alone && members_.size() > 1 && node.life() > 1) {
    reached_.Count(Rare::kStartedWithoutSeedNodes);
  }
}

std::vector<NodeId> Cluster::Up() const {
  std::vector<NodeId> up;
  for (const auto& node : nodes_) {
    if (node->IsUp()) up.push_back(node->id());
  }
  return up;
}

void Cluster::OnEnding(SimNode& node) {
  if (checks_logs_) {
    checker_.OnEnding(node);
    rules_.OnEnding(node);
  }
  client_network_.OnProcessGone(node.id(), node.life());
}

std::optional<NodeId> Cluster::LeaderOf(GroupId group) {
  std::optional<NodeId> leader;
  raft::Term term = 0;
  for (const NodeId id : Up()) {
    server::Replica* const replica = node(id).FindReplica(group);
    if (replica == nullptr || !replica->IsReadyLeader()) continue;
    const raft::Term its = replica->status().term;
    if (leader && its <= term) continue;
    leader = id;
    term = its;
  }
  return leader;
}

server::ClusterMetadataPtr Cluster::Metadata() {
  server::ClusterMetadataPtr best = std::make_shared<const server::ClusterMetadata>();
  for (const NodeId id : Up()) {
    const server::ClusterMetadataPtr metadata = node(id).broker().metadata();
    if (metadata->version > best->version) best = metadata;
  }
  return best;
}

std::optional<std::vector<NodeId>> Cluster::VotersOf(GroupId group) {
  const std::optional<NodeId> leader = LeaderOf(group);
  if (!leader) return std::nullopt;
  const raft::RaftStatus status = node(*leader).FindReplica(group)->status();
  if (!status.membership_committed || status.membership.membership.IsJoint()) return std::nullopt;
  std::vector<NodeId> voters = status.membership.membership.voters;
  std::sort(voters.begin(), voters.end());
  return voters;
}

std::string Cluster::Describe(GroupId group) {
  std::string out;
  for (const auto& node : nodes_) {
    out += "\n    node " + std::to_string(node->id().value()) + ": ";
    server::Replica* const replica = node->IsUp() ? node->FindReplica(group) : nullptr;
    if (replica == nullptr) {
      out += node->IsUp() ? "no replica" : "down";
      continue;
    }
    const raft::RaftStatus status = replica->status();
    out += std::string(raft::RoleName(status.role)) + " term " + std::to_string(status.term) +
           " log " + std::to_string(status.first_index) + " to " +
           std::to_string(status.last.index) + "@" + std::to_string(status.last.term) + " commit " +
           std::to_string(status.commit) + " applied " + std::to_string(status.applied) +
           (status.repairing ? " refilling " : " ") + status.membership.membership.ToString() +
           " at " + std::to_string(status.membership.index);
  }
  return out;
}

std::string Cluster::WhyNotConverged() {
  for (const GroupId group : checker_.Groups()) {
    const server::ClusterMetadataPtr metadata = Metadata();
    const std::string name = "group " + std::to_string(group.value());
    if (group != kControllerGroup && metadata->FindGroup(group) == nullptr) {  // deleted
      for (const NodeId id : Up()) {
        if (node(id).FindReplica(group) != nullptr || !checker_.Held(id, group).empty()) {
          return name + " was deleted and node " + std::to_string(id.value()) + " has it still";
        }
      }
      continue;
    }
    const std::optional<NodeId> leader = LeaderOf(group);
    if (!leader) return name + " has no leader" + Describe(group);
    const raft::RaftStatus led = node(*leader).FindReplica(group)->status();
    if (led.membership.membership.IsJoint()) return name + " is in a joint membership";
    if (led.commit != led.last.index) return name + " has entries that are not committed";
    for (const NodeId member : led.membership.membership.Members()) {
      if (!node(member).IsUp()) continue;
      server::Replica* const replica = node(member).FindReplica(group);
      const std::string who = name + " on node " + std::to_string(member.value());
      if (replica == nullptr) return who + " does not run";
      const raft::RaftStatus status = replica->status();
      if (status.repairing) return who + " is being refilled";
      if (status.membership.membership != led.membership.membership) {
        return who + " goes by another membership: " + status.membership.membership.ToString() +
               Describe(group);
      }
      if (status.last != led.last || status.durable != led.last.index ||
          replica->applied() != led.last.index) {
        return who + " has not caught up: last " + std::to_string(status.last.index) + " of " +
               std::to_string(led.last.index) + ", synced " + std::to_string(status.durable) +
               ", applied " + std::to_string(replica->applied());
      }
    }
  }
  return "";
}

}  // namespace jangada::sim
