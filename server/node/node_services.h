// NodeServices: the services of one node, composed: what comes in from peers, its partitions, its
// broker, what it tells the others, bootstrap, group 0. It makes no thread and opens no file and no
// port; executors, store and network are its surroundings: Node makes them of the real things, the
// simulator of virtual ones.
//
// Threads: the first shard's executor is the controller's. The constructor, Assemble and the
// destructor run while none of the executors does, or none does any more.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "server/broker/local_broker.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/config/config.h"
#include "server/config/dynamic_config.h"
#include "server/node/controller_services.h"
#include "server/node/drain/drain.h"
#include "server/node/identity/rollback_guard.h"
#include "server/node/identity/saved_identity.h"
#include "server/node/identity/second_cluster_guard.h"
#include "server/node/peers/clock_watch.h"
#include "server/node/peers/cut_off_watch.h"
#include "server/node/peers/peer_directory.h"
#include "server/node/peers/peer_dispatcher.h"
#include "server/node/peers/status_publisher.h"
#include "server/node/upkeep/upkeep.h"

namespace jangada::storage {
class ObjectStore;
}

namespace jangada::server {

namespace bucket {
class Bucket;
struct Tuning;
}  // namespace bucket
class BackupAdmin;
class LocalBackup;

class NodeServices final : public ReplicasObserver,
                           private ControllerHost,
                           private ReplicaObserver {
 public:
  struct Surroundings {  // all outlive the services
    storage::LogStore& store;
    PeerNetwork& network;
    std::vector<Executor*> shards;                      // group g lives on shards[g % size]
    PartitionOptions base;                              // see ReplicaManager::Context
    std::optional<size_t> coordinator_bytes = {};       // likewise
    size_t backlog_bytes = NodeLimits().backlog_bytes;  // likewise
    /// About once a second, on the controller's executor; may be empty.
    std::function<void()> on_status_round;
    /// Once, on the controller's executor, when this node has registered and knows all that the
    /// cluster had decided by then; may be empty.
    std::function<void()> on_current;
    /// On the controller's executor, when running_config() has changed; may be empty.
    std::function<void(const Config& before, const Config& now)> on_config = {};
    /// On the controller's executor, just before on_current and with each version of the metadata
    /// after it; may be empty.
    std::function<void(const ClusterMetadata&)> on_current_metadata = {};
    std::string_view commit = {};  // of the program, for the other nodes
    Upkeep::Memory upkeep_memory = {};
    ScrubFile scrub_file = {};
    storage::Cleaner* cleaner = nullptr;  // see ReplicaContext
    int64_t preferred_live_us = Reconciler::Options().preferred_live_us;
    storage::ObjectStore* objects = nullptr;        // null: the node has no bucket
    const bucket::Tuning* bucket_tuning = nullptr;  // null: the default
    SavedNote claim_note = {};                      // see SecondClusterGuard
    bool is_told_to_found = false;                  // in spite of cluster.founded
  };

  /// `config` and `identity` outlive the services. `seed`: for ids. `on_fatal`: the node must end
  /// now, with this sentence; called at most once, from any executor, and it must not call back.
  /// After kIoError nothing is known of the disk. `rollback_guard` outlives the services, too; null
  /// where folders cannot be copied.
  NodeServices(const Config& config, SavedIdentity& identity, uint64_t seed,
               std::function<void(const Error&)> on_fatal, RollbackGuard* rollback_guard = nullptr);
  ~NodeServices() override;

  /// For the network, which is made before the services are assembled and speaks after.
  PeerSink& sink() { return dispatcher_; }
  /// As whom this node speaks to its peers.
  PeerIdentity IdentityForPeers() const;

  /// `loaded`: what the store found at start.
  void Assemble(const Surroundings& surroundings, std::vector<storage::GroupState> loaded);
  /// The options in force: this node's own, and from on_current on the cluster's over them. Any
  /// thread.
  std::shared_ptr<const RunningConfig> running_config() const { return running_config_.load(); }
  /// kUnavailable while the node refuses all clients; see SecondClusterGuard. Any thread.
  Status CheckServing() const { return second_cluster_->CheckServing(); }
  LocalBroker& broker() { return *broker_; }
  ReplicaManager& replicas() { return *replicas_; }
  const PartitionLeaders& leaders() const { return leaders_; }
  BackupAdmin& backup();
  Upkeep& upkeep() { return *upkeep_; }
  const StatusPublisher& publisher() const { return *publisher_; }
  /// nullptr: this node has not found its cluster yet, or is closed. On the controller's executor.
  ControllerServices* controller_services() {
    return closed_ ? nullptr : controller_services_.get();
  }
  Executor& controller_shard() { return replicas_->controller_host().shard(); }
  /// A small echo to a peer has ended. Any thread.
  void OnEcho(const LinkWatch::Echo& echo) {
    controller_shard().Post([this, echo] { publisher_->links().OnEcho(echo); });
  }

  // ---- on the controller's executor ----
  /// Dials the seed nodes and begins to look for the cluster; what it finds it goes on with.
  void Open();
  server::Drain& drain() { return *drain_; }
  /// Before a stop: `done` when the other nodes can go on alone, or patience is at its end.
  void Drain(Callback<> done) { drain_->BeforeStop(std::move(done)); }
  /// Group 0 ends here; `done` after its last checkpoint. No peer and no client is served any more.
  void Close(Callback<> done);
  /// The members that last connected with an empty disk in place of the one that they had.
  std::set<NodeId> NodesWithEmptyDisks() const;

  // ReplicasObserver (any shard)
  void OnLeadership(GroupId group, const raft::RoleChange& change, bool ready) override;
  void OnServing(GroupId group, raft::Term term, bool serves) override;
  void OnRepair(GroupId group, RepairEvent event) override {
    controller_shard().Post([this, group, event] { publisher_->OnRepair(group, event); });
  }
  void OnLagging(GroupId group, raft::Term term, const std::vector<NodeId>& nodes) override;
  void OnStoreFailed(const Error& error) override { Fatal(error); }

 private:
  // ControllerHost, and ReplicaObserver of group 0 (the controller's executor)
  void OnMetadata(ClusterMetadataPtr metadata) override;
  void OnCurrent() override;
  bool HasReadyLeader(GroupId group) const override;
  Status CheckMayAwaitController() const override;
  Status ValidateTopicConfigs(const std::map<std::string, std::string>& configs,
                              int32_t replication_factor) const override;
  TrashPolicy CurrentTrashPolicy() const override;
  std::optional<int64_t> DefaultRetentionMs() const override;
  size_t ShardCount() const override { return replicas_->hosts().size(); }
  int64_t FinalizeUpgradeAfterUs() const override;
  void OnRefused(const Error& error) override { Fatal(error); }
  void OnRoleChange(GroupId group, const raft::RoleChange& change, bool ready) override;
  void OnFatal(GroupId group, const Error& error) override { Fatal(error); }

  /// Notes when a restore is recorded. Answers the metadata that the node's parts may see.
  ClusterMetadataPtr FollowRestore(ClusterMetadataPtr metadata);
  /// Nodes may have joined, moved or left.
  void FollowMetadata(const ClusterMetadata& metadata);
  void FollowClusterConfig();
  void AssembleBackup(Workers* workers);
  void AssembleSecondClusterGuard(const SavedNote& note);
  void OnClaim(const PeerIdentity& caller);
  void FindCluster();
  void StartController(const NodeIdentity& identity);
  void OnStatusRound();
  /// Tells the broker what each node told last, whose clock is off, and whether this one is cut
  /// off.
  void LookAtNodes();
  std::vector<NodeId> ControllerVoters() const;
  std::vector<NodeId> UnheardNodes() const;
  /// After the disk lost whole groups: once all that the cluster knows of here are repaired, a new
  /// group is only new again.
  void CheckIfInSyncAgain();
  void Fatal(const Error& error);
  NodeInfo Self() const;
  /// A node of this cluster connected, or of the one that this node may belong to: it knows where
  /// it listens. On the controller's executor.
  void OnPeerAdmitted(const PeerIdentity& peer);
  /// Ends the node if `peer` knows a newer folder of it. Any thread.
  Status CheckRollback(const PeerIdentity& peer);
  void OnPeerStatus(const NodeStatus& status);
  /// Reads in group 0's log where its members listen: nobody may be there to say that it is
  /// committed before they are reached.
  void LearnPeersFromLog(raft::IndexRange range);

  // Constant after Assemble.
  const Config& config_;
  SavedIdentity& identity_;
  const uint64_t seed_;
  const std::function<void(const Error&)> on_fatal_;
  RollbackGuard* const rollback_guard_;
  storage::LogStore* store_ = nullptr;
  PeerNetwork* network_ = nullptr;
  int64_t preferred_live_us_ = 0;
  bool is_told_to_found_ = false;
  std::function<void()> on_status_round_;
  std::function<void()> on_current_;
  std::function<void(const ClusterMetadata&)> on_current_metadata_;
  std::function<void(const Config&, const Config&)> on_config_;
  std::atomic<bool> fatal_said_{false};

  std::atomic<std::shared_ptr<const RunningConfig>> running_config_{
      std::make_shared<const RunningConfig>(config_, OptionValues())};

  // In the order of construction; each outlives what stands below it.
  MetadataCache metadata_;
  PartitionLeaders leaders_{[this] { return controller_shard().NowUs(); }};
  ClusterClock date_;
  PeerLevels peer_levels_;
  PeerDispatcher dispatcher_;
  std::unique_ptr<bucket::Bucket> bucket_;  // null: the node has none
  std::unique_ptr<ReplicaManager> replicas_;
  std::unique_ptr<LocalBroker> broker_;
  std::unique_ptr<LocalBackup> backup_;
  std::unique_ptr<SecondClusterGuard> second_cluster_;
  std::unique_ptr<StatusPublisher> publisher_;
  std::unique_ptr<server::Drain> drain_;                     // owned by the controller's executor
  std::unique_ptr<Upkeep> upkeep_;                           // owned by the controller's executor
  std::unique_ptr<ClockWatch> clocks_;                       // owned by the controller's executor
  std::unique_ptr<CutOffWatch> cut_off_;                     // owned by the controller's executor
  std::unique_ptr<BootstrapDriver> bootstrap_;               // owned by the controller's executor
  std::unique_ptr<ControllerServices> controller_services_;  // owned by the controller's executor
  bool closed_ = false;                                      // likewise
  bool in_cluster_ = false;                                  // likewise
  PeerDirectory peers_;                                      // likewise
  /// The disks that members had before they connected with an empty one. Owned likewise.
  std::map<NodeId, Uuid> lost_disks_;
};

}  // namespace jangada::server
