// The work that many groups cause, counted on three shards in virtual time. Each node takes a fixed
// time for a message, so that messages queue up as they do with far more real groups.
#include <gtest/gtest.h>

#include "base/timers.h"
#include "server/broker/shard_replicas.h"
#include "tests/seeds.h"
#include "tests/server/broker/lonely_replicas.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

constexpr size_t kGroups = 600;
constexpr size_t kAtOnce = 16;
constexpr int64_t kMessageUs = 1'000;
constexpr int64_t kSecond = 1'000'000;
const std::vector kNodes = {NodeId(1), NodeId(2), NodeId(3)};

class VirtualTime final : public Executor {
 public:
  void Post(Callback<> task) override { After(0, std::move(task)); }
  void Defer(Callback<> task) override { After(0, std::move(task)); }
  TimerId After(int64_t us, Callback<> task) override {
    return timers_.Add(now_us_ + us, std::move(task));
  }
  void Cancel(TimerId timer) override { timers_.Cancel(timer); }
  int64_t NowUs() const override { return now_us_; }
  int64_t WallNowMs() const override { return now_us_ / 1000; }
  bool IsCurrent() const override { return true; }

  void RunFor(int64_t us) {
    const int64_t end_us = now_us_ + us;
    while (timers_.NextDeadline().value_or(INT64_MAX) <= end_us) {
      now_us_ = *timers_.NextDeadline();
      timers_.TakeDue(now_us_)();
    }
    now_us_ = end_us;
  }

 private:
  int64_t now_us_ = kSecond;
  Timers timers_;
};

struct Node final : Transport {
  Node(NodeId self, VirtualTime& time, std::map<NodeId, Node*>& network,
       ShardReplicas::Options options)
      : self(self),
        time(time),
        network(network),
        store(time),
        shard(options, time, store, *this, observer) {}

  void Deliver(NodeId to, Callback<ShardReplicas&> arrive) {
    if (!network.contains(self) || !network.contains(to)) return;
    Node& peer = *network.at(to);
    peer.busy_until_us = std::max(peer.busy_until_us, time.NowUs()) + message_us;
    time.After(peer.busy_until_us - time.NowUs() + latency_us,
               [&peer, arrive = std::move(arrive)]() mutable { arrive(peer.shard); });
  }
  void Send(GroupId group, raft::Message message) override {
    ++sent;
    Deliver(message.to, [group, message](ShardReplicas& there) { there.Step(group, message); });
  }
  void SendHeartbeatBatch(NodeId to, HeartbeatBatch batch) override {
    Deliver(to, [this, batch](ShardReplicas& there) {
      there.batched_heartbeats().OnHeartbeatBatch(self, batch);
    });
  }
  void SendStatus(NodeId, const NodeStatus&) override {}
  void Call(NodeId, PeerCall, int64_t, Callback<Result<Bytes>>) override {}

  const NodeId self;
  VirtualTime& time;
  std::map<NodeId, Node*>& network;  // those that are connected
  int64_t message_us = kMessageUs;
  int64_t busy_until_us = 0;
  int64_t latency_us = 0;
  size_t sent = 0;
  storage::MemLogStore store;
  NoObserver observer;
  ShardReplicas shard;
};

class ManyGroupsTest : public testing::Test {
 protected:
  void Create(ShardReplicas::Options options = {.max_elections = kAtOnce},
              const NodeLimits& limits = {}) {
    auto topic = std::make_shared<TopicInfo>();
    for (size_t i = 1; i <= kGroups; ++i)
      topic->partitions.push_back({.group = GroupId(i), .replicas = kNodes});
    metadata_->PutTopic(topic);
    for (const NodeId id : kNodes) {
      options.budgets = std::make_shared<NodeBudgets>(limits);
      options.batched_heartbeats.self = id;
      network_[id] =
          nodes_.emplace_back(std::make_unique<Node>(id, time_, network_, options)).get();
      network_[id]->message_us = message_us_;
      for (size_t i = 1; i <= kGroups; ++i) Start(id, GroupId(i), kNodes, kNodes[i % 3] == id);
    }
    time_.RunFor(10 * kSecond);
  }
  void Start(NodeId id, GroupId group, const std::vector<NodeId>& voters, bool preferred) {
    PartitionOptions options;
    options.replica.group = group;
    options.replica.preferred = preferred;
    options.replica.raft.self = id;
    options.replica.raft.heartbeat_ticks = 10;  // as a node has them
    options.replica.raft.election_ticks = 50;
    options.replica.raft.eager_first_commit = true;
    options.replica.raft.quiet_start_ticks = 30;
    options.replica.raft.seed = TestSeed(group.value() * 3 + static_cast<uint64_t>(id.value()));
    node(id.value()).shard.StartPartition(options, {.group = group}, {.voters = voters});
  }
  void Kill(int id) {
    network_.erase(NodeId(id));
    for (auto& [other, one] : network_) one->shard.OnPeerUnreachable(NodeId(id), true);
  }
  ReplicaTotals Totals() const {
    ReplicaTotals totals;
    for (const auto& [id, one] : network_) totals.Add(one->shard.stats(false));
    return totals;
  }
  uint64_t Elections() const { return Totals().counters.elections_started; }
  /// The sum over all groups, as node 1 knows them.
  uint64_t Terms() {
    uint64_t terms = 0;
    for (size_t i = 1; i <= kGroups; ++i)
      terms += node(1).shard.Find(GroupId(i))->replica().status().term;
    return terms;
  }
  Node& node(int id) { return *nodes_.at(static_cast<size_t>(id - 1)); }

