// BrokerInterceptor: a Broker that passes every call on to a real one, counts and names what was
// asked, and changes only what a test tells it to: an error, an answer that comes later, what this
// node believes of the others. For what a real cluster does not do on demand.
//
// Threads: the calls of a partition go through one thread of its own, in their order, so that a
// test may let one wait. What a test sets holds from the next call on.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/thread_executor.h"
#include "server/broker/broker.h"
#include "tests/server/broker/fake_groups.h"

namespace jangada::server::testing {

class BrokerInterceptor final : public Broker {
 public:
  /// `real` outlives the interceptor's last call: Stop() comes first.
  explicit BrokerInterceptor(Broker& real) : real_(real) {}
  /// Passes nothing on any more. The real broker may still call back what it was given before.
  void Stop() { thread_.Stop(); }

  MirrorBroker& mirrors() override { return real_.mirrors(); }

  // ---- partitions ----
  /// Asked before each produce; an error is answered in place of it.
  void FailProduce(std::function<std::optional<Error>(const ProduceRequest&)> fail);
  /// Produces and fails, but keeps the answers back until ReleaseAnswers.
  void HoldAnswers(bool hold) { hold_ = hold; }
  void ReleaseAnswers();
  size_t held();
  /// Nobody leads the partition, as between two elections, until it is called with false. What
  /// waits at the real leader is answered all the same.
  void SetLeaderless(const TopicPartition& where, bool leaderless);
  /// Changes what is fetched before it is answered.
  void AlterFetched(std::function<void(const FetchRequest&, FetchResult&)> alter);
  /// A fetch is answered at once with what there is, as where a log has no room for more who wait.
  std::atomic<bool> never_waits = false;
  /// The answers of fetches are kept back until ReleaseAnswers, as by a node that hangs.
  void HoldFetches() { holds_fetches_ = hold_ = true; }
  /// Called once an offset was looked up, before it is answered, on the interceptor's thread. Set
  /// before the calls.
  std::function<void()> on_listed = [] {};
  /// What InspectPartition answers; nullopt: what the real broker does.
  void SetInspected(std::optional<PartitionView> view);
  /// What KnownLeaderOf answers of the partition from now on.
  void SetKnownLeader(const TopicPartition& where, std::optional<KnownLeader> leader);

  // ---- the cluster ----
  /// This node has not heard from the other for a while.
  void SetDead(NodeId node);
  /// This node knows no leaders any more, neither of partitions nor of the controller: what changes
  /// the cluster waits until ReleaseAnswers, and fails.
  void ForgetLeaders() { knows_no_leaders_ = true; }
  /// What this node knows of the cluster: more topics than a test has time to make, say.
  void SetMetadata(ClusterMetadataPtr metadata);
  /// This node tells its clients that the other is reached on that port.
  void SetGrpcPort(NodeId node, uint16_t port);
  void SetCondition(NodeId node, NodeCondition condition);
  void SetUpgrade(UpgradeView view);
  /// What changes the cluster is answered with the error, and not passed on.
  void FailAdmin(std::optional<Error> error);
  void SetLogDir(LogDirView view);

  // ---- what happened ----
  std::atomic<int> produces = 0;
  std::atomic<int> fetches = 0;
  std::atomic<int> long_fetches = 0;  // those of them that may wait for over five seconds
  std::atomic<int> watches = 0;       // that the shards have been given
  std::atomic<int64_t> produced_bytes = 0;
  /// What would change the cluster, each as a line: "CreateTopic t 1x3".
  std::vector<std::string> admin_calls() const;

  /// From the first call on a script answers for the consumer groups.
  FakeGroups& fake_groups() {
    groups_are_faked_ = true;
    return fake_groups_;
  }

