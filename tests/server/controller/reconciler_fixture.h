// A reconciler between a host that takes its commands and a controller that hears its reports.
#pragma once

#include <set>

#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/reconciler.h"
#include "tests/server/controller/time_units.h"

namespace jangada::server {

/// Records commands; statuses are set by the test. A membership proposal takes effect at once.
class FakeHost final : public LocalReplicas {
 public:
  FakeHost(int self, Executor& executor) : self_(self), executor_(executor) {}

  void StartPartition(const PartitionInfo& partition, std::shared_ptr<const TopicInfo> topic,
                      bool bootstrap) override {
    log.push_back((bootstrap ? "bootstrap " : "start ") + topic->name + "/" +
                  std::to_string(partition.partition));
    statuses.try_emplace(partition.group);
  }
  void ErasePartition(GroupId group) override {
    log.push_back("erase " + std::to_string(group.value()));
    statuses.erase(group);
  }
  void UpdateConfig(GroupId group, std::shared_ptr<const TopicInfo>) override {
    log.push_back("config " + std::to_string(group.value()));
  }
  bool HasRoom() const override { return has_room; }
  void QueryStatus(GroupId group, Callback<std::optional<raft::RaftStatus>> done) override {
    ++queries;
    executor_.Post([this, group, done = std::move(done)]() mutable {
      auto it = statuses.find(group);
      if (it == statuses.end()) return done(std::nullopt);
      done(it->second);
    });
  }
  void ProposeMembership(GroupId group, raft::MembershipTarget target,
                         Callback<Status> done) override {
    log.push_back("members " + std::to_string(group.value()) + " voters=" + Text(target.voters) +
                  " learners=" + Text(target.learners));
    SetMembers(group, target.voters, target.learners);
    executor_.Post([done = std::move(done)]() mutable { done(Status()); });
  }
  void TransferLeadership(GroupId group, NodeId to, Callback<Status> done) override {
    log.push_back("transfer " + std::to_string(group.value()) + " to " +
                  std::to_string(to.value()));
    executor_.Post([done = std::move(done)]() mutable { done(Status()); });
  }
  void LimitCopyRate(GroupId group, int64_t bytes_per_second, int64_t) override {
    rates[group] = bytes_per_second;
  }

  void Lead(GroupId group, const std::vector<NodeId>& voters,
            const std::vector<NodeId>& learners = {}) {
    statuses[group].role = raft::Role::kLeader;
    statuses[group].leader = NodeId(self_);
    statuses[group].term = 5;
    SetMembers(group, voters, learners);
  }
  void SetMembers(GroupId group, const std::vector<NodeId>& voters,
                  const std::vector<NodeId>& learners) {
    raft::RaftStatus& status = statuses[group];
    status.membership.index += 1;
    status.membership.membership = {voters, {}, learners};
    status.peers.clear();
    for (const auto* list : {&voters, &learners}) {
      for (const NodeId node : *list) status.peers.push_back({node, 100, true, true, false});
    }
    status.last.index = 100;
  }

  std::vector<std::string> TakeLog() { return std::exchange(log, {}); }
  static std::string Text(const std::vector<NodeId>& nodes) {
    std::string text;
    for (const NodeId node : nodes)
      text += (text.empty() ? "" : ",") + std::to_string(node.value());
    return text;
  }

  std::vector<std::string> log;
  std::map<GroupId, raft::RaftStatus> statuses;
  std::map<GroupId, int64_t> rates;
  int queries = 0;
  bool has_room = true;

 private:
  int self_;
  Executor& executor_;
};

class FakeSettle final : public ReconcilerFront {
 public:
  explicit FakeSettle(int self) : self_(self) {}
  Uuid disk_id() const override { return DiskOf(self_); }
  uint64_t replay_until() const override { return replayed; }
  void ReportSettled(GroupId group, uint64_t revision, Callback<Status> done) override {
    reports.emplace_back(group, revision);
    done(Status());
  }
  void UnmarkMoves(ClusterConfigChanges marks, Callback<Status> done) override {
    unmarked.merge(marks);
    done(Status());
  }
  ClusterConfigChanges unmarked;
  std::vector<std::pair<GroupId, uint64_t>> reports;
  uint64_t replayed = 0;

 private:
  int self_;
};

using Log = std::vector<std::string>;

class ReconcilerTest : public testing::Test {
 protected:
  void Make(std::vector<GroupId> on_disk = {}, uint64_t replay_until = 0) {
    Reconciler::Options options;
    options.self = NodeId(1);
    settle_.replayed = replay_until;
    reconciler_ = std::make_unique<Reconciler>(
        options, Reconciler::Context{executor_, transport_, liveness_, host_, settle_},
        std::move(on_disk));
  }

  /// Applies and shows the new metadata.
  void ApplyRecord(const record::Body& body) {
    MustApply(body, &metadata_);
    Show();
  }
  void Show() {
    reconciler_->OnMetadata(std::make_shared<const ClusterMetadata>(metadata_));
    executor_.Run();
  }
  void Tell(int node, bool has_room = true) {
    NodeStatus status;
    status.from = NodeId(node);
    status.condition.accepts_produce = has_room;
    liveness_.OnStatus(status, executor_.NowUs());
  }
  void RunForSeconds(int64_t seconds, std::initializer_list<int> live = {2, 3}) {
    for (int64_t i = 0; i < seconds; ++i) {
      for (const int id : live) Tell(id);
      executor_.RunFor(kSecond);
    }
  }

  FakeExecutor executor_;
  FakeNetwork network_{executor_};
  FakeTransport transport_{NodeId(1), network_};
  Liveness liveness_{NodeId(1)};
  FakeHost host_{1, executor_};
  FakeSettle settle_{1};
  ClusterMetadata metadata_ = MakeCluster({1, 2, 3});
  std::unique_ptr<Reconciler> reconciler_;
};

}  // namespace jangada::server
