// What a replica does when its log has lost its end, or when it may have forgotten its votes: it is
// refilled by its leader, and votes again when it is whole.
#include <gtest/gtest.h>

#include "server/partition/partition_state.h"
#include "server/replication/checkpoint_state.h"
#include "server/replication/replica.h"
#include "tests/server/partition/test_cluster.h"
#include "tests/server/replication/big_records.h"

namespace jangada::testing {
namespace {

TEST(ReplicaTest, DamageFoundAtStartIsRepairedAndTheReplicaVotesAgain) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 20);
  AwaitConvergence(&cluster);
  const int damaged = OtherThan(cluster.Leader());
  cluster.Crash(damaged);
  cluster.store(damaged).LoseTail(TestCluster::kGroup, 8);
  cluster.Start(damaged, {1, 2, 3});
  EXPECT_TRUE(cluster.partition(damaged).replica().status().repairing);
  ProduceBigs(&cluster, 20, 22);
  AwaitConvergence(&cluster);
  cluster.RunFor(kSecond);
  EXPECT_FALSE(cluster.partition(damaged).replica().status().repairing);
  EXPECT_EQ(ReadAllFrom(&cluster, damaged, 0), Bigs(0, 22));
}

TEST(ReplicaTest, NoCheckpointIsWrittenDuringARepair) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 20);
  AwaitConvergence(&cluster);
  const int damaged = OtherThan(cluster.Leader());
  cluster.Crash(damaged);
  cluster.store(damaged).LoseTail(TestCluster::kGroup, 8);
  cluster.Isolate(damaged);
  cluster.Start(damaged, {1, 2, 3});
  std::optional<Status> answer;
  cluster.partition(damaged).replica().TakeCheckpoint([&](const Status& s) { answer = s; });
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->error().code, ErrorCode::kUnavailable);
}

TEST(ReplicaTest, DamagedReplicaHelpsElectNobodyUntilItIsRepaired) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 10);
  AwaitConvergence(&cluster);
  const int leader = cluster.Leader();
  const int damaged = OtherThan(leader);
  const int third = 6 - leader - damaged;
  cluster.Crash(damaged);
  cluster.store(damaged).LoseTail(TestCluster::kGroup, 4);
  cluster.Crash(leader);
  cluster.Start(damaged, {1, 2, 3});
  cluster.RunFor(20 * kSecond);
  EXPECT_EQ(cluster.Leader(), 0);  // one healthy voter of three is no majority
  cluster.Start(leader);
  EXPECT_NE(cluster.AwaitLeader(), damaged);
  EXPECT_EQ(cluster.ReadAll(cluster.Leader()).value(), Bigs(0, 10));
  AwaitConvergence(&cluster);
  cluster.RunFor(kSecond);
  // Repaired, it is the second voter that the third needs.
  cluster.Crash(leader);
  cluster.AwaitLeader();
  EXPECT_TRUE(cluster.IsUp(third));
}

TEST(ReplicaTest, ReplicaThatLostItsVotesMakesTheGroupWaitForBothOthersAndNeverVotesTwice) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 10);
  AwaitConvergence(&cluster);
  const int leader = cluster.Leader();
  const int lost = OtherThan(leader);
  const int third = 6 - leader - lost;
  cluster.Crash(lost);
  cluster.store(lost).LoseEverything();
  cluster.Crash(third);
  cluster.Start(lost, {1, 2, 3});
  const auto append = cluster.Append(leader, BatchOf({"waits"}));
  cluster.RunFor(10 * kSecond);
  EXPECT_FALSE(append->has_value()) << "the third may follow a leader that the lost vote elected";
  EXPECT_TRUE(cluster.partition(lost).replica().status().repairing);
  cluster.Start(third);
  ASSERT_TRUE(cluster.RunUntil([&] { return append->has_value(); }));
  AwaitConvergence(&cluster);
  cluster.RunFor(kSecond);
  EXPECT_FALSE(cluster.partition(lost).replica().status().repairing);
  const storage::GroupState state = cluster.store(lost).Load()->at(0);
  EXPECT_FALSE(state.damaged);
  EXPECT_EQ(state.hard_state.vote, NodeId(cluster.Leader()));
  EXPECT_EQ(ReadAllFrom(&cluster, lost, 0).size(), (*append)->ok() ? 11u : 10u);
}

