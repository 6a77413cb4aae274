// When groups that nobody uses are forgotten, with their offsets: by their age, whatever the clocks
// show.
#include <gtest/gtest.h>

#include "tests/server/groups/groups_cluster.h"

namespace jangada::server::groups::testing {
namespace {

constexpr int64_t kSecondUs = GroupsCluster::kSecond;
constexpr int64_t kDayMs = 24 * 3'600'000;

TEST(GroupExpiry, GroupsThatNobodyUsesExpireAndThoseWithMembersDoNot) {
  GroupsCluster cluster({.offsets_retention_ms = 60'000});
  const int leader = cluster.AwaitLeader();
  EXPECT_EQ(cluster.CommitSimply(leader, "simple", "t", 0, 1), GroupError::kNone);
  const JoinedGroup lives = cluster.JoinAlone(leader, "lives");
  const JoinedGroup leaves = cluster.JoinAlone(leader, "leaves");
  EXPECT_EQ(cluster.Commit(leader, cluster.MembershipOf("lives", lives), "t", 0, 2).each.at(0),
            GroupError::kNone);
  EXPECT_EQ(cluster.Commit(leader, cluster.MembershipOf("leaves", leaves), "t", 0, 3).each.at(0),
            GroupError::kNone);
  for (int i = 0; i < 20; ++i) {  // 40 s
    cluster.RunFor(2 * kSecondUs);
    EXPECT_EQ(cluster.Heartbeat(leader, "lives", lives), GroupError::kNone);
    EXPECT_EQ(cluster.Heartbeat(leader, "leaves", leaves), GroupError::kNone);
  }
  cluster.Await<LeftGroup>([&](Callback<LeftGroup> done) {
    cluster.at(leader).Leave({.group = "leaves", .members = {{leaves.member_id, {}}}},
                             std::move(done));
  });
  for (int i = 0; i < 20; ++i) {
    cluster.RunFor(2 * kSecondUs);
    EXPECT_EQ(cluster.Heartbeat(leader, "lives", lives), GroupError::kNone);
  }
  EXPECT_EQ(cluster.at(leader).state().Find("simple"), nullptr);
  EXPECT_EQ(cluster.Fetch(leader, "leaves", "t", 0), 3);  // it is empty since 40 s
  for (int i = 0; i < 20; ++i) {
    cluster.RunFor(2 * kSecondUs);
    EXPECT_EQ(cluster.Heartbeat(leader, "lives", lives), GroupError::kNone);
  }
  EXPECT_EQ(cluster.Fetch(leader, "leaves", "t", 0), -1);
  EXPECT_EQ(cluster.Fetch(leader, "lives", "t", 0), 2);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }));
}

TEST(GroupExpiry, ATopicIsLeftOnceNoMemberReadsItAndItsLastCommitIsOld) {
  GroupsCluster cluster({.offsets_retention_ms = 60'000});
  const int leader = cluster.AwaitLeader();
  cluster.AddTopic("old", 2);
  const JoinedGroup joined = cluster.JoinAlone(leader, "g", "t");
  const GroupMembership member = cluster.MembershipOf("g", joined);
  const auto left_after = [&](int seconds) {
    for (int i = 0; i < seconds; ++i) {
      cluster.RunFor(kSecondUs);
      EXPECT_EQ(cluster.Heartbeat(leader, "g", joined), GroupError::kNone);
    }
    std::vector<std::string> left;
    for (const CommittedOffset& offset : cluster.Fetch(leader, "g").offsets) {
      if (offset.is_topic_left) left.push_back(offset.where.topic);
    }
    return left;
  };
  cluster.Commit(leader, member, "t", 0, 1);
  cluster.Commit(leader, member, "old", 0, 2);
  EXPECT_TRUE(left_after(40).empty());
  cluster.Commit(leader, member, "old", 1, 3);
  EXPECT_TRUE(left_after(40).empty()) << "one of its partitions had a commit";
  EXPECT_EQ(left_after(30), (std::vector<std::string>{"old", "old"}));
  EXPECT_EQ(cluster.Fetch(leader, "g", "old", 0), 2) << "the offsets stay";
  EXPECT_GT(cluster.at(leader).List().groups.at(0).last_used_ms, 0);
}

TEST(GroupExpiry, ALeaderWhoseClockMostNodesContradictForgetsNobody) {
  GroupsCluster cluster({.offsets_retention_ms = 60'000, .cluster_clock = true});
  const int leader = cluster.AwaitLeader();
  VirtualExecutor& clock = cluster.executor(leader);
  cluster.date(leader).Tell(clock, 0);
  EXPECT_EQ(cluster.CommitSimply(leader, "early", "t", 0, 1), GroupError::kNone);
  cluster.RunFor(40 * kSecondUs);
  const int64_t right_ms = clock.WallNowMs();
  clock.SetWallShift(30 * kDayMs);
  EXPECT_EQ(cluster.CommitSimply(leader, "late", "t", 0, 2), GroupError::kNone);
  const KeptGroup* late = cluster.at(leader).state().Find("late");
  ASSERT_NE(late, nullptr);
  EXPECT_LT(late->idle_since_ms - right_ms, 1'000) << "the others' date";
  cluster.RunFor(40 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(leader, "early", "t", 0), 1);
  clock.SetWallShift(0);
  cluster.RunFor(11 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(leader, "early", "t", 0), -1) << "it is idle since 90 s";
  EXPECT_EQ(cluster.Fetch(leader, "late", "t", 0), 2);
}

/// All machines come up in 1970, and somebody sets their clocks minutes later.
TEST(GroupExpiry, WhatWasCommittedAtAWrongDateIsAsYoungAsItIs) {
  GroupsCluster cluster({.offsets_retention_ms = 60'000});
  const auto set_clocks = [&cluster](int64_t shift_ms) {
    for (const int node : {1, 2, 3}) cluster.executor(node).SetWallShift(shift_ms);
  };
  set_clocks(-30 * kDayMs);
  const int first = cluster.AwaitLeader();
  EXPECT_EQ(cluster.CommitSimply(first, "g", "t", 0, 5), GroupError::kNone);
  cluster.RunFor(20 * kSecondUs);
  set_clocks(0);
  cluster.RunFor(20 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(first, "g", "t", 0), 5);
  cluster.Crash(first);
  const int second = cluster.AwaitLeader(first);
  cluster.RunFor(11 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(second, "g", "t", 0), 5) << "whoever leads next knows it, too";
  cluster.RunFor(50 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(second, "g", "t", 0), -1);
}

constexpr int64_t kShortRetentionMs = 300'000;

/// The offset of "g" is there for almost its retention from now on, and then goes.
void ExpectTimeToReturn(GroupsCluster& cluster) {
  const int leader = cluster.AwaitLeader();
  cluster.RunFor(kShortRetentionMs * 1000 - 20 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(leader, "g", "t", 0), 5);
  cluster.RunFor(60 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(leader, "g", "t", 0), -1);
}

TEST(GroupExpiry, AfterAllNodesStoodStillConsumersHaveTimeToReturn) {
  GroupsCluster cluster({.offsets_retention_ms = kShortRetentionMs});
  EXPECT_EQ(cluster.CommitSimply(cluster.AwaitLeader(), "g", "t", 0, 5), GroupError::kNone);
  for (const int node : {1, 2, 3}) cluster.Crash(node);
  cluster.RunFor(1'000 * kSecondUs);
  for (const int node : {1, 2, 3}) cluster.Start(node);
  ExpectTimeToReturn(cluster);
}

TEST(GroupExpiry, NodesThatRanWithoutAMajorityGiveThatTimeToo) {
  GroupsCluster cluster({.offsets_retention_ms = kShortRetentionMs});
  EXPECT_EQ(cluster.CommitSimply(cluster.AwaitLeader(), "g", "t", 0, 5), GroupError::kNone);
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Converged(); }));
  for (const int node : {1, 2, 3}) cluster.Isolate(node);
  cluster.RunFor(1'000 * kSecondUs);
  cluster.Heal();
  ExpectTimeToReturn(cluster);
}

TEST(GroupExpiry, AChangeOfLeadersDoesNotPutItOff) {
  GroupsCluster cluster({.offsets_retention_ms = kShortRetentionMs});
  const int first = cluster.AwaitLeader();
  EXPECT_EQ(cluster.CommitSimply(first, "g", "t", 0, 5), GroupError::kNone);
  cluster.RunFor(kShortRetentionMs * 1000 - 20 * kSecondUs);
  cluster.Crash(first);
  const int second = cluster.AwaitLeader(first);
  cluster.RunFor(60 * kSecondUs);
  EXPECT_EQ(cluster.Fetch(second, "g", "t", 0), -1);
}

TEST(GroupExpiry, AnEmptyGroupWithoutOffsetsIsSoonForgotten) {
  GroupsCluster cluster;  // offsets stay for a week
  const int leader = cluster.AwaitLeader();
  for (const std::string id : {"reads", "looks"}) {
    const JoinedGroup joined = cluster.JoinAlone(leader, id);
    if (id == "reads") cluster.Commit(leader, cluster.MembershipOf(id, joined), "t", 0, 1);
    cluster.Await<LeftGroup>([&](Callback<LeftGroup> done) {
      cluster.at(leader).Leave({.group = id, .members = {{joined.member_id, {}}}}, std::move(done));
    });
  }
  cluster.RunFor(500 * kSecondUs);
  EXPECT_NE(cluster.at(leader).state().Find("looks"), nullptr);
  cluster.RunFor(200 * kSecondUs);
  EXPECT_EQ(cluster.at(leader).state().Find("looks"), nullptr);
  EXPECT_NE(cluster.at(leader).state().Find("reads"), nullptr);
}

}  // namespace
}  // namespace jangada::server::groups::testing