  // Broker.
  GroupBroker& groups() override {
    if (groups_are_faked_) return fake_groups_;
    return real_.groups();
  }
  TransactionBroker& transactions() override { return real_.transactions(); }
  QueueBroker& queues() override { return real_.queues(); }
  void Produce(ProduceRequest request, Callback<Result<ProduceResult>> done) override;
  void Fetch(FetchRequest request, Callback<Result<FetchResult>> done) override;
  void FindIdle(std::vector<ReadPosition> positions, Callback<IdleEnds> done) override {
    real_.FindIdle(std::move(positions), std::move(done));
  }
  void WatchIdle(IdleWatch watch) override {
    real_.WatchIdle(std::move(watch));
    ++watches;
  }
  void ListOffset(TopicPartition where, int64_t timestamp_ms,
                  Callback<Result<ListedOffset>> done) override;
  void DescribePartition(TopicPartition where, Callback<Result<PartitionView>> done) override {
    if (IsLeaderless(where)) return done(NotLed(where));
    real_.DescribePartition(std::move(where), std::move(done));
  }
  void DeleteRecords(TopicPartition where, int64_t offset,
                     Callback<Result<int64_t>> done) override {
    if (IsLeaderless(where)) return done(NotLed(where));
    real_.DeleteRecords(std::move(where), offset, std::move(done));
  }
  void Compact(TopicPartition where, Callback<Result<int64_t>> done) override {
    if (IsLeaderless(where)) return done(NotLed(where));
    real_.Compact(std::move(where), std::move(done));
  }
  void TransferLeadership(TopicPartition where, NodeId to, Callback<Status> done) override {
    if (IsLeaderless(where)) return done(NotLed(where));
    real_.TransferLeadership(std::move(where), to, std::move(done));
  }
  void FindEpochEnd(TopicPartition where, int32_t epoch, Callback<Result<EpochEnd>> done) override {
    real_.FindEpochEnd(std::move(where), epoch, std::move(done));
  }
  void InspectPartition(TopicPartition where, Callback<Result<PartitionView>> done) override;
  void InspectController(Callback<Result<PartitionView>> done) override {
    real_.InspectController(std::move(done));
  }
  void HandOver(TopicPartition where, NodeId to, Callback<Status> done) override;

  ClusterMetadataPtr metadata() const override;
  NodeId self() const override { return real_.self(); }
  std::optional<KnownLeader> KnownLeaderOf(const TopicPartition& where) const override;
  std::optional<NodeId> ControllerLeader() const override {
    return knows_no_leaders_ ? std::nullopt : real_.ControllerLeader();
  }
  void AwaitHandovers(Callback<> done) override { real_.AwaitHandovers(std::move(done)); }
  std::vector<NodeId> LiveNodes() const override;
  std::map<NodeId, NodeView> Nodes() const override;
  UpgradeView Upgrade() const override;
  int64_t DateMs() const override { return real_.DateMs(); }
  LogDirView LogDir() const override;

  void CreateTopic(server::CreateTopic request, Callback<Result<Uuid>> done) override;
  void DeleteTopic(std::string name, Callback<Status> done) override;
  void CreatePartitions(NewPartitions request, Callback<Status> done) override;
  void AlterTopicConfigs(std::string topic,
                         std::map<std::string, std::optional<std::string>> changes,
                         Callback<Status> done) override;
  void StartCompaction(std::string topic, Callback<Status> done) override {
    real_.StartCompaction(std::move(topic), std::move(done));
  }
  void InitProducer(Callback<Result<ProducerIdentity>> done) override;
  void MovePartition(TopicPartition where, std::vector<NodeId> replicas,
                     Callback<Status> done) override;
  void AddNode(NodeId node, Callback<Status> done) override;
  void RemoveNode(NodeId node, Callback<Status> done) override;
  void FinalizeUpgrade(Callback<Result<uint32_t>> done) override;

 private:
  /// Notes the call; true: it is to fail, and `done` was told so.
  template <class Answer>
  bool Fails(std::string call, Callback<Answer>& done);
  void Answer(Callback<> answer);
  bool IsLeaderless(const TopicPartition& where) const;
  static Error NotLed(const TopicPartition& where);

  Broker& real_;
  std::atomic<bool> holds_fetches_ = false;
  FakeGroups fake_groups_;
  std::atomic<bool> groups_are_faked_ = false;
  std::atomic<bool> hold_ = false;
  std::atomic<bool> knows_no_leaders_ = false;

  mutable std::mutex mutex_;  // guards what follows
  std::function<std::optional<Error>(const ProduceRequest&)> fail_produce_;
  std::function<void(const FetchRequest&, FetchResult&)> alter_fetched_;
  std::optional<Error> fail_admin_;
  std::optional<PartitionView> inspected_;
  std::optional<LogDirView> log_dir_;
  ClusterMetadataPtr metadata_;  // nullptr: the real broker's
  std::map<TopicPartition, std::optional<KnownLeader>> known_leaders_;
  std::set<TopicPartition> leaderless_;
  std::map<NodeId, uint16_t> grpc_ports_;
  mutable ClusterMetadataPtr ports_of_;    // the metadata that ...
  mutable ClusterMetadataPtr with_ports_;  // ... this is, but for grpc_ports_
  std::map<NodeId, NodeCondition> conditions_;
  std::optional<UpgradeView> upgrade_;
  std::set<NodeId> dead_;
  std::vector<std::string> admin_calls_;
  std::vector<Callback<>> held_;

  ThreadExecutor thread_{"interceptor"};  // last: it stops first
};

}  // namespace jangada::server::testing
