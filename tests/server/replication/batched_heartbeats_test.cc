// BatchedHeartbeats between two shards whose replicas are words only, and a whole group that lives
// on them.
#include "server/replication/batched_heartbeats.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using server::BatchedHeartbeats;
using server::HeartbeatBatch;
using server::HeartbeatSign;
using server::HeartbeatState;

constexpr int64_t kInterval = 250'000;
constexpr NodeId kLeader{1};
constexpr NodeId kFollower{2};
constexpr GroupId kIdleGroup{7};
constexpr raft::Term kTerm = 3;
constexpr raft::Index kCommit = 20;

struct FakeMember final : server::HeartbeatMember {
  HeartbeatState CurrentHeartbeatState() const override { return heartbeat_state; }
  void HearHeartbeats() const override {}
  void OnHeartbeatChange() override { ++changes; }
  size_t OnTurnToSend(NodeId) override { return 0; }

  HeartbeatState heartbeat_state;
  int changes = 0;
};

HeartbeatState Leading(raft::Term term = kTerm) {
  return {HeartbeatState::Kind::kLeads, term, {kFollower}, 0};
}
HeartbeatState Following(raft::Index commit = kCommit, raft::Term term = kTerm) {
  return {HeartbeatState::Kind::kFollows, term, {kLeader}, commit};
}

class BatchedHeartbeatsTest : public ::testing::Test {
 protected:
  /// One node's end: what it sends goes to the other end, unless `lose` says so.
  struct End final : server::Transport {
    End(VirtualWorld& world, NodeId self, uint32_t shards = 1)
        : self(self), executor(world), batched_heartbeats(Options(self, shards), executor, *this) {}
    static BatchedHeartbeats::Options Options(NodeId self, uint32_t shards) {
      const auto shard = static_cast<uint32_t>(kIdleGroup.value() % shards);
      return {.self = self, .shard = shard, .shards = shards, .interval_us = kInterval};
    }
    void Send(GroupId, raft::Message) override {}
    void SendStatus(NodeId, const server::NodeStatus&) override {}
    void Call(NodeId, server::PeerCall, int64_t, Callback<Result<Bytes>>) override {}
    void SendHeartbeatBatch(NodeId, HeartbeatBatch heartbeats) override {
      sent.push_back(heartbeats);
      if (other == nullptr || (lose && lose(heartbeats))) return;
      other->executor.After(delay_us, [this, heartbeats] {
        other->batched_heartbeats.OnHeartbeatBatch(self, heartbeats);
      });
    }

    const NodeId self;
    VirtualExecutor executor;
    End* other = nullptr;
    int64_t delay_us = 0;
    std::function<bool(const HeartbeatBatch&)> lose;
    std::vector<HeartbeatBatch> sent;
    FakeMember member;  // above the pulses, which know it
    BatchedHeartbeats batched_heartbeats;
  };

  BatchedHeartbeatsTest() { Connect(); }

  void Connect() {
    leader->other = follower.get();
    follower->other = leader.get();
    leader->batched_heartbeats.Join(kIdleGroup, leader->member);
    follower->batched_heartbeats.Join(kIdleGroup, follower->member);
    Change(*leader, Leading());
    Change(*follower, Following());
  }
  void Change(End& end, const HeartbeatState& heartbeat_state, GroupId group = kIdleGroup) {
    end.member.heartbeat_state = heartbeat_state;
    end.batched_heartbeats.NoteChange(group);
  }
  bool LeaderIsHeard(raft::Term term = kTerm) {
    const auto sign = follower->batched_heartbeats.FromLeader(kIdleGroup, kLeader, term);
    return sign && sign->fresh;
  }
  bool FollowerIsHeard(raft::Index commit = kCommit, raft::Term term = kTerm) {
    const auto sign = leader->batched_heartbeats.FromFollower(kIdleGroup, kFollower, term, commit);
    return sign && sign->fresh;
  }
  void Run(int intervals) { world.RunFor(intervals * kInterval); }

  VirtualWorld world;
  std::unique_ptr<End> leader = std::make_unique<End>(world, kLeader);
  std::unique_ptr<End> follower = std::make_unique<End>(world, kFollower);
};

TEST_F(BatchedHeartbeatsTest, BothSidesVouchAfterTwoRoundsAndThenSayNothingTwice) {
  Run(3);
  EXPECT_TRUE(LeaderIsHeard());
  EXPECT_TRUE(FollowerIsHeard());
  leader->sent.clear();
  follower->sent.clear();
  Run(40);
  EXPECT_TRUE(LeaderIsHeard());
  EXPECT_TRUE(FollowerIsHeard());
  EXPECT_EQ(leader->sent.size(), 40u);
  for (const HeartbeatBatch& heartbeats : leader->sent) {
    EXPECT_TRUE(heartbeats.led.empty() && heartbeats.followed.empty() && !heartbeats.whole);
  }
}

