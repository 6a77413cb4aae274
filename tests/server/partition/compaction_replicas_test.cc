// Compacted logs between replicas: those that were away, are new, or are damaged.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/server/partition/compacted_cluster.h"

namespace jangada::testing {
namespace {

using Lines = CompactedCluster::Lines;

TEST(CompactedReplicas, AnAbsentMemberHoldsBackTheHorizon) {
  CompactedCluster cluster;
  cluster.Write({"deleted=1", "kept=1"});
  cluster.RunFor(kSecond);
  cluster.Crash(3);
  cluster.Write({"deleted", "last=1"});
  cluster.Compact();
  cluster.AwaitHorizon();
  EXPECT_EQ(cluster.Served(), (Lines{"1 kept=1", "2 deleted", "3 last=1"}));
  EXPECT_EQ(cluster.View().absent, std::vector{NodeId(3)});
  cluster.Start(3);
  cluster.AwaitHorizon();
  cluster.ExpectAllServe({"1 kept=1", "3 last=1"});
}

TEST(CompactedReplicas, OneThatWasRemovedAndComesBackWithItsLogStartsOver) {
  CompactedCluster cluster;
  cluster.Write({"deleted=1", "kept=1"});
  cluster.RunFor(kSecond);
  cluster.Crash(3);
  ASSERT_TRUE(cluster.ChangeMembership({1, 2}).ok());
  cluster.Write({"deleted", "last=1"});
  cluster.Compact();
  cluster.AwaitHorizon();
  ASSERT_EQ(cluster.Served(), (Lines{"1 kept=1", "3 last=1"}));
  cluster.Start(3);
  ASSERT_TRUE(cluster.ChangeMembership({1, 2}, {3}).ok());
  cluster.RunFor(5 * kSecond);
  ASSERT_TRUE(cluster.ChangeMembership({1, 2, 3}).ok());
  cluster.ExpectAllServe({"1 kept=1", "3 last=1"});
}

TEST(CompactedReplicas, AFollowerWhoseTailConflictsInsideAGapTakesTheRest) {
  CompactedCluster cluster;
  cluster.Write({"a=1"});
  const int old_leader = cluster.AwaitLeader();
  cluster.Isolate(old_leader);
  const auto lost = cluster.Append(old_leader, cluster.Batch({"never=1", "never=2"}));
  cluster.AwaitLeader(old_leader);
  for (int i = 2; i <= 3000; ++i) cluster.Write({"a=" + std::to_string(i)});
  cluster.Compact();
  cluster.Heal();
  cluster.RunFor(5 * kSecond);
  cluster.ExpectAllServe({"2999 a=3000"});
  EXPECT_FALSE(lost->value_or(server::ProduceResult()).ok());
}

TEST(CompactedReplicas, AFilledReplicaKnowsABatchWhoseRecordsAreGone) {
  ClusterOptions options = CompactedCluster::Options();
  options.max_append_bytes = 100;
  CompactedCluster cluster(options);
  cluster.AwaitLeader();
  cluster.Crash(3);
  const Bytes once(storage::WithProducer(cluster.Batch({"a=1"}).ToString(), 7, 0, 0));
  ASSERT_TRUE(cluster.Produce(once).ok());
  for (int i = 0; i < 20; ++i) cluster.Write({"a=2", std::to_string(i) + "=x"});
  cluster.Compact();
  for (int64_t life_us = 50'000; life_us < 250'000; life_us += 2'000) {  // at each step of it
    cluster.Start(3);
    cluster.RunFor(life_us);
    cluster.Crash(3);
  }
  cluster.Start(3);
  cluster.Lead(3);
  const Result<server::ProduceResult> again = cluster.Produce(once);
  ASSERT_TRUE(again.ok());
  EXPECT_TRUE(again->duplicate);
  EXPECT_EQ(cluster.Served().size(), 21U);
}

TEST(CompactedReplicas, DamagedGapsAndThinnedBatchesAreRepaired) {
  CompactedCluster cluster;
  for (int i = 0; i < 5; ++i) {
    cluster.Write({"hot=1", std::to_string(i) + "=x"});
    for (int j = 0; j < 5; ++j) cluster.Write({"hot=2"});
  }
  cluster.Compact();
  const Lines left = cluster.Served();
  for (const raft::Entry& row : cluster.Rows(2))
    cluster.store(2).Rot(TestCluster::kGroup, row.index);
  cluster.Scrub(2);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.store(2).rotten(TestCluster::kGroup) == 0; }));
  cluster.ExpectAllServe(left);
}

TEST(CompactedReplicas, ACopyThatIsNotCleanRepairsNothing) {
  CompactedCluster cluster;
  cluster.Write({"deleted=1", "kept=1"});
  for (int i = 0; i < 30; ++i) cluster.Write({std::to_string(i) + "=x"});
  cluster.Write({"deleted", "last=1"});
  cluster.scratch(3).SetFull(true);
  cluster.Compact();
  const auto rows = cluster.Rows(1);
  const auto thinned = std::ranges::find(rows, raft::EntryType::kRecords, &raft::Entry::type);
  cluster.Cut(1, 2);
  cluster.Crash(1);
  cluster.store(1).Rot(TestCluster::kGroup, thinned->index);
  cluster.Start(1);
  cluster.Scrub(1);
  cluster.RunFor(10 * kSecond);
  EXPECT_EQ(cluster.store(1).rotten(TestCluster::kGroup), 1U);
  cluster.Heal();
  cluster.RunFor(10 * kSecond);
  cluster.Lead(1);
  EXPECT_EQ(cluster.Served().front(), "1 kept=1");
}

TEST(CompactedReplicas, OneThatIsHalfFilledCanBeRecoveredAlone) {
  ClusterOptions options = CompactedCluster::Options();
  options.max_append_bytes = 100;
  CompactedCluster cluster(options);
  cluster.Write({"first=1"});
  cluster.RunFor(kSecond);
  cluster.Crash(3);
  for (int i = 0; i < 20; ++i) cluster.Write({"a=2", std::to_string(i) + "=x"});
  cluster.Compact();
  cluster.Start(3);
  server::Replica& replica = cluster.partition(3).replica();
  ASSERT_TRUE(cluster.RunUntil([&] { return replica.log_end_offset() > 5; }));
  cluster.Crash(1);
  cluster.Crash(2);
  cluster.RunFor(5 * kSecond);
  ASSERT_GT(replica.machine_applied(), replica.status().last.index);
  replica.ContinueAlone({.last = replica.status().last, .term = 100},
                        [](const Status& status) { EXPECT_TRUE(status.ok()); });
  cluster.Write({"later=1"});
  EXPECT_EQ(cluster.Served().front(), "0 first=1");
  EXPECT_EQ(cluster.Served().back(), "41 later=1");
}

}  // namespace
}  // namespace jangada::testing
