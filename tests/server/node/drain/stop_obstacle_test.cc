#include "server/node/drain/stop_obstacle.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

using Kind = StopObstacle::Kind;

/// Node 1 is to stop.
class StopObstacleTest : public ::testing::Test {
 protected:
  void Hold(const std::vector<uint64_t>& matches) {
    partition_.replicas.clear();
    for (const uint64_t match : matches) {
      const NodeId node(static_cast<int32_t>(partition_.replicas.size()) + 1);
      partition_.replicas.push_back(
          {.node = node, .voter = true, .live = true, .match_index = match});
      view_.nodes[node].live = true;
    }
  }
  std::optional<StopObstacle> Judge() const { return JudgeReplicas(view_, partition_, goals_); }

  StopView view_{NodeId(1), {}};
  PartitionView partition_;
  StopGoals goals_{.first = 1000, .recent = 1000};
};

TEST_F(StopObstacleTest, TheMajorityThatIsLeftMustHoldWhatIsCommitted) {
  Hold({1000, 1000, 5});
  EXPECT_EQ(Judge(), (StopObstacle{Kind::kBehind, NodeId(3)}));
  Hold({1000, 1000, 999});
  EXPECT_EQ(Judge(), (StopObstacle{Kind::kBehind, NodeId(3)}));
  Hold({5, 1000, 1000});
  EXPECT_EQ(Judge(), std::nullopt);
  Hold({1000, 1000, 1000, 1000, 5});
  EXPECT_EQ(Judge(), std::nullopt);
}

TEST_F(StopObstacleTest, ALagThatAroseDuringTheCheckIsWaitedForButRefusesNoStop) {
  goals_.first = 990;
  Hold({1000, 1000, 1000, 5, 990});
  ASSERT_EQ(Judge(), (StopObstacle{Kind::kSlightlyBehind, NodeId(5)}));
  EXPECT_TRUE(Judge()->Passes());
  EXPECT_TRUE(VerdictOn({{*Judge(), {"t/0"}}}).obstacles.empty());
}

TEST_F(StopObstacleTest, EntriesThatANewLeaderDroppedAreNotWaitedFor) {
  Hold({998, 998, 998});
  EXPECT_EQ(Judge(), std::nullopt);
}

TEST_F(StopObstacleTest, ANodeWhoseDiskIsFullDoesNotCount) {
  partition_.group = GroupId(7);
  Hold({1000, 1000, 1000});
  view_.nodes[NodeId(1)].condition.accepts_produce = false;
  EXPECT_EQ(Judge(), std::nullopt) << "the full node itself may stop";
  view_.nodes[NodeId(3)].condition.accepts_produce = false;
  EXPECT_EQ(Judge(), (StopObstacle{Kind::kNodeImpaired, NodeId(3)}));
}

TEST_F(StopObstacleTest, NodesThatAreUnderRepairDrainedOrDownDoNotCount) {
  Hold({1000, 1000, 1000});
  NodeView& other = view_.nodes[NodeId(2)];
  other.condition.repairing.push_back(partition_.group);
  EXPECT_EQ(Judge(), (StopObstacle{Kind::kNodeImpaired, NodeId(2)}));
  other.condition.draining = true;
  EXPECT_EQ(Judge(), (StopObstacle{Kind::kNodeDrained, NodeId(2)}));
  other.live = false;
  ASSERT_EQ(Judge(), (StopObstacle{Kind::kNodeDown, NodeId(2)}));
  EXPECT_FALSE(Judge()->Passes());
}

TEST_F(StopObstacleTest, ALearnerNeitherHelpsNorIsNeeded) {
  Hold({1000, 1000, 1000});
  partition_.replicas[2].voter = false;
  ASSERT_EQ(Judge(), (StopObstacle{Kind::kTooFewReplicas, {}}));
  EXPECT_TRUE(VerdictOn({{*Judge(), {"t/0"}}}).permanent);
  view_.self = NodeId(3);
  EXPECT_EQ(Judge(), std::nullopt);
}

}  // namespace
}  // namespace jangada::server