TEST_F(BatchedHeartbeatsTest, WhatIsSaidHoldsForItsTermAndCommitIndexOnly) {
  Run(3);
  EXPECT_FALSE(LeaderIsHeard(kTerm + 1));
  EXPECT_FALSE(FollowerIsHeard(kCommit + 1));
  EXPECT_FALSE(FollowerIsHeard(kCommit, kTerm - 1));
  EXPECT_FALSE(follower->batched_heartbeats.FromLeader(GroupId(8), kLeader, kTerm).has_value());
  EXPECT_FALSE(
      follower->batched_heartbeats.FromFollower(kIdleGroup, kLeader, kTerm, kCommit).has_value());
}

TEST_F(BatchedHeartbeatsTest, ChangeIsToldWithTheNextHeartbeatBatchAndWakesThePeersReplica) {
  Run(3);
  const int before = leader->member.changes;
  Change(*follower, Following(kCommit + 5));
  Run(1);
  EXPECT_TRUE(FollowerIsHeard(kCommit + 5));
  EXPECT_GT(leader->member.changes, before);
  Change(*leader, Leading(kTerm + 1));
  Run(1);
  EXPECT_FALSE(LeaderIsHeard());
  EXPECT_TRUE(LeaderIsHeard(kTerm + 1));
}

TEST_F(BatchedHeartbeatsTest, ReplicaThatLeavesIsVouchedForNoLonger) {
  Run(3);
  leader->batched_heartbeats.Leave(kIdleGroup, leader->member);
  Run(1);
  EXPECT_FALSE(follower->batched_heartbeats.FromLeader(kIdleGroup, kLeader, kTerm).has_value());
  Change(*follower, {});
  Run(1);
  EXPECT_FALSE(
      leader->batched_heartbeats.FromFollower(kIdleGroup, kFollower, kTerm, kCommit).has_value());
  leader->sent.clear();
  follower->sent.clear();
  Run(5);
  EXPECT_TRUE(leader->sent.empty()) << "nothing is left to say";
  EXPECT_TRUE(follower->sent.empty());
}

TEST_F(BatchedHeartbeatsTest, AReplicaThatGoesLateTakesNothingFromItsSuccessor) {
  Run(3);
  FakeMember successor;
  successor.heartbeat_state = Leading(kTerm + 1);
  leader->batched_heartbeats.Join(kIdleGroup, successor);
  leader->batched_heartbeats.Leave(kIdleGroup, leader->member);
  Run(2);
  EXPECT_TRUE(LeaderIsHeard(kTerm + 1));
  leader->batched_heartbeats.Leave(kIdleGroup, successor);
}

TEST_F(BatchedHeartbeatsTest, SilenceWakesTheReplicasThatRestedOnIt) {
  Run(3);
  leader->lose = [](const HeartbeatBatch&) { return true; };
  const int followers = follower->member.changes;
  const int leaders = leader->member.changes;
  Run(1);
  EXPECT_TRUE(LeaderIsHeard()) << "one pulse may be late";
  Run(3);
  EXPECT_FALSE(LeaderIsHeard());
  EXPECT_FALSE(FollowerIsHeard()) << "the follower is heard, but it hears nothing";
  EXPECT_GT(follower->member.changes, followers);
  EXPECT_GT(leader->member.changes, leaders);
}

TEST_F(BatchedHeartbeatsTest, LostHeartbeatBatchIsNoticedAndTheListsAreToldAnew) {
  Run(3);
  Change(*leader, Leading(kTerm + 1));
  bool lost = false;
  leader->lose = [&lost](const HeartbeatBatch& heartbeats) {
    return !lost && !heartbeats.led.empty() && (lost = true);
  };
  Run(2);
  ASSERT_TRUE(lost);
  EXPECT_FALSE(follower->batched_heartbeats.FromLeader(kIdleGroup, kLeader, kTerm).has_value())
      << "a pulse is missing: what was said before it means nothing";
  Run(2);
  EXPECT_TRUE(LeaderIsHeard(kTerm + 1));
}

TEST_F(BatchedHeartbeatsTest, ListsThatAreStillOnTheirWayAreRepeatedLessAndLessOften) {
  leader->lose = [](const HeartbeatBatch&) { return true; };
  Run(64);
  EXPECT_LE(std::ranges::count_if(leader->sent, &HeartbeatBatch::whole), 8);
  leader->lose = nullptr;
  Run(20);
  EXPECT_TRUE(LeaderIsHeard());
}

