// Flow and time: windows, orders, retries, deadlines; and what comes from outside, foreign or
// broken.
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/raft/solo.h"
#include "tests/seeds.h"

namespace jangada::raft::test {
namespace {

// ---- flow ----

TEST(RaftFlow, LeaderPipelinesUpToItsWindowAndNoFurther) {
  Options options = SoloOptions(1);
  options.max_inflight_entries = 4;
  Solo solo(SeedNode(3), options);
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  solo.Forget();
  for (int i = 0; i < 9; ++i) {
    ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
    solo.Settle();
  }
  Index sent = 0;
  for (const Replicate& order : solo.orders) {
    if (order.to == NodeId(2)) sent = order.last;
  }
  EXPECT_EQ(sent, 5u) << "four beyond what is acknowledged, without waiting for answers";
  solo.Acknowledge(2, 3);
  EXPECT_EQ(solo.orders.back().last, 7u);
}

TEST(RaftFlow, WindowInBytesHoldsToo) {
  Options options = SoloOptions(1);
  options.max_inflight_bytes = 150;  // Solo says that an entry has 100
  options.max_append_bytes = 1000;
  Solo solo(SeedNode(3), options);
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  solo.Forget();
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
    solo.Settle();
  }
  EXPECT_EQ(solo.orders.size(), 2u);
  EXPECT_EQ(solo.orders[1].max_bytes, 50u);
}

TEST(RaftFlow, OneOrderAtATimeAndADroppedOneIsTriedAgainLater) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  solo.Forget();
  solo.answer_orders = false;
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Settle();
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Settle();
  ASSERT_EQ(solo.orders.size(), 1u);
  solo.raft.OnSent(NodeId(2), solo.orders[0].first - 1, 0);  // nothing could be read
  solo.Settle();
  EXPECT_EQ(solo.orders.size(), 1u) << "no tight loop";
  solo.Pass(20);
  solo.Step(2, 1, HeartbeatReply{.last = 1});
  solo.Settle();
  EXPECT_EQ(solo.orders.size(), 2u);
}

TEST(RaftFlow, ProposalsBeyondTheUncommittedBoundAreRefused) {
  Options options = SoloOptions(1);
  options.max_uncommitted_bytes = 100;
  Solo solo(SeedNode(3), options);
  solo.Lead(3);
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0, std::string(200, 'x'))).ok()) << "one always fits";
  EXPECT_EQ(solo.raft.Propose(MakeEntry(0, 0)).error().code, ErrorCode::kThrottled);
  solo.Settle();
  solo.Acknowledge(2, 2);
  EXPECT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
}

/// A leader of three with three entries of 100 bytes each on their way to node 2.
void SendThree(Solo& solo) {
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
    solo.Settle();
  }
  solo.Forget();
}

/// The orders to node 2, as {prev, last}.
std::vector<std::pair<Index, Index>> OrdersTo2(const Solo& solo) {
  std::vector<std::pair<Index, Index>> orders;
  for (const Replicate& order : solo.orders) {
    if (order.to == NodeId(2)) orders.emplace_back(order.prev.index, order.last);
  }
  return orders;
}

using Orders = std::vector<std::pair<Index, Index>>;

TEST(RaftFlow, WhatIsOnItsWayOverASlowLineIsSentOnce) {
  Solo solo(SeedNode(3));
  SendThree(solo);
  for (int i = 0; i < 100; ++i) {
    solo.Pass(10);
    solo.Step(2, 1, HeartbeatReply{.last = 1});
    solo.Settle();
  }
  const Orders orders = OrdersTo2(solo);
  EXPECT_FALSE(orders.empty()) << "it is asked what it holds";
  for (const auto& [prev, last] : orders) {
    EXPECT_EQ(prev, 4u);
    EXPECT_EQ(last, 4u) << "no entry is sent again";
  }
}

TEST(RaftFlow, LeaderFindsTheLastCommonEntryInOneRoundATerm) {
  Solo solo(SeedNode(3, {1, 1, 1, 1, 5, 5, 5, 5}, {5, {}}));
  solo.Lead(3);
  ASSERT_TRUE(solo.orders.empty());
  // The follower has 1@1 2@1 3..7@3: its last entry of a term at most 5, up to 8, is 7@3.
  solo.Step(2, 6, AppendReply{.rejected = 8, .hint = {7, 3}});
  solo.Take();
  ASSERT_EQ(solo.orders.size(), 1u);
  EXPECT_EQ(solo.orders[0].prev, (Position{4, 1})) << "all of term 5 is skipped at once";
}

