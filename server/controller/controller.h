// Controller: the cluster's front, on every node. A request of any node travels to the leader of
// group 0, becomes a record in its log, and is answered when this node's own metadata shows it.
// Where group 0 is led it also does the leader's maintenance: bootstraps the cluster, adds nodes to
// group 0, fills up partitions, finishes removals.
//
// Threads: requests from any thread; everything else on its executor, group 0's shard. `done` runs
// there. Errors of every request: its own; kUnavailable: no leader was found, surely not done;
// kTimeout: its fate is unknown.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/executor.h"
#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/partition_view.h"
#include "server/controller/cluster_changes.h"
#include "server/controller/controller_machine.h"
#include "server/controller/liveness.h"
#include "server/controller/reconciler.h"
#include "server/controller/requests.h"
#include "server/controller/trash.h"
#include "server/replication/transport.h"

namespace jangada::server {

/// Group 0's replica, as the controller uses it: Replica behind a thin adapter. On the controller's
/// executor.
class ControllerGroup {
 public:
  virtual ~ControllerGroup() = default;
  /// A kCommand entry; `done` after it is applied here, with Replica::Propose's errors.
  virtual void Propose(Bytes command, Callback<Status> done) = 0;
  virtual bool IsReadyLeader() const = 0;
  /// OK once it is sure that this replica led after this call, with all that was decided before it
  /// applied here; else it was replaced, perhaps without knowing it.
  virtual void ConfirmLeads(Callback<Status> done) = 0;
  virtual raft::RaftStatus status() const = 0;
  virtual void ProposeMembership(const raft::MembershipTarget& target, Callback<Status> done) = 0;
  virtual Status TransferLeadership(NodeId to) = 0;
};

/// What the controller needs of its node. On the controller's executor.
class ControllerHost {
 public:
  virtual ~ControllerHost() = default;
  /// Each new metadata version. The node publishes it, tells transport and reconciler, and stores
  /// the cluster id.
  virtual void OnMetadata(ClusterMetadataPtr metadata) = 0;
  /// Once: Controller::is_current() holds from now on.
  virtual void OnCurrent() = 0;
  /// Some live node told that it is ready to lead the group.
  virtual bool HasReadyLeader(GroupId group) const = 0;
  /// An error ends the requests that wait for the controller: this node is cut off from it.
  virtual Status CheckMayAwaitController() const { return {}; }
  /// Checks config keys and values of a topic (server/cluster/topic_config.h).
  virtual Status ValidateTopicConfigs(const std::map<std::string, std::string>& configs,
                                      int32_t replication_factor) const = 0;
  /// By the options that the newest metadata gives this node, and what the nodes told last.
  virtual TrashPolicy CurrentTrashPolicy() const = 0;
  /// The retention.ms of a topic that a client creates without one. nullopt: it gets none.
  virtual std::optional<int64_t> DefaultRetentionMs() const { return std::nullopt; }
  /// Of this node. Placement assumes that the others have as many.
  virtual size_t ShardCount() const = 0;
  /// An upgrade is finalized after so long without trouble; negative: only by an operator.
  virtual int64_t FinalizeUpgradeAfterUs() const = 0;
  /// The node must stop, with this sentence: the cluster refuses it, or group 0's log can't be
  /// applied.
  virtual void OnRefused(const Error& error) = 0;
};

class Controller final : public MachineListener, public ReconcilerFront {
 public:
  struct Options {
    NodeInfo self;  // as it registers
    std::vector<SeedDisk>
        seed_disks;   // from the data folder: what the first leader makes the cluster of
    Uuid cluster_id;  // likewise; zero before the cluster is bootstrapped
    uint32_t feature_level = kFloorFeatureLevel;  // likewise: every member knows this level
    std::vector<NodeId> first_peers;  // whom to ask while there is no metadata: cluster.seed_nodes
    uint64_t seed = 0;
    int64_t maintenance_us = 500'000;
    int64_t default_timeout_us = 10'000'000;
  };
  struct Context {  // all outlive the controller
    Executor& executor;
    Transport& transport;
    Liveness& liveness;
    ControllerHost& host;
  };

  Controller(Options options, const Context& context);
  ~Controller() override;
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  /// Group 0's replica runs: registers this node in the background and serves from here on. `group`
  /// and `machine` must outlive the controller; their pending calls end (Replica::Stop) before it
  /// goes.
  void Start(ControllerGroup& group, ControllerMachine& machine);
  /// Ends every pending request with kShuttingDown.
  void Stop();

  // ---- requests; any thread ----
  /// Any request that is complete once this node's metadata shows its record. kFailedPrecondition
  /// also where the controller's leader runs a program that does not know it.
  void Submit(request::Request request, Callback<Status> done);
  void CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done);
  void DeleteTopic(std::string name, Callback<Status> done);
  void CreatePartitions(NewPartitions request, Callback<Status> done);
  void AlterTopicConfigs(std::string topic,
                         std::map<std::string, std::optional<std::string>> changes,
                         Callback<Status> done);
  void InitProducer(Callback<Result<ProducerIdentity>> done);
  void MovePartition(TopicPartition where, std::vector<NodeId> replicas, Callback<Status> done);
  void AddNode(NodeId node, Callback<Status> done);
  /// Answers when the node is out of every group, or with kTimeout while the removal goes on.
  void RemoveNode(NodeId node, Callback<Status> done);
  void FinalizeUpgrade(Callback<Result<uint32_t>> done);
  /// A read barrier: OK once this node's metadata holds all that was decided before the call. It
  /// changes nothing, so after any error it may be called again.
  void AwaitCurrentMetadata(int64_t timeout_us, Callback<Status> done);
  /// How group 0 stands. kUnavailable unless this node is its ready leader.
  void DescribeGroup(Callback<Result<raft::RaftStatus>> done);

  // ---- from the node; on the executor ----
  /// Peer calls whose method begins with kCallPrefix.
  void OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply);
  static constexpr const char* kCallPrefix = "controller.";

  /// This node registered with the cluster since it started.
  bool registered() const;
  /// The metadata holds all that was decided before this node started. Before that, what it lacks
  /// may be there all the same. Any thread.
  bool is_current() const;
  /// Who leads group 0, as far as its replica here knows.
  std::optional<NodeId> leader() const;

  // ---- MachineListener, ReconcilerFront ----
  void OnMetadata(ClusterMetadataPtr metadata) override;
  void OnLeading(bool ready) override;
  void OnCannotCheckpoint(const Error& error) override;
  Uuid disk_id() const override;
  uint64_t replay_until() const override;
  void ReportSettled(GroupId group, uint64_t revision, Callback<Status> done) override;
  void UnmarkMoves(ClusterConfigChanges marks, Callback<Status> done) override;

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace jangada::server
