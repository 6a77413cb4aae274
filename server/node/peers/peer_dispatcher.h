// PeerDispatcher: what comes in from the other nodes, carried to the shard that it concerns. Any
// thread.
#pragma once

#include <functional>

#include "server/broker/local_broker.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/cluster/peer_levels.h"
#include "server/node/controller_services.h"
#include "server/node/identity/saved_identity.h"
#include "server/node/peers/status_publisher.h"
#include "server/node/upkeep/copy_checker.h"
#include "server/replication/transport.h"

namespace jangada::server {

class LocalBackup;

class PeerDispatcher final : public PeerSink {
 public:
  PeerDispatcher(const Config& config, const SavedIdentity& identity, const MetadataCache& metadata,
                 PartitionLeaders& leaders, PeerLevels& peer_levels);

  struct Hooks {
    /// Any thread, for each member that connects or is connected to; an error refuses it.
    std::function<Status(const PeerIdentity&)> check;
    /// On group 0's shard, for each connection of a peer.
    std::function<void(const PeerIdentity&)> on_admitted;
    /// On group 0's shard, once the node has found its cluster.
    std::function<void(const NodeStatus&)> on_status;
    /// On group 0's shard: a node of another cluster takes this one for a member.
    std::function<void(const PeerIdentity&)> on_claim = {};
  };

  /// REQUIRES: before the transport starts. All outlive the transport.
  void Attach(ReplicaManager& replicas, StatusPublisher& publisher, LocalBroker& broker,
              CopyChecker& copy_checker, Hooks hooks);
  void SetBackup(LocalBackup* backup) { backup_ = backup; }
  /// Group 0 runs here (or, nullptr, no longer). On group 0's shard.
  void SetControllerServices(ControllerServices* controller_services);

  Status CheckPeer(const PeerIdentity& peer) override;
  void OnPeerMessage(GroupId group, raft::Message message) override;
  /// One post for each shard concerned: the heartbeats of an idle node are a thousand messages in
  /// one frame.
  void OnPeerMessages(std::vector<GroupMessage> messages) override;
  void OnPeerStatus(const NodeStatus& status) override;
  void OnPeerHeartbeatBatch(NodeId from, HeartbeatBatch heartbeats) override;
  void OnPeerCall(NodeId from, PeerCall call, Callback<Result<Bytes>> reply) override;
  void OnPeerUnreachable(NodeId peer, bool refused) override;
  void OnPeerConnected(NodeId peer) override;
  void OnPeerAdmitted(const PeerIdentity& peer) override;
  void OnForeignCaller(const PeerIdentity& caller, const std::string& registered_address) override;

  /// Runs `task` on the group's shard with its replica, or with nullptr if that does not run here.
  void WithReplica(GroupId group, Callback<Replica*> task);

 private:
  void AnswerCleaningCall(const PeerCall& call, Callback<Result<Bytes>> reply);
  void AnswerRepairCall(const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Runs `task` with the controller's services on their shard; drops it while there are none.
  template <class Task>
  void WithControllerServices(Task task);
  Result<Bytes> AnswerBootstrapProbe(const PeerCall& call) const;
  /// nullptr unless group 0 follows a leader and its log said something.
  ClusterMetadataPtr KnownMetadata() const;

  const Config& config_;
  const SavedIdentity& identity_;
  const MetadataCache& metadata_;
  PartitionLeaders& leaders_;
  PeerLevels& peer_levels_;
  ReplicaManager* replicas_ = nullptr;
  StatusPublisher* publisher_ = nullptr;
  LocalBackup* backup_ = nullptr;
  LocalBroker* broker_ = nullptr;
  CopyChecker* copy_checker_ = nullptr;
  Hooks hooks_;
  ControllerServices* controller_services_ = nullptr;  // owned by group 0's shard
};

}  // namespace jangada::server