TEST(RaftFlow, ALostAppendIsSentAgainOnceTheFollowerSaysThatItLacksIt) {
  Solo solo(SeedNode(3));
  SendThree(solo);
  solo.Pass(20);
  solo.Step(2, 1, HeartbeatReply{.last = 1});
  solo.Settle();
  ASSERT_EQ(OrdersTo2(solo), Orders({{4, 4}}));
  solo.Forget();
  solo.Step(2, 1, AppendReply{.rejected = 4, .hint = {2, 1}});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders({{2, 4}}));
}

TEST(RaftFlow, AfterABrokenConnectionOnlyWhatWasLostIsSentAgain) {
  Solo solo(SeedNode(3));
  SendThree(solo);
  solo.raft.OnUnreachable(NodeId(2));
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders()) << "nothing leaves before it is heard";
  solo.Step(2, 1, HeartbeatReply{.last = 3});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders({{4, 4}}));
  solo.Forget();
  solo.Step(2, 1, AppendReply{.rejected = 4, .hint = {3, 1}});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders({{3, 4}}));
  // Had nothing been lost, the stream would go on where it was.
  Solo other(SeedNode(3));
  SendThree(other);
  other.raft.OnUnreachable(NodeId(2));
  other.Step(2, 1, HeartbeatReply{.last = 3});
  other.Settle();
  other.Acknowledge(2, 4);
  other.Forget();
  ASSERT_TRUE(other.raft.Propose(MakeEntry(0, 0)).ok());
  other.Settle();
  EXPECT_EQ(OrdersTo2(other), Orders({{4, 5}}));
}

TEST(RaftFlow, FollowerThatSyncedLessThanItAcknowledgedIsSentTheRestAgain) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Settle();
  solo.Acknowledge(2, 6);
  solo.Pass(30);
  solo.Forget();
  solo.Step(2, 1, HeartbeatReply{.last = 3});
  solo.Settle();
  ASSERT_EQ(solo.orders.size(), 1u);
  EXPECT_EQ(solo.orders[0].first, 4u);
  EXPECT_EQ(solo.raft.commit(), 6u);
}

TEST(RaftFlow, APeerThatBeganAfterItsLeaderIsAskedWhatItHoldsWhenItIsFirstHeard) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.Forget();
  solo.Step(2, 1, HeartbeatReply{.last = 0});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders({{1, 1}}));
  solo.Forget();
  solo.Step(2, 1, HeartbeatReply{.last = 0});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders()) << "the question may be on its way";
  solo.Step(2, 1, AppendReply{.rejected = 1, .hint = {0, 0}});
  solo.Settle();
  EXPECT_EQ(OrdersTo2(solo), Orders({{0, 1}}));
}

TEST(RaftFlow, UnreachablePeerIsLeftAloneUntilItIsHeardAgainAndThenServedAtOnce) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  solo.raft.OnUnreachable(NodeId(2));
  solo.Forget();
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Settle();
  for (const Replicate& order : solo.orders) EXPECT_NE(order.to, NodeId(2));
  solo.Step(2, 1, HeartbeatReply{.last = 1});
  solo.Take();
  ASSERT_FALSE(solo.orders.empty());
  EXPECT_EQ(solo.orders.back().to, NodeId(2));
  EXPECT_EQ(solo.orders.back().prev, (Position{1, 1}));
}

TEST(RaftFlow, EagerCommitTellsFollowersAtOnce) {
  Options options = SoloOptions(1);
  options.eager_commit = true;
  Solo solo(SeedNode(3), options);
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  EXPECT_EQ(solo.LastTo<Heartbeat>(2)->commit, 1u);
  EXPECT_TRUE(solo.SentTo<Heartbeat>(3).empty()) << "3 does not hold it";
}

TEST(RaftFlow, EagerFirstCommitTellsOfNoOtherCommit) {
  Options options = SoloOptions(1);
  options.eager_first_commit = true;
  Solo solo(SeedNode(3, {1}, {.term = 1}), options);
  solo.Lead(3);
  solo.Acknowledge(2, 2);
  ASSERT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u);
  EXPECT_EQ(solo.LastTo<Heartbeat>(2)->commit, 2u);
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Settle();
  solo.Acknowledge(2, 3);
  EXPECT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u);
}

