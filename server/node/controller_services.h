// ControllerServices: group 0 on this node, with all that works on its shard: the replica and its
// machine, the controller's front, the reconciler, who is alive. Publishes each version of the
// metadata to the node. Everything on group 0's shard, but for the constructor and what says
// otherwise.
#pragma once

#include <memory>
#include <vector>

#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/config/config.h"
#include "server/controller/bootstrap.h"
#include "server/controller/controller.h"
#include "server/controller/controller_machine.h"
#include "server/controller/liveness.h"
#include "server/controller/reconciler.h"

namespace jangada::server {

/// What the services of group 0 tell the node. On group 0's shard.
class ControllerServicesObserver {
 public:
  virtual ~ControllerServicesObserver() = default;
  /// Published already; nodes may have come, moved or gone.
  virtual void OnNewMetadata(const ClusterMetadata& metadata) = 0;
  /// Once: the node has registered, and knows all that the cluster had decided by then.
  virtual void OnCurrent() = 0;
  virtual void OnControllerLeadership(const raft::RoleChange& change, bool ready) = 0;
  virtual void OnControllerRepair(RepairEvent event) = 0;
  /// The cluster refuses this node, or its disk failed: it must stop with this sentence.
  virtual void OnMustStop(const Error& error) = 0;
};

class ControllerServices final : public ControllerGroup,
                                 public ControllerHost,
                                 public ReplicaObserver {
 public:
  struct Context {  // all outlive the services
    const Config& config;
    Transport& transport;
    ReplicaManager& replicas;
    PartitionLeaders& leaders;
    MetadataCache& metadata;
    ControllerServicesObserver& observer;
  };

  ControllerServices(const Context& context, const NodeInfo& self, const NodeIdentity& identity,
                     const std::vector<SeedNode>& seed_nodes, uint64_t seed);
  ~ControllerServices() override;

  /// Group 0 starts from `state`; seed nodes bootstrap it with each other.
  void Start(const storage::GroupState& state);
  void Stop(Callback<> done);

  /// The front; its requests from any thread.
  Controller& controller() { return controller_; }
  Liveness& liveness() { return liveness_; }
  Replica& replica() { return *replica_; }
  NodeId self() const { return identity_.node; }
  raft::RaftStatus status() const override;
  ReplicaVitals vitals() const { return replica_->vitals(); }
  ReplicaCounters counters() const { return replica_->counters(); }
  bool IsReadyLeader() const override;

  /// The metadata that all of this node's log of group 0 makes, also the part of which it does not
  /// know whether it is committed. `done` on this shard.
  void ForeseeMetadata(Callback<Result<ClusterMetadataPtr>> done);
  /// See Recovery::PlaceReplicas.
  void PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                     Callback<Status> done);

  void Step(raft::Message message);
  void OnPeerUnreachable(NodeId peer, bool refused);
  void OnPeerStatus(const NodeStatus& status);
  void OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Tells the metadata cache whether it is current. Now and then: a leader may be lost without
  /// a change of role.
  void NoteCurrency();
  /// A partition's leadership changed here.
  void OnLeadership(GroupId group, bool ready);

  // ControllerGroup
  void Propose(Bytes command, Callback<Status> done) override;
  void ConfirmLeads(Callback<Status> done) override;
  void ProposeMembership(const raft::MembershipTarget& target, Callback<Status> done) override;
  Status TransferLeadership(NodeId to) override;

  // ControllerHost
  void OnMetadata(ClusterMetadataPtr metadata) override;
  void OnCurrent() override { context_.observer.OnCurrent(); }
  bool HasReadyLeader(GroupId group) const override;
  Status ValidateTopicConfigs(const std::map<std::string, std::string>& configs,
                              int32_t replication_factor) const override;
  void OnRefused(const Error& error) override;

  // ReplicaObserver, for group 0
  void OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) override;
  void OnRepair(GroupId group, RepairEvent event) override;
  void OnFatal(GroupId group, const Error& error) override;

 private:
  void ApplyRest(ClusterMetadata metadata, Callback<Result<ClusterMetadataPtr>> done);

  const Context context_;
  const NodeIdentity identity_;
  Executor& executor_;

  Liveness liveness_;
  Controller controller_;
  std::unique_ptr<Reconciler> reconciler_;
  ControllerMachine* machine_;  // owned by replica_
  raft::Term start_term_ = 0;   // of the entry that the metadata began with
  uint64_t last_placement_ = 0;
  std::unique_ptr<Replica> replica_;
};

}  // namespace jangada::server