TEST_F(BatchedHeartbeatsTest, OnlyALaneWithLateAcknowledgementsMayStall) {
  leader->delay_us = follower->delay_us = 3 * kInterval;
  Run(30);
  ASSERT_TRUE(leader->batched_heartbeats.Backlog(kIdleGroup, kFollower));
  leader->lose = follower->lose = [](const HeartbeatBatch&) { return true; };
  Run(10);
  EXPECT_TRUE(LeaderIsHeard());
  EXPECT_TRUE(FollowerIsHeard());
  Run(10);
  EXPECT_FALSE(LeaderIsHeard());
  EXPECT_FALSE(FollowerIsHeard());
}

TEST_F(BatchedHeartbeatsTest, LeaderIsNotVouchedForBeforeThePeerKnowsThatItLeads) {
  leader->lose = [](const HeartbeatBatch&) { return true; };
  Run(8);
  EXPECT_FALSE(FollowerIsHeard()) << "it follows, but does not hear this leader's pulses";
}

TEST_F(BatchedHeartbeatsTest, NodeThatStartsAnewIsHeardAnew) {
  Run(5);
  follower = std::make_unique<End>(world, kFollower);
  leader->other = follower.get();
  follower->other = leader.get();
  Run(3);
  EXPECT_FALSE(FollowerIsHeard());
  EXPECT_FALSE(LeaderIsHeard()) << "it lacks what was said before it started";
  follower->batched_heartbeats.Join(kIdleGroup, follower->member);
  Change(*follower, Following());
  Run(4);
  EXPECT_TRUE(LeaderIsHeard());
  EXPECT_TRUE(FollowerIsHeard());
}

TEST_F(BatchedHeartbeatsTest, APeerIsHeardWhateverNumberOfShardsItRestartsWith) {
  follower = std::make_unique<End>(world, kFollower, 4);
  for (const auto& [shards, lanes] : {std::pair{8U, 8U}, {3U, 12U}, {96U, 96U}, {1U, 4U}}) {
    leader = std::make_unique<End>(world, kLeader, shards);
    Connect();
    Run(5);
    EXPECT_TRUE(LeaderIsHeard()) << shards;
    EXPECT_TRUE(FollowerIsHeard()) << shards;
    follower->sent.clear();
    Run(10);
    ASSERT_EQ(follower->sent.size(), 10U);
    EXPECT_EQ(follower->sent.back().lanes, lanes);
  }
}

TEST_F(BatchedHeartbeatsTest, OneShardOfAPeerDoesNotSpeakForAnotherThatHangs) {
  constexpr GroupId kEvenGroup{8};
  leader = std::make_unique<End>(world, kLeader, 2);
  Connect();
  BatchedHeartbeats& listener = follower->batched_heartbeats;
  listener.OnHeartbeatBatch(kLeader, {.lane = 0,
                                      .lanes = 2,
                                      .sender_shards = 2,
                                      .round = 1,
                                      .whole = true,
                                      .led = {{kEvenGroup, kTerm}}});
  EXPECT_TRUE(listener.FromLeader(kEvenGroup, kLeader, kTerm).value().fresh);
  Run(5);
  EXPECT_TRUE(LeaderIsHeard());
  EXPECT_FALSE(listener.FromLeader(kEvenGroup, kLeader, kTerm).value().fresh);
}

TEST_F(BatchedHeartbeatsTest, ABatchWithAnImpossibleLaneChangesNothing) {
  Run(3);
  for (const HeartbeatBatch& broken :
       {HeartbeatBatch{.lanes = 0}, {.lane = 1}, {.sender_shards = 0}, {.sender_shards = ~0U}}) {
    follower->batched_heartbeats.OnHeartbeatBatch(kLeader, broken);
    EXPECT_TRUE(LeaderIsHeard());
  }
}

// ---- a group on pulses ----

class IdleGroupTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster.AwaitLeader();
    ASSERT_TRUE(cluster.Produce(BatchOf({"a"})).ok());
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }));
    cluster.RunFor(2 * kSecond);
    leader = cluster.Leader();
    term = status(leader).term;
  }
  raft::RaftStatus status(int node) { return cluster.partition(node).replica().status(); }
  int Follower() const { return leader == 3 ? 2 : 3; }
  int OtherFollower() const { return 6 - leader - Follower(); }

  TestCluster cluster;
  int leader = 0;
  raft::Term term = 0;
};

TEST_F(IdleGroupTest, SaysNothingForMinutesAndKeepsItsLeader) {
  const size_t before = cluster.messages_sent();
  cluster.RunFor(300 * kSecond);
  EXPECT_EQ(cluster.messages_sent(), before);
  EXPECT_EQ(cluster.Leader(), leader);
  for (int node = 1; node <= 3; ++node) EXPECT_EQ(status(node).term, term);
  for (const raft::PeerStatus& peer : status(leader).peers) EXPECT_TRUE(peer.recently_active);
  EXPECT_TRUE(cluster.Produce(BatchOf({"b"})).ok());
}

