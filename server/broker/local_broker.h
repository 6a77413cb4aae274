// LocalBroker: the Broker of this node. Looks a partition up in the metadata, posts the call to the
// shard that owns it, and answers kNotLeader for what is led elsewhere; what concerns the cluster
// it hands to the controller's front. Any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "server/broker/broker.h"
#include "server/broker/handover_wait.h"
#include "server/broker/local_groups.h"
#include "server/broker/local_mirrors.h"
#include "server/broker/local_queues.h"
#include "server/broker/local_transactions.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/controller/controller.h"
#include "server/replication/transport.h"

namespace jangada::server {

class LocalBroker final : public Broker {
 public:
  /// All outlive the broker.
  struct Context {
    const Config& config;
    ReplicaManager& replicas;
    const PartitionLeaders& leaders;
    const MetadataCache& metadata;
    const storage::LogStore& store;
    Transport& transport;
    const ClusterClock& date;
  };
  explicit LocalBroker(const Context& context);

  /// From then on cluster calls are served; nullptr: no longer.
  void SetController(Controller* controller);
  /// Who was heard from, and what they told, as of now.
  void SetNodes(std::map<NodeId, NodeView> nodes, std::vector<NodeId> controller_voters);
  /// What CheckNotCutOff answers from now on.
  void SetCutOff(Status verdict);
  void SetAwaitsRestore(bool awaits) { awaits_restore_ = awaits; }
  bool AwaitsRestore() const override { return awaits_restore_; }
  void SetAwaitsListing(bool awaits) { awaits_listing_ = awaits; }
  bool MayAwaitRestore() const override { return awaits_listing_ || awaits_restore_; }
  HandoverWait& handovers() { return handovers_; }
  void AwaitHandovers(Callback<> done) override { handovers_.Await(metadata(), std::move(done)); }

  void Produce(ProduceRequest request, Callback<Result<ProduceResult>> done) override;
  void Fetch(FetchRequest request, Callback<Result<FetchResult>> done) override;
  void FetchAll(std::vector<PartitionFetch> fetches) override;
  void FindIdle(std::vector<ReadPosition> positions, Callback<IdleEnds> done) override;
  void WatchIdle(IdleWatch watch) override;
  void ListOffset(TopicPartition where, int64_t timestamp_ms,
                  Callback<Result<ListedOffset>> done) override;
  void DescribePartition(TopicPartition where, Callback<Result<PartitionView>> done) override;
  void DeleteRecords(TopicPartition where, int64_t offset, Callback<Result<int64_t>> done) override;
  void DeleteConsumedRecords(TopicPartition where, int64_t offset, int64_t wait_us,
                             Callback<Result<int64_t>> done) override;
  void Compact(TopicPartition where, Callback<Result<int64_t>> done) override;
  void TransferLeadership(TopicPartition where, NodeId to, Callback<Status> done) override;

  GroupBroker& groups() override { return groups_; }
  LocalTransactions& transactions() override { return transactions_; }
  LocalQueues& queues() override { return queues_; }
  MirrorBroker& mirrors() override { return mirrors_; }
  ClusterMetadataPtr metadata() const override { return metadata_.Get(); }
  NodeId self() const override { return self_; }
  void FindEpochEnd(TopicPartition where, int32_t epoch, Callback<Result<EpochEnd>> done) override;
  void InspectPartition(TopicPartition where, Callback<Result<PartitionView>> done) override;
  void InspectController(Callback<Result<PartitionView>> done) override;
  void HandOver(TopicPartition where, NodeId to, Callback<Status> done) override;

  /// A question of another node about a partition that it believes to be led here
  /// (partition_calls.h).
  void AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply);

  std::optional<KnownLeader> KnownLeaderOf(const TopicPartition& where) const override;
  std::optional<KnownLeader> RecentLeaderOf(const TopicPartition& where) const override;
  std::optional<NodeId> ControllerLeader() const override;
  std::vector<NodeId> ControllerVoters() const override;
  Status CheckNotCutOff() const override;
  std::vector<NodeId> LiveNodes() const override;
  std::map<NodeId, NodeView> Nodes() const override;
  UpgradeView Upgrade() const override;
  int64_t DateMs() const override;
  LogDirView LogDir() const override;

  void CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done) override;
  void DeleteTopic(std::string name, Callback<Status> done) override;
  void CreatePartitions(NewPartitions request, Callback<Status> done) override;
  void AlterTopicConfigs(std::string topic,
                         std::map<std::string, std::optional<std::string>> changes,
                         Callback<Status> done) override;
  void StartCompaction(std::string topic, Callback<Status> done) override;
  void InitProducer(Callback<Result<ProducerIdentity>> done) override;
  void MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                     Callback<Status> done) override;
  void AddNode(NodeId node, Callback<Status> done) override;
  void RemoveNode(NodeId node, Callback<Status> done) override;
  void FinalizeUpgrade(Callback<Result<uint32_t>> done) override;
  /// See Controller::Submit: for requests that only operators make.
  void Submit(request::Request request, Callback<Status> done);
  /// See Controller::AwaitCurrentMetadata.
  void AwaitCurrentMetadata(int64_t timeout_us, Callback<Status> done);

 private:
  /// Where a partition's data is, or kUnknownTopic.
  Result<GroupId> GroupOf(const TopicPartition& where) const;
  /// Runs `call(partition, done)` on the partition's shard, or answers why it cannot.
  template <class T, class Call>
  void OnPartition(const TopicPartition& where, Callback<Result<T>> done, Call call);
  /// What this node knows of a partition, also of one in the trash.
  void DescribeReplica(TopicPartition where, const PartitionInfo& info,
                       Callback<Result<PartitionView>> done);
  /// What another node must be asked about, or nullopt: this one answers, if anybody does.
  std::optional<NodeId> LeaderElsewhere(const TopicPartition& where) const;
  /// The front, or nullptr after having answered `done`.
  template <class Done>
  Controller* Front(Done& done) const;

  const NodeId self_;
  const std::string data_folder_;
  ReplicaManager& replicas_;
  const PartitionLeaders& leaders_;
  const MetadataCache& metadata_;
  const storage::LogStore& store_;
  Transport& transport_;
  const ClusterClock& date_;
  std::atomic<Controller*> controller_{nullptr};
  std::atomic<bool> awaits_restore_ = false;
  std::atomic<bool> awaits_listing_ = false;
  LocalGroups groups_;
  LocalTransactions transactions_;
  LocalQueues queues_;
  LocalMirrors mirrors_;
  HandoverWait handovers_;

  mutable std::mutex nodes_mutex_;
  // Guarded by nodes_mutex_.
  std::map<NodeId, NodeView> nodes_;
  std::vector<NodeId> controller_voters_;
  Status cut_off_;
  std::atomic<bool> is_cut_off_ = false;  // so that a sound node's requests take no lock
};

}  // namespace jangada::server
