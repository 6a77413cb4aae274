// Commits that arrive over a member's former connection, in both kinds of group.
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>

#include "tests/server/groups/consumer_bench.h"

namespace jangada::server::groups::testing {
namespace {

using enum GroupError;

class LateCommitTest : public ConsumerBench, public ::testing::WithParamInterface<GroupType> {
 protected:
  void SetUp() override {
    leader_ = cluster_.AwaitLeader();
    if (GetParam() == GroupType::kClassic) {
      member_ = cluster_.MembershipOf("g", cluster_.JoinAlone(leader_, "g"));
      return;
    }
    const Consumer& consumer = Add("m");
    ASSERT_TRUE(Settles());
    member_ = {
        .group = "g", .generation = consumer.says.epoch, .member_id = "m", .instance_id = {}};
  }

  /// Opens a connection to the leader, and returns when that was.
  int64_t Connect() {
    cluster_.RunFor(1000);
    return cluster_.executor(leader_).NowUs();
  }
  void Begin(int64_t connection, int64_t offset, Callback<OffsetErrors> done) {
    cluster_.at(leader_).Commit({.member = member_,
                                 .offsets = {{.where = {"t", 0}, .offset = offset, .metadata = {}}},
                                 .connected_us = connection},
                                std::move(done));
  }
  GroupError CommitOver(int64_t connection, int64_t offset) {
    return cluster_
        .Await<OffsetErrors>(
            [&](Callback<OffsetErrors> done) { Begin(connection, offset, std::move(done)); })
        .error;
  }
  int64_t Committed() { return cluster_.Fetch(leader_, "g", "t", 0); }

  /// Another node takes over. Returns a connection to it from before.
  int64_t FailOver() {
    const int former = leader_;
    cluster_.RunFor(1000);
    const int64_t connection = cluster_.executor((former % 3) + 1).NowUs();
    cluster_.Crash(former);
    leader_ = cluster_.AwaitLeader(former);
    return connection;
  }

 private:
  int leader_ = 0;
  GroupMembership member_;
};

TEST_P(LateCommitTest, AFormerConnectionDoesNotUndoNewerCommits) {
  const int64_t former = Connect();
  const int64_t current = Connect();
  ASSERT_EQ(CommitOver(current, 10), kNone);
  ASSERT_EQ(CommitOver(current, 20), kNone);
  EXPECT_EQ(CommitOver(former, 10), kLateCommit);
  EXPECT_EQ(Committed(), 20);
}

TEST_P(LateCommitTest, NorOneThatIsStillUnderWay) {
  const int64_t former = Connect();
  const int64_t current = Connect();
  ASSERT_EQ(CommitOver(current, 10), kNone);
  Begin(current, 20, [](const OffsetErrors& errors) { EXPECT_EQ(errors.error, kNone); });
  EXPECT_EQ(CommitOver(former, 10), kLateCommit);
  cluster_.RunFor(kSecond);
  EXPECT_EQ(Committed(), 20);
}

TEST_P(LateCommitTest, NorOneThatAnotherCoordinatorTook) {
  ASSERT_EQ(CommitOver(Connect(), 20), kNone);
  const int64_t former = FailOver();
  EXPECT_EQ(CommitOver(former, 10), kLateCommit);
  EXPECT_EQ(Committed(), 20);
  EXPECT_EQ(CommitOver(Connect(), 10), kNone);
  EXPECT_EQ(Committed(), 10);
}

TEST_P(LateCommitTest, AMemberRewindsOverTheConnectionThatItUses) {
  const int64_t first = Connect();
  ASSERT_EQ(CommitOver(first, 20), kNone);
  EXPECT_EQ(CommitOver(first, 5), kNone);
  EXPECT_EQ(Committed(), 5);
  const int64_t second = FailOver();
  EXPECT_EQ(CommitOver(second, 6), kNone);
  EXPECT_EQ(CommitOver(second, 2), kNone);
  EXPECT_EQ(Committed(), 2);
}

TEST_P(LateCommitTest, APoolOfConnectionsCommitsOverEachInTurn) {
  const int64_t older = Connect();
  const int64_t newer = Connect();
  for (int64_t offset = 1; offset < 6; ++offset) {
    EXPECT_EQ(CommitOver(newer, offset), kNone);
    EXPECT_EQ(CommitOver(older, offset), kNone);
    EXPECT_EQ(CommitOver(older, offset + 1), kNone);
  }
  EXPECT_EQ(Committed(), 6);
}

INSTANTIATE_TEST_SUITE_P(Groups, LateCommitTest,
                         ::testing::Values(GroupType::kClassic, GroupType::kConsumer));

}  // namespace
}  // namespace jangada::server::groups::testing
