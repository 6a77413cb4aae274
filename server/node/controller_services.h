// ControllerServices: owns, starts and stops what runs on group 0's shard: the replica and its
// state machine, the controller, the reconciler and the liveness of nodes. Callers use these parts
// directly, and the parts report directly to the node. On group 0's shard.
#pragma once

#include <memory>
#include <vector>

#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/config/config.h"
#include "server/controller/bootstrap.h"
#include "server/controller/controller.h"
#include "server/controller/controller_machine.h"
#include "server/controller/liveness.h"
#include "server/controller/reconciler.h"
#include "server/node/adapters/controller_replica.h"

namespace jangada::server {

class NodeAdmission;

inline AdmissionPolicy AdmissionPolicyOf(const Config& config) {
  return {.admits_new_nodes = config.cluster.admit_new_nodes,
          .replaces_lost_disks = config.cluster.replace_lost_disks,
          .founds_cluster = !config.cluster.founded};
}

class ControllerServices {
 public:
  struct Context {  // all outlive the services
    const Config& config;
    Transport& transport;
    ReplicaManager& replicas;
    MetadataCache& metadata;
    ControllerHost& host;
    ReplicaObserver& observer;
    int64_t preferred_live_us;  // see Reconciler::Options
  };

  ControllerServices(const Context& context, const NodeInfo& self, const NodeIdentity& identity,
                     const std::vector<SeedNode>& seed_nodes, uint64_t seed);
  ~ControllerServices();

  /// Group 0 starts from `state`; seed nodes bootstrap it with each other.
  Status Start(const storage::GroupState& state);
  void Stop(Callback<> done);

  /// The front; its requests from any thread.
  Controller& controller() { return controller_; }
  Liveness& liveness() { return liveness_; }
  Replica& replica() { return *replica_; }
  Reconciler& reconciler() { return *reconciler_; }

  /// The metadata that all of this node's log of group 0 makes, also the part of which it does not
  /// know whether it is committed. `done` on this shard.
  void ForeseeMetadata(Callback<Result<ClusterMetadataPtr>> done);
  /// See Recovery::PlaceReplicas.
  void PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                     Callback<Status> done);

  void OnPeerUnreachable(NodeId peer, bool refused);
  void OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Tells the metadata cache whether it is current. Now and then: a leader may be lost without
  /// a change of role.
  void NoteCurrency();

 private:
  void ApplyRest(ClusterMetadata metadata, Callback<Result<ClusterMetadataPtr>> done);

  const Context context_;
  const NodeInfo self_;
  const NodeIdentity identity_;
  Executor& executor_;

  Liveness liveness_;
  Controller controller_;
  std::unique_ptr<Reconciler> reconciler_;
  ControllerMachine* machine_;  // owned by replica_
  raft::Term start_term_ = 0;   // of the entry that the metadata began with
  uint64_t last_placement_ = 0;
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<ControllerReplica> group_;
  std::shared_ptr<NodeAdmission> admission_;
};

}  // namespace jangada::server