TEST(RaftFlow, AHeartbeatThatOnlyTellsOfACommitIsNotAnswered) {
  Options options = SoloOptions(1);
  options.silent_commit_notices = true;
  Solo solo(SeedNode(3, {1, 1, 1}, {.term = 1}), options);
  const auto is_answered = [&solo](const Heartbeat& heartbeat) {
    solo.Forget();
    solo.Step(2, 1, heartbeat);
    solo.Settle();
    return solo.LastTo<HeartbeatReply>(2).has_value();
  };
  EXPECT_FALSE(is_answered({.commit = 1}));
  EXPECT_EQ(solo.committed, 1U);
  EXPECT_TRUE(is_answered({.commit = 1})) << "the leader may have heard nothing since";
  EXPECT_TRUE(is_answered({.commit = 2, .read_id = 5}));
  EXPECT_TRUE(is_answered({.commit = 4})) << "it lacks what the leader believes it to hold";
}

TEST(RaftFlow, AMemberAnswersTheHeartbeatThatCommitsItsRemoval) {
  Options options = SoloOptions(1);
  options.silent_commit_notices = true;
  Solo solo(SeedNode(3, {1}, {.term = 1}), options);
  const Entry removal{.index = 2,
                      .term = 1,
                      .type = EntryType::kMembership,
                      .payload = EncodeMembership({.voters = {NodeId(2), NodeId(3)}})};
  solo.Step(2, 1, AppendRequest{.prev = {1, 1}, .entries = {removal}, .commit = 1});
  solo.Settle();
  solo.Step(2, 1, Heartbeat{.commit = 2});
  solo.Settle();
  EXPECT_EQ(solo.committed, 2U);
  EXPECT_TRUE(solo.LastTo<HeartbeatReply>(2).has_value());
}

TEST(RaftFlow, AQuietStartWaitsForSigns) {
  Options options = SoloOptions(1);
  options.quiet_start_ticks = 30;
  Solo solo(SeedNode(3), options);
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  solo.Pass(39);
  EXPECT_TRUE(solo.SentTo<Heartbeat>(2).empty());
  solo.Pass(1);
  EXPECT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u) << "no sign came";
}

TEST(RaftFlow, ALaterLeaderDoesNotStartQuietly) {
  Options options = SoloOptions(1);
  options.quiet_start_ticks = 30;
  Solo solo(SeedNode(3, {1}, {.term = 1}), options);
  solo.Lead(3);
  solo.Pass(10);
  EXPECT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u);
}

// ---- time ----

TEST(RaftFlow, ALeaderWhoseDiskIsBusyLeadsOnAndOneWhoseDiskHangsDoesNot) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  ASSERT_TRUE(solo.raft.Propose(MakeEntry(0, 0)).ok());
  solo.Take();  // its write waits, behind those of other groups
  const auto pass = [&solo](Ticks ticks) {
    for (Ticks i = 0; i < ticks; ++i) {
      solo.raft.Tick(++solo.now);
      for (const int peer : {2, 3}) solo.Step(peer, 1, HeartbeatReply{.last = 1});
      solo.Take();
    }
  };
  for (int i = 0; i < 10; ++i) {
    pass(90);
    solo.raft.HeardDisk(solo.now);
    ASSERT_TRUE(solo.raft.IsLeader());
  }
  pass(99);
  EXPECT_TRUE(solo.raft.IsLeader());
  pass(1);
  EXPECT_FALSE(solo.raft.IsLeader());
}

TEST(RaftFlow, HeartbeatsOfAllGroupsFallOnTheSameTicks) {
  Solo solo(SeedNode(3));
  solo.Pass(7);
  solo.Lead(3);
  EXPECT_EQ(solo.raft.NextDue(), 10u);
  solo.Pass(3);
  EXPECT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u);
  solo.now = 47;
  solo.raft.Tick(47);
  EXPECT_EQ(solo.raft.NextDue(), 50u);
}

TEST(RaftFlow, FollowersDeadlineMovesWithoutAReadyBeyondTheAnswer) {
  Solo solo(SeedNode(3));
  solo.Step(2, 1, Heartbeat{});
  solo.Settle();
  solo.Forget();
  const Ticks before = solo.raft.NextDue();
  solo.Pass(10);
  solo.Step(2, 1, Heartbeat{});
  EXPECT_EQ(solo.raft.NextDue(), before + 10);
  solo.Settle();
  EXPECT_EQ(solo.sent.size(), 1u);
  EXPECT_TRUE(solo.hard_states.empty());
  EXPECT_TRUE(solo.role_changes.empty());
}