  VirtualTime time_;
  int64_t message_us_ = kMessageUs;
  std::map<NodeId, Node*> network_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::shared_ptr<ClusterMetadata> metadata_ = std::make_shared<ClusterMetadata>();
};

TEST_F(ManyGroupsTest, CreationAndFailoverTakeAboutOneElectionAGroup) {
  Create();
  ASSERT_EQ(Totals().leaders, kGroups);
  EXPECT_LE(Elections(), kGroups * 11 / 10);
  Kill(3);
  const uint64_t before = Elections();
  const uint64_t terms_before = Terms();
  const size_t orphans = kGroups - Totals().leaders;
  time_.RunFor(3 * kSecond);
  EXPECT_EQ(Totals().leaders, kGroups);
  // By chance both survivors campaign in the same term, and each votes for itself.
  const uint64_t split_votes = Terms() - terms_before - orphans;
  EXPECT_LE(split_votes, orphans / 10);
  EXPECT_EQ(Elections() - before, orphans + 2 * split_votes);
}

TEST_F(ManyGroupsTest, NobodyContestsAPreferredLeaderThatWaitsInLine) {
  message_us_ = 300;  // the line still lasts longer than an election timeout
  Create();
  EXPECT_EQ(Elections(), kGroups);
  for (size_t i = 1; i <= kGroups; ++i) {
    ASSERT_TRUE(network_.at(kNodes[i % 3])->shard.Find(GroupId(i))->replica().IsReadyLeader()) << i;
  }
}

TEST_F(ManyGroupsTest, ANewGroupRestsWithoutRoundsOfHeartbeats) {
  message_us_ = 50;
  Create();
  // To each of two followers a pre-vote, a vote, the first entry and its commit; and their answers.
  EXPECT_LE(node(1).sent + node(2).sent + node(3).sent, kGroups * 16);
}

TEST_F(ManyGroupsTest, MoreElectionsRunAtOnceWhileTheyAreQuick) {
  constexpr int64_t kQuickUs = 200'000;
  std::vector<GroupId> running;
  ElectionQueue queue(2, kQuickUs, time_, [&](GroupId group) {
    if (queue.Admit(group)) running.push_back(group);
  });
  for (size_t i = 1; i <= kGroups; ++i) {
    if (queue.Admit(GroupId(i))) running.emplace_back(i);
  }
  const auto win_all_after = [&](int64_t us) {
    for (const GroupId group : running) queue.OnRoleChange(group, raft::Role::kCandidate, false);
    time_.RunFor(us);
    for (const GroupId group : std::exchange(running, {}))
      queue.OnRoleChange(group, raft::Role::kLeader, true);
    time_.RunFor(0);
    return running.size();
  };
  for (const size_t next : {4U, 8U, 16U, 32U, 32U}) EXPECT_EQ(win_all_after(kQuickUs - 1), next);
  EXPECT_EQ(win_all_after(kQuickUs), 2u);
}

TEST_F(ManyGroupsTest, WithoutTheLimitElectionsTimeEachOtherOut) {
  Create({.max_elections = kGroups});
  EXPECT_LT(Totals().leaders, kGroups) << "the other tests run on too fast a network";
}

TEST_F(ManyGroupsTest, ADrainTakesOneElectionAGroup) {
  Create();
  const uint64_t before = Elections();
  const size_t sent = node(1).sent;
  const size_t led = node(1).shard.HandOver(true, {});
  time_.RunFor(0);
  EXPECT_LE(node(1).sent - sent, kAtOnce);
  time_.RunFor(3 * kSecond);
  EXPECT_EQ(node(1).shard.stats(false).leaders, 0u);
  EXPECT_EQ(Totals().leaders, kGroups);
  EXPECT_EQ(Elections() - before, led);
}

TEST_F(ManyGroupsTest, IdleReplicasAreNotCheckedAndTroubleIsStillSeen) {
  Create();
  ShardReplicas& shard = node(1).shard;
  ASSERT_EQ(shard.Tally(metadata_).expected, kGroups);
  const uint64_t checked = shard.replicas_checked();
  time_.RunFor(10 * kSecond);
  EXPECT_TRUE(shard.Tally(std::make_shared<ClusterMetadata>(*metadata_)).in_sync());
  EXPECT_EQ(shard.replicas_checked(), checked);
  network_.erase(NodeId(1));
  time_.RunFor(10 * kSecond);
  EXPECT_EQ(shard.Tally(metadata_).leaderless, kGroups);
}