TEST_F(IdleGroupTest, WithoutBatchedHeartbeatsItBeats) {
  TestCluster other({.batched_heartbeats = false});
  other.AwaitLeader();
  other.RunFor(2 * kSecond);
  const size_t before = other.messages_sent();
  other.RunFor(10 * kSecond);
  EXPECT_GT(other.messages_sent(), before + 100);
}

TEST_F(IdleGroupTest, LeaderThatFallsSilentIsReplacedWithinTwoElectionTimeouts) {
  cluster.RunFor(100 * kSecond);
  cluster.Isolate(leader);
  const int64_t began = cluster.world().now_us();
  const int next = cluster.AwaitLeader(leader);
  const int64_t took_us = cluster.world().now_us() - began;
  EXPECT_GT(took_us, kSecond / 2) << "followers wait an election timeout from the last sign on";
  EXPECT_LT(took_us, 3 * kSecond);
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.partition(leader).replica().IsReadyLeader(); },
                               2 * kSecond))
      << "check-quorum";
  cluster.Heal();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }));
  EXPECT_EQ(status(leader).leader, NodeId(next));
}

TEST_F(IdleGroupTest, LeaderThatNobodyHearsStepsDownThoughItHearsThem) {
  for (int node : {Follower(), OtherFollower()}) cluster.CutOneWay(leader, node);
  cluster.AwaitLeader(leader);
  EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.partition(leader).replica().IsReadyLeader(); },
                               3 * kSecond));
}

TEST_F(IdleGroupTest, FollowerThatHearsNothingDisturbsNobody) {
  cluster.CutOneWay(leader, Follower());
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_EQ(status(leader).term, term);
  cluster.Heal();
  cluster.RunFor(3 * kSecond);
  EXPECT_EQ(status(Follower()).leader, NodeId(leader));
}

TEST_F(IdleGroupTest, BatchedHeartbeatsThatGetLostCostNoLeader) {
  cluster.LoseBatchedHeartbeats(40);
  for (int i = 0; i < 60; ++i) {
    cluster.RunFor(2 * kSecond);
    ASSERT_TRUE(cluster.Produce(BatchOf({"c"})).ok());
  }
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_EQ(status(leader).term, term);
}

TEST_F(IdleGroupTest, FollowerThatMissedTheLastCommitIndexLearnsIt) {
  const TestCluster::Produced produced = cluster.Append(leader, BatchOf({"b"}));
  ASSERT_TRUE(cluster.RunUntil([&] { return produced->has_value(); }));
  cluster.CutOneWay(leader, Follower());  // the news of the commit does not get there
  cluster.RunFor(400'000);
  cluster.Heal();
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }, kSecond));
}

TEST_F(IdleGroupTest, FollowerThatCrashedIsVouchedForOnlyOnceItFollowsAgain) {
  cluster.Crash(Follower());
  cluster.RunFor(5 * kSecond);
  EXPECT_EQ(cluster.Leader(), leader);
  cluster.Start(Follower());
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }));
  cluster.RunFor(2 * kSecond);
  const size_t before = cluster.messages_sent();
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.messages_sent(), before);
  EXPECT_EQ(status(leader).term, term);
}

TEST_F(IdleGroupTest, RepairedFollowerIsVouchedForOnlyOnceTheEndOfItsRepairIsSynced) {
  const int damaged = Follower();
  const auto seen_by_leader = [&] {
    const std::vector<raft::PeerStatus> peers = status(leader).peers;
    return *std::ranges::find(peers, NodeId(damaged), &raft::PeerStatus::node);
  };
  cluster.Crash(damaged);
  cluster.store(damaged).LoseTail(TestCluster::kGroup, 1);
  cluster.Start(damaged, {1, 2, 3});
  cluster.SetSyncDelay(damaged, 3 * kSecond);
  ASSERT_TRUE(status(damaged).repairing);
  ASSERT_TRUE(cluster.RunUntil([&] { return !status(damaged).repairing; }));

  cluster.RunFor(5 * kSecond / 2);
  EXPECT_FALSE(seen_by_leader().recently_active) << "after a crash it could not vote";

  cluster.RunFor(10 * kSecond);
  EXPECT_TRUE(seen_by_leader().recently_active);
  EXPECT_TRUE(seen_by_leader().intact);
  const size_t before = cluster.messages_sent();
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.messages_sent(), before);
}

TEST_F(IdleGroupTest, LeadershipThatIsHandedOverIsTakenOver) {
  ASSERT_TRUE(cluster.partition(leader).TransferLeadership(NodeId(Follower())).ok());
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader() == Follower(); }, 2 * kSecond));
  cluster.RunFor(3 * kSecond);
  const size_t before = cluster.messages_sent();
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.messages_sent(), before);
  EXPECT_EQ(cluster.Leader(), Follower());
}

}  // namespace
}  // namespace jangada::testing