/// A checkpoint of the leader's came to a log that holds the place where it begins, so what is
/// behind stayed, and goes another way; then the power went.
TEST(ReplicaTest, SuffixThatStayedBehindACheckpointIsNotTakenForCommittedByARestart) {
  TestCluster cluster;
  ProduceBigs(&cluster, 0, 5);
  AwaitConvergence(&cluster);
  const int node = OtherThan(cluster.Leader());
  cluster.Crash(node);
  cluster.Isolate(node);
  const storage::GroupState held = cluster.store(node).Load()->at(0);
  ASSERT_GE(held.last.index, 5u);
  server::CheckpointState contents;
  contents.base.meta.last = {2, held.terms.front().term};
  contents.base.meta.membership.membership.voters = {NodeId(1), NodeId(2), NodeId(3)};
  contents.base.next_offset = 1;
  contents.applied = {5, held.terms.back().term + 1};
  contents.next_offset = 4;
  contents.machine = server::PartitionState(100).Encode();
  storage::GroupWrite write{TestCluster::kGroup};
  write.install = storage::GroupWrite::Install{
      {contents.base.meta, contents.base.next_offset, 0, server::EncodeCheckpointState(contents)},
      true};
  std::optional<Status> written;
  cluster.store(node).Persist(std::move(write), cluster.executor(node),
                              [&](const Status& status) { written = status; });
  ASSERT_TRUE(cluster.RunUntil([&] { return written.has_value(); }));
  ASSERT_TRUE(written->ok());
  cluster.Start(node);
  EXPECT_EQ(cluster.partition(node).replica().status().last, held.last);
  EXPECT_EQ(cluster.partition(node).replica().status().commit, 2u) << "the rest may be replaced";
}

TEST(ReplicaTest, ReplicaThatWasMovedAwayAndBackElectsNobodyWithTheOldConfiguration) {
  TestCluster cluster({.nodes = 5, .first_voters = 3});
  if (cluster.AwaitLeader() != 3) {
    ASSERT_TRUE(cluster.partition(cluster.Leader()).TransferLeadership(NodeId(3)).ok());
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Leader() == 3; }));
  }
  for (const int joiner : {4, 5}) cluster.Start(joiner);
  cluster.Isolate(2);  // it goes on to know of {1, 2, 3} only
  ASSERT_TRUE(cluster.ChangeMembership({1, 2, 3}, {4, 5}).ok());
  for (const int joiner : {4, 5}) AwaitWhole(&cluster, joiner);
  ASSERT_TRUE(cluster.ChangeMembership({3, 4, 5}).ok());
  bool erased = false;
  cluster.partition(1).Remove([&](const Status& status) { erased = status.ok(); });
  ASSERT_TRUE(cluster.RunUntil([&] { return erased; }));
  cluster.Crash(1);
  cluster.Start(1);

  // Now 1 is moved back, and hears of its group from 2 first.
  cluster.Heal();
  for (const int other : {3, 4, 5}) {
    cluster.Cut(1, other);
    cluster.Cut(2, other);
  }
  ASSERT_TRUE(cluster.ChangeMembership({3, 4, 5}, {1}).ok());
  cluster.RunFor(20 * kSecond);
  EXPECT_NE(cluster.partition(2).replica().status().role, raft::Role::kLeader);

  cluster.Heal();
  AwaitWhole(&cluster, 1);
  EXPECT_TRUE(cluster.ChangeMembership({1, 3, 4}).ok()) << "whole again, it is one like any other";
}

}  // namespace
}  // namespace jangada::testing