TEST_F(ManyGroupsTest, ANodeThatIsDownGetsFewHeartbeatsAndRejoinsWithoutElections) {
  Create();
  Kill(3);
  time_.RunFor(5 * kSecond);
  const size_t sent = node(1).sent + node(2).sent;
  time_.RunFor(3 * kSecond);
  EXPECT_LE(node(1).sent + node(2).sent - sent, kGroups / 2) << "of 30 a group at the usual pace";
  network_[NodeId(3)] = &node(3);
  const uint64_t before = Elections();
  time_.RunFor(10 * kSecond);
  EXPECT_TRUE(node(3).shard.Tally(metadata_).in_sync());
  EXPECT_EQ(Totals().peers[NodeId(3)].lag_entries, 0u);
  EXPECT_EQ(Elections(), before);
}

TEST_F(ManyGroupsTest, GroupsComeToRestAfterAllNodesHaveStalled) {
  Create();
  for (const auto& one : nodes_) one->busy_until_us = time_.NowUs() + 5 * kSecond;
  time_.RunFor(35 * kSecond);
  ASSERT_EQ(Totals().leaders, kGroups);
  const size_t sent = node(1).sent + node(2).sent + node(3).sent;
  time_.RunFor(5 * kSecond);
  EXPECT_EQ(node(1).sent + node(2).sent + node(3).sent, sent);
}

TEST_F(ManyGroupsTest, ALeaderThatIsGoneIsReplacedThoughItsNodeIsHeardOverACongestedLink) {
  Create();
  const GroupId group(3);
  const auto leads = [&](int id) { return node(id).shard.Find(group)->replica().IsReadyLeader(); };
  ASSERT_TRUE(leads(1));
  for (const auto& one : nodes_) one->latency_us = 200'000;
  time_.RunFor(20 * kSecond);
  ASSERT_TRUE(node(2).shard.batched_heartbeats().Backlog(group, NodeId(1)));
  ASSERT_TRUE(leads(1));
  node(1).shard.ErasePartition(group);
  time_.RunFor(20 * kSecond);
  EXPECT_TRUE(leads(2) || leads(3));
}

TEST_F(ManyGroupsTest, LeadersWithSlowHeartbeatsStillNoticeALostQuorum) {
  Create();
  Kill(3);
  time_.RunFor(5 * kSecond);
  network_.erase(NodeId(2));
  time_.RunFor(kSecond);
  EXPECT_EQ(Totals().leaders, 0u);
}

TEST_F(ManyGroupsTest, GroupsWithoutAMajorityDoNotBlockTheLine) {
  Create();
  Kill(2);
  Kill(3);
  time_.RunFor(5 * kSecond);
  Start(NodeId(1), GroupId(kGroups + 1), {NodeId(1)}, true);
  time_.RunFor(int64_t{kGroups / kAtOnce + 2} * ElectionQueue::kPreVoteUs);
  EXPECT_EQ(Totals().leaders, 1u);
}

TEST_F(ManyGroupsTest, AShardWithThousandsOfGroupsWaitsLongerForALateBatch) {
  struct Idle final : HeartbeatMember {
    HeartbeatState CurrentHeartbeatState() const override { return {}; }
    void HearHeartbeats() const override {}
    void OnHeartbeatChange() override {}
    size_t OnTurnToSend(NodeId) override { return 0; }
  } member;
  NoTransport transport;
  for (const uint64_t groups : {1'000U, 5'000U}) {
    BatchedHeartbeats batched({.self = NodeId(1)}, time_, transport);
    for (uint64_t i = 1; i <= groups; ++i) batched.Join(GroupId(i), member);
    batched.OnHeartbeatBatch(NodeId(2), {.round = 1, .whole = true, .led = {{GroupId(1), 1}}});
    const auto sign = [&] { return batched.FromLeader(GroupId(1), NodeId(2), 1).value(); };
    EXPECT_EQ(sign().at_us, time_.NowUs());
    time_.RunFor(kSecond);
    EXPECT_EQ(sign().fresh, groups > 1'000);
    time_.RunFor(kSecond / 2);
    EXPECT_FALSE(sign().fresh);
  }
}

TEST_F(ManyGroupsTest, TheReplayBoundHoldsWhenEachGroupHasLittle) {
  Create({.max_elections = kAtOnce}, {.replay_bytes = 1'000});
  const ReplicaTotals totals = node(1).shard.stats(false);
  EXPECT_LE(totals.replay_bytes, 1'000u);
  EXPECT_GT(totals.counters.checkpoints_written, kGroups / 2);
}

}  // namespace
}  // namespace jangada::server
