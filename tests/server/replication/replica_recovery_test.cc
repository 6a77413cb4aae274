// The last replica goes on alone, because an operator says that the others are lost for good:
// nothing that it holds is lost, and the group grows again from there.
#include <gtest/gtest.h>

#include "server/replication/replica.h"
#include "tests/server/partition/test_cluster.h"
#include "tests/server/replication/big_records.h"

namespace jangada::testing {
namespace {

using server::LoneContinuation;

constexpr raft::Term kNewTerm = 1'000;

/// What the operator sees of the replica, and would order.
LoneContinuation OrderFor(TestCluster* cluster, int node) {
  return {.last = cluster->partition(node).replica().status().last,
          .term = kNewTerm,
          .begin_at = std::nullopt};
}

Status Order(TestCluster* cluster, int node, const LoneContinuation& order) {
  std::optional<Status> answer;
  cluster->partition(node).replica().ContinueAlone(order, [&](const Status& s) { answer = s; });
  CHECK(cluster->RunUntil([&] { return answer.has_value(); }));
  return *answer;
}

/// Three nodes with `records` records, of which two are then gone. Answers the third.
int LoseTwo(TestCluster* cluster, int records) {
  ProduceBigs(cluster, 0, records);
  AwaitConvergence(cluster);
  const int last = OtherThan(cluster->Leader());
  for (int node = 1; node <= 3; ++node) {
    if (node != last) cluster->Crash(node);
  }
  cluster->RunFor(5 * kSecond);
  return last;
}

TEST(ReplicaRecoveryTest, TheLastOfThreeGoesOnAloneWithEveryRecord) {
  TestCluster cluster;
  const int last = LoseTwo(&cluster, 20);
  ASSERT_EQ(cluster.Leader(), 0);
  ASSERT_TRUE(Order(&cluster, last, OrderFor(&cluster, last)).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  EXPECT_GT(cluster.partition(last).replica().status().term, kNewTerm);
  ProduceBigs(&cluster, 20, 25);
  EXPECT_EQ(cluster.ReadAll(last).value(), Bigs(0, 25));
  cluster.Crash(last);
  cluster.Start(last);
  ASSERT_EQ(cluster.AwaitLeader(), last);
  EXPECT_EQ(cluster.ReadAll(last).value(), Bigs(0, 25));
}

TEST(ReplicaRecoveryTest, ItGoesOnAfterARestartToo) {
  TestCluster cluster({.checkpoint_every_bytes = 50'000});
  const int last = LoseTwo(&cluster, 20);
  cluster.Crash(last);
  cluster.Start(last);
  cluster.RunFor(kSecond);
  ASSERT_TRUE(Order(&cluster, last, OrderFor(&cluster, last)).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  EXPECT_EQ(cluster.ReadAll(last).value(), Bigs(0, 20));
}

TEST(ReplicaRecoveryTest, RecordsThatNobodyKnewToBeCommittedAreKept) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 5);
  AwaitConvergence(&cluster);
  const int last = cluster.Leader();
  cluster.Isolate(last);
  const auto unanswered = cluster.Append(last, BatchOf({Big(5)}));
  cluster.RunFor(10 * kSecond);
  for (int node = 1; node <= 3; ++node) {
    if (node != last) cluster.Crash(node);
  }
  ASSERT_TRUE(Order(&cluster, last, OrderFor(&cluster, last)).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  EXPECT_EQ(cluster.ReadAll(last).value(), Bigs(0, 6));
}

TEST(ReplicaRecoveryTest, TheGroupGrowsAgainFromThere) {
  TestCluster cluster({.nodes = 5, .first_voters = 3});
  const int last = LoseTwo(&cluster, 20);
  ASSERT_TRUE(Order(&cluster, last, OrderFor(&cluster, last)).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  cluster.Start(4);
  cluster.Start(5);
  ASSERT_TRUE(cluster.ChangeMembership({last}, {4, 5}).ok());
  AwaitWhole(&cluster, 4);
  AwaitWhole(&cluster, 5);
  ASSERT_TRUE(cluster.ChangeMembership({last, 4, 5}).ok());
  ProduceBigs(&cluster, 20, 22);
  AwaitConvergence(&cluster);
  cluster.Crash(last);
  const int next = cluster.AwaitLeader(last);
  EXPECT_EQ(cluster.ReadAll(next).value(), Bigs(0, 22));
}

TEST(ReplicaRecoveryTest, OrderedTwiceItHappensOnce) {
  TestCluster cluster;
  const int last = LoseTwo(&cluster, 3);
  const LoneContinuation order = OrderFor(&cluster, last);
  ASSERT_TRUE(Order(&cluster, last, order).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  const uint64_t starts = cluster.partition(last).counters().starts;
  const raft::Term term = cluster.partition(last).replica().status().term;
  EXPECT_TRUE(Order(&cluster, last, order).ok());
  EXPECT_EQ(cluster.partition(last).counters().starts, starts);
  EXPECT_EQ(cluster.partition(last).replica().status().term, term);
}

TEST(ReplicaRecoveryTest, AGroupWithALeaderIsLeftAlone) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 3);
  AwaitConvergence(&cluster);
  for (int node = 1; node <= 3; ++node) {
    const Status refused = Order(&cluster, node, OrderFor(&cluster, node));
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code, ErrorCode::kUnavailable);
    EXPECT_NE(refused.error().message.find("is led by node"), std::string::npos);
  }
  EXPECT_EQ(cluster.partition(1).counters().starts, 1u);
}

TEST(ReplicaRecoveryTest, WhatIsNotAsTheOperatorSawItIsRefused) {
  TestCluster cluster;
  const int last = LoseTwo(&cluster, 3);
  LoneContinuation shorter = OrderFor(&cluster, last);
  --shorter.last.index;
  LoneContinuation older = OrderFor(&cluster, last);
  older.term = cluster.partition(last).replica().status().term;
  LoneContinuation emptied = OrderFor(&cluster, last);
  emptied.begin_at = 2;  // and three records are there
  for (const LoneContinuation& order : {shorter, older, emptied}) {
    const Status refused = Order(&cluster, last, order);
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code, ErrorCode::kFailedPrecondition);
  }
  cluster.RunFor(5 * kSecond);
  EXPECT_EQ(cluster.Leader(), 0);
}

TEST(ReplicaRecoveryTest, ADamagedCopyGoesOnWithWhatIsSound) {
  TestCluster cluster;
  const int last = LoseTwo(&cluster, 20);
  cluster.Crash(last);
  cluster.store(last).LoseTail(TestCluster::kGroup, 8);
  cluster.Start(last, {1, 2, 3});
  cluster.RunFor(kSecond);
  ASSERT_TRUE(cluster.partition(last).replica().status().repairing);
  ASSERT_TRUE(Order(&cluster, last, OrderFor(&cluster, last)).ok());
  ASSERT_EQ(cluster.AwaitLeader(), last);
  const Values kept = cluster.ReadAll(last).value();
  EXPECT_GE(kept.size(), 5u);
  EXPECT_EQ(kept, Bigs(0, static_cast<int>(kept.size())));
  EXPECT_FALSE(cluster.store(last).Load()->at(0).damaged);
}

TEST(ReplicaRecoveryTest, AGroupOfWhichNothingIsLeftBeginsAnewAtAnOffset) {
  TestCluster cluster({.nodes = 3, .first_voters = 1});
  ProduceBigs(&cluster, 0, 3);
  cluster.Crash(1);
  cluster.Start(2);  // placed here, and nobody fills it
  cluster.RunFor(kSecond);
  const LoneContinuation order{.last = {}, .term = kNewTerm, .begin_at = 500};
  ASSERT_TRUE(Order(&cluster, 2, order).ok());
  ASSERT_EQ(cluster.AwaitLeader(), 2);
  EXPECT_TRUE(Order(&cluster, 2, order).ok());
  EXPECT_EQ(cluster.Produce(BatchOf({"first"})).value().base_offset, 500);
  EXPECT_EQ(cluster.Read(2, 3).error().code, ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(cluster.ReadAll(2, 500).value(), Values{"first"});
  cluster.Start(3);
  ASSERT_TRUE(cluster.ChangeMembership({2}, {3}).ok());
  AwaitWhole(&cluster, 3);
  ASSERT_TRUE(cluster.ChangeMembership({2, 3}).ok());
  EXPECT_EQ(ReadAllFrom(&cluster, 3, 500), Values{"first"});
  cluster.Crash(2);
  cluster.Start(2);
  cluster.AwaitLeader();
  EXPECT_EQ(ReadAllFrom(&cluster, 2, 500), Values{"first"});
}

}  // namespace
}  // namespace jangada::testing
