// A group changes its voters only after a fresh answer from a majority of the new ones.
#include <gtest/gtest.h>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

struct Roles {
  explicit Roles(TestCluster& cluster) : leader(cluster.AwaitLeader()) {}
  int leader;
  int second = leader % 3 + 1;
  int third = second % 3 + 1;
};

TEST(VoterProbeTest, AVoterDoesNotLeaveJustAfterAnotherHasFallenSilent) {
  TestCluster cluster;
  ASSERT_TRUE(cluster.Produce(BatchOf({"before"})).ok());
  const Roles roles(cluster);
  cluster.Isolate(roles.third);
  const Status changed = cluster.ChangeMembership({roles.leader, roles.third});
  ASSERT_FALSE(changed.ok());
  EXPECT_EQ(changed.error().code, ErrorCode::kUnavailable);
  EXPECT_TRUE(cluster.Produce(BatchOf({"after"})).ok()) << "two of three still commit";
  cluster.Heal();
  EXPECT_TRUE(cluster.ChangeMembership({roles.leader, roles.third}).ok());
}

TEST(VoterProbeTest, TheVoterThatIsSilentMayLeave) {
  TestCluster cluster;
  const Roles roles(cluster);
  cluster.Isolate(roles.third);
  EXPECT_TRUE(cluster.ChangeMembership({roles.leader, roles.second}).ok());
}

TEST(VoterProbeTest, TheOnlyVoterGivesALearnerItsVote) {
  TestCluster cluster;
  const Roles roles(cluster);
  ASSERT_TRUE(cluster.ChangeMembership({roles.leader}, {roles.second}).ok());
  EXPECT_TRUE(cluster.ChangeMembership({roles.leader, roles.second}).ok());
}

TEST(VoterProbeTest, ALeaderThatStopsAnswersTheChangeThatWaits) {
  TestCluster cluster;
  const Roles roles(cluster);
  cluster.Isolate(roles.third);
  std::optional<ErrorCode> code;
  cluster.partition(roles.leader)
      .replica()
      .ProposeMembership(
          {.voters = {NodeId(roles.leader), NodeId(roles.third)}, .learners = {}},
          [&code](const Result<server::Proposed>& proposed) { code = proposed.error().code; });
  cluster.Stop(roles.leader);
  EXPECT_EQ(code, ErrorCode::kShuttingDown);
}

}  // namespace
}  // namespace jangada::testing