TEST(RaftFlow, NothingHappensBeforeNextDueAndSomethingAtIt) {
  for (uint64_t seed = 1; seed < 200; ++seed) {
    Random random(TestSeed(seed));
    Options options = SoloOptions(1);
    options.seed = TestSeed(seed);
    Solo solo(SeedNode(random.Chance(1, 3) ? 1 : 3), options);
    if (random.Chance(1, 2)) solo.Lead(3);
    if (solo.raft.IsLeader() && random.Chance(1, 2)) (void)solo.raft.TransferLeadership(NodeId(2));
    if (solo.raft.IsLeader() && random.Chance(1, 2)) {
      (void)solo.raft.Propose(MakeEntry(0, 0));
      solo.Take();  // and its disk hangs
    } else {
      solo.Settle();
    }
    for (int i = 0; i < 20 && solo.raft.NextDue() != kNever; ++i) {
      const Ticks due = solo.raft.NextDue();
      if (due > solo.now) {
        solo.raft.Tick(due - 1);
        ASSERT_FALSE(solo.raft.HasReady()) << "seed " << seed << " tick " << due - 1;
        ASSERT_EQ(solo.raft.NextDue(), due);
      }
      solo.now = due;
      solo.raft.Tick(due);
      ASSERT_TRUE(solo.raft.HasReady() || solo.raft.NextDue() > due) << "seed " << seed;
      solo.Take();
    }
  }
}

TEST(RaftFlow, SkippedTicksDoWhatIsDueOnce) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.raft.Tick(45);
  solo.Settle();
  EXPECT_EQ(solo.SentTo<Heartbeat>(2).size(), 1u);
  EXPECT_EQ(solo.raft.NextDue(), 50u);
}

// ---- what comes from outside ----

TEST(RaftFlow, ForeignAndBrokenMessagesAreCountedAndDropped) {
  Solo solo(SeedNode(3, {1, 1}, {2, {}}));
  solo.raft.Step({.from = NodeId(2), .to = NodeId(9), .term = 9, .body = Heartbeat{}});
  solo.Step(1, 9, Heartbeat{});                                                  // from itself
  solo.Step(2, 2, AppendRequest{.prev = {2, 1}, .entries = {MakeEntry(4, 2)}});  // a hole
  solo.Step(2, 2, AppendRequest{.prev = {2, 1}, .entries = {MakeEntry(3, 0)}});  // a falling term
  solo.Step(2, 2, AppendRequest{.prev = {2, 1}, .entries = {MakeEntry(3, 7)}});  // of the future
  Entry unreadable = MakeEntry(3, 2);
  unreadable.type = EntryType::kMembership;
  solo.Step(2, 2, AppendRequest{.prev = {2, 1}, .entries = {unreadable}});
  solo.Step(2, 2, AppendReply{.accepted = true, .match = 2});  // to a follower
  EXPECT_EQ(solo.raft.dropped_messages(), 7u);
  EXPECT_EQ(solo.raft.term(), 2u);
  EXPECT_EQ(solo.raft.status().last, (Position{2, 1}));
}

TEST(RaftFlow, LeaderDropsAnAnswerBeyondItsOwnLog) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  const uint64_t before = solo.raft.dropped_messages();
  solo.Acknowledge(2, 99);
  EXPECT_EQ(solo.raft.commit(), 0u);
  EXPECT_EQ(solo.raft.dropped_messages(), before + 1);
}

using RaftFlowDeathTest = testing::Test;

TEST(RaftFlowDeathTest, TwoLeadersInOneTermEndTheProcess) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  EXPECT_DEATH(solo.Step(2, 1, Heartbeat{}), "two leaders in one term");
}

TEST(RaftFlowDeathTest, TruncationOfACommittedEntryEndsTheProcess) {
  Solo solo(SeedNode(3));
  solo.Step(2, 1, AppendRequest{.entries = {MakeEntry(1, 1), MakeEntry(2, 1)}, .commit = 2});
  EXPECT_DEATH(
      solo.Step(3, 2,
                AppendRequest{.entries = {MakeEntry(1, 2), MakeEntry(2, 2), MakeEntry(3, 2)}}),
      "a committed entry is never removed");
}

}  // namespace
}  // namespace jangada::raft::test
