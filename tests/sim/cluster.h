// Cluster: everything of one run that is not its clients: the world, the wires, the nodes, the
// checker that watches them, the client network for clients. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/client_network.h"
#include "tests/sim/network.h"
#include "tests/sim/node.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/reached.h"
#include "tests/sim/rule_checker.h"
#include "tests/sim/swarm.h"
#include "tests/sim/world.h"

namespace jangada::sim {

class SimBucket;

class Cluster final : public SimNode::Observer {
 public:
  /// `bucket`: null for none. It knows a node by its id plus `first_client`, and outlives the
  /// cluster, as `swarm` then does.
  Cluster(World& world, const Swarm& swarm, Judge& judge, Reached& reached,
          SimBucket* bucket = nullptr, int first_client = 0);
  ~Cluster() override;

  World& world() { return world_; }
  SimNetwork& network() { return network_; }
  RaftChecker& checker() { return checker_; }
  ClientNetwork& client_network() { return client_network_; }
  Reached& reached() { return reached_; }
  /// REQUIRES: it has one.
  SimBucket& bucket() { return *bucket_; }

  /// Also one that does not belong to the cluster yet, or no longer does.
  SimNode& node(NodeId id) { return *nodes_.at(static_cast<size_t>(id.value()) - 1); }
  /// Whose machines belong to the cluster, in their order.
  std::vector<NodeId> ids() const { return {members_.begin(), members_.end()}; }
  std::vector<NodeId> Up() const;

  // ---- who belongs to it, and where they live ----
  void Enlist(NodeId node) { members_.insert(node); }
  bool IsMember(NodeId node) const { return members_.contains(node); }
  /// Its machine is switched off for good.
  void Dismiss(NodeId node);
  /// Every member's present address, as an operator lists them in a configuration.
  std::vector<server::SeedNode> Directory();
  /// A configuration that names the members where they are now, for a node that has no memory of
  /// them. REQUIRES: it is down.
  void Direct(NodeId node);
  /// The machines of `movers` get other addresses, in part each other's old ones, and
  /// configurations that say where the others are now. REQUIRES: they are down.
  void Renumber(const std::vector<NodeId>& movers, Random& random);

  /// The node that is ready to lead the group, of the highest term; nullopt: none.
  std::optional<NodeId> LeaderOf(GroupId group);
  /// The metadata of the node that knows most; never nullptr.
  server::ClusterMetadataPtr Metadata();
  /// Who votes in the group, if it is led and no change of that is under way; sorted.
  std::optional<std::vector<NodeId>> VotersOf(GroupId group);
  /// Why the replicas of the nodes that are up are not all alike and at rest; empty: they are.
  std::string WhyNotConverged();
  /// One line a node.
  std::string Describe(GroupId group);

  // ---- SimNode::Observer: all go to the checkers; the client network hears of processes that end
  // ----
  void OnSend(NodeId from, GroupId group, const raft::Message& message) override {
    if (!checks_logs_) return;
    checker_.OnSend(from, group, message);
    rules_.OnSend(node(from), group, message);
  }
  void AfterTurn(SimNode& node) override {
    if (!checks_logs_) return;
    checker_.AfterTurn(node);
    rules_.AfterTurn(node, checker_.Groups());
  }
  void OnStarted(SimNode& node) override;
  void OnEnding(SimNode& node) override;

 private:
  World& world_;
  Reached& reached_;
  SimBucket* const bucket_;
  const bool checks_logs_;
  SimNetwork network_;
  RaftChecker checker_;
  RuleChecker rules_;
  ClientNetwork client_network_;
  std::set<NodeId> members_;
  uint64_t last_address_ = 0;
  std::vector<std::unique_ptr<SimNode>> nodes_;  // first to go: their ends are told to the others
};

}  // namespace jangada::sim
