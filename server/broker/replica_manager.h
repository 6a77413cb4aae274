// ReplicaManager: all partitions of the node, behind one API: which shard owns a group, and the
// reconciler's commands carried to it.
//
// Threads: HostOf and the fan-outs from any thread; the LocalReplicas calls on the controller's
// executor, where their callbacks come back.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "server/broker/shard_replicas.h"
#include "server/cluster/metadata_cache.h"
#include "server/config/config.h"
#include "server/controller/reconciler.h"

namespace jangada::server {

class ReplicaManager final : public LocalReplicas {
 public:
  struct Context {  // all outlive the manager
    const Config& config;
    storage::LogStore& store;
    Transport& transport;
    ReplicasObserver& observer;
    const MetadataCache& metadata;
    const ClusterClock& date;
    uint64_t seed = 0;              // of the ids of groups' members
    std::vector<Executor*> shards;  // not empty; the first is the controller's executor
    /// What a partition starts with beyond what the configuration, its topic and its place say: the
    /// simulator makes windows small with it.
    PartitionOptions base;
    storage::Cleaner* cleaner = nullptr;  // likewise
    /// For each table of a coordinator, by the node's memory; nullopt: their defaults.
    std::optional<size_t> coordinator_bytes = {};
    size_t backlog_bytes = NodeLimits().backlog_bytes;  // see WriteBacklog
  };

  /// `loaded`: what the store found at start.
  ReplicaManager(Context context, std::vector<storage::GroupState> loaded);

  /// `done` on an unspecified thread, when every partition has written its last checkpoint.
  void StopReplicas(Callback<> done);

  /// Counts the groups that are led here and could be led elsewhere; with `try_now` hands each
  /// over, but not to the `unfit`. `done` on an unspecified thread.
  void HandOver(bool try_now, std::vector<NodeId> unfit, Callback<size_t> done);

  /// Whether `partitions` replicas run here and none of them is being repaired. `done` on an
  /// unspecified thread.
  void AreInSync(size_t partitions, Callback<bool> done);

  /// The state of the replicas that the metadata places here. `done` on an unspecified thread.
  void Tally(Callback<ReplicaTally> done);

  /// All partitions' replicas on this node, those included that no metadata has named yet. On the
  /// controller's executor; `done` on an unspecified thread.
  void Survey(Callback<ReplicaSurvey> done);

  /// nullptr: the node has none.
  ProducerBudget* producer_budget() const { return context_.base.producer_budget.get(); }

  bool has_bucket() const { return context_.base.bucket != nullptr; }

  /// Runs a copy of `ask(ShardReplicas&)` on every shard. `done` gets the answers in the order of
  /// the shards, on the shard that answers last.
  template <class Answer, class Ask>
  void AskAllShards(const Ask& ask, Callback<std::vector<Answer>> done) const {
    std::vector<Callback<Answer>> replies = Gather<Answer>(hosts_.size(), std::move(done));
    for (size_t i = 0; i < hosts_.size(); ++i) {
      hosts_[i]->shard().Post(
          [&host = *hosts_[i], ask, reply = std::move(replies[i])]() mutable { reply(ask(host)); });
    }
  }

  /// Runs a copy of `ask(ShardReplicas&, GroupId)` for each partition of the topic, each in a task
  /// of its own on its shard. `done` runs as above, or at once if `topic` is null.
  template <class Answer, class Ask>
  void AskEachPartition(const TopicInfo* topic, const Ask& ask,
                        Callback<std::vector<Answer>> done) {
    if (topic == nullptr) return done({});
    std::vector<Callback<Answer>> replies =
        Gather<Answer>(topic->partitions.size(), std::move(done));
    for (size_t i = 0; i < replies.size(); ++i) {
      const GroupId group = topic->partitions[i].group;
      HostOf(group).shard().Post(
          [&host = HostOf(group), group, ask, reply = std::move(replies[i])]() mutable {
            reply(ask(host, group));
          });
    }
  }

  /// Every shard's; constant after construction.
  const std::vector<std::unique_ptr<ShardReplicas>>& hosts() const { return hosts_; }
  /// Group 0's shard: the controller's executor.
  ShardReplicas& controller_host() { return *hosts_.front(); }
  ShardReplicas& HostOf(GroupId group) { return *hosts_[group.value() % hosts_.size()]; }

  /// Runs `call` on the group's shard with what runs for it, or with nullptr if it does not run
  /// here.
  void With(GroupId group, Callback<ReplicatedLog*> call);
  void Step(GroupId group, raft::Message message);
  /// In their order for each group.
  void StepAll(std::vector<GroupMessage> messages);
  /// To each shard that may own a group of its lane: one, once both nodes agree on the lanes.
  void OnHeartbeatBatch(NodeId from, HeartbeatBatch heartbeats);
  void OnPeerUnreachable(NodeId peer, bool refused);

  /// Before the first replica starts; `host` outlives them all.
  void SetTransactionHost(transactions::CoordinatorHost* host) { transaction_host_ = host; }
  void SetQueueHost(queues::QueueHost* host) { queue_host_ = host; }

  /// For coordinators that run, and for later ones. On the controller's executor.
  void UpdateGroupsConfig(const Config::Groups& config);

  /// What a group's replica on this node starts with.
  ReplicaOptions OptionsOf(GroupId group) const;
  /// What the store found of a group at start, once; a fresh state if nothing.
  storage::GroupState TakeLoaded(GroupId group);
  /// The partition groups that the store found.
  std::vector<GroupId> LoadedPartitions() const;

  void StartPartition(const PartitionInfo& partition, std::shared_ptr<const TopicInfo> topic,
                      bool bootstrap) override;
  void ErasePartition(GroupId group) override;
  void UpdateConfig(GroupId group, std::shared_ptr<const TopicInfo> topic) override;
  bool HasRoom() const override;
  void QueryStatus(GroupId group, Callback<std::optional<raft::RaftStatus>> done) override;
  void ProposeMembership(GroupId group, raft::MembershipTarget target,
                         Callback<Status> done) override;
  void TransferLeadership(GroupId group, NodeId to, Callback<Status> done) override;
  void LimitCopyRate(GroupId group, int64_t bytes_per_second, int64_t lease_us) override;

 private:
  PartitionOptions PartitionOptionsOf(const TopicInfo& topic, const TopicPartition& where,
                                      ReplicaOptions replica) const;
  groups::CoordinatorOptions CoordinatorOptionsOf(const TopicPartition& where,
                                                  ReplicaOptions replica) const;
  transactions::CoordinatorOptions TransactionOptionsOf(const TopicPartition& where,
                                                        ReplicaOptions replica) const;
  Executor& controller_executor() { return hosts_.front()->shard(); }

  // Constant after construction.
  const Context context_;
  std::vector<std::unique_ptr<ShardReplicas>> hosts_;

  // Owned by the controller's executor (before it runs: by the thread that starts the node).
  std::map<GroupId, storage::GroupState> loaded_;
  transactions::CoordinatorHost* transaction_host_ = nullptr;
  queues::QueueHost* queue_host_ = nullptr;
  const std::shared_ptr<queues::QueueMemory> queue_memory_ =
      context_.base.queue_memory ? context_.base.queue_memory
                                 : std::make_shared<queues::QueueMemory>();
  Config::Groups groups_config_ = context_.config.groups;
};

/// The configuration of a topic's partitions; the default where a stored value no longer parses.
TopicConfig ConfigOf(const TopicInfo& topic);

}  // namespace jangada::server
