// Whose clock is wrong, and what a node with a wrong one takes for the date.
#include "server/node/peers/clock_watch.h"

#include <gtest/gtest.h>

#include "tests/server/partition/virtual_world.h"

namespace jangada::server {
namespace {

using jangada::testing::VirtualExecutor;
using jangada::testing::VirtualWorld;

constexpr int64_t kDayMs = 24 * 3'600'000;
constexpr int64_t kSecond = 1'000'000;

TEST(MostAheadTest, OnlyAMajorityOfAllNodesKnowsTheDate) {
  const auto most = [](const std::vector<int64_t>& clocks, size_t nodes) {
    ClocksAhead ahead;
    for (size_t i = 0; i < clocks.size(); ++i) ahead[NodeId(static_cast<int>(i) + 1)] = clocks[i];
    return MostAhead(ahead, nodes);
  };
  EXPECT_EQ(most({0}, 1), 0) << "alone it is believed";
  EXPECT_EQ(most({0}, 3), std::nullopt) << "nobody was heard yet";
  EXPECT_EQ(most({0, 900}, 3), 0);
  EXPECT_EQ(most({0, kDayMs}, 2), std::nullopt);
  EXPECT_EQ(most({0, kDayMs, 700}, 3), 700);
  EXPECT_EQ(most({0, kDayMs, kDayMs + 50}, 3), kDayMs) << "its own is the wrong one";
  EXPECT_EQ(most({0, kDayMs, 2 * kDayMs}, 3), std::nullopt);
  EXPECT_EQ(most({0, 10, -kDayMs, kDayMs}, 5), std::nullopt);
  EXPECT_EQ(most({0, 10, -kDayMs, kDayMs, 20}, 5), 10);
  EXPECT_EQ(most({}, 0), std::nullopt);
}

/// Node 1 of three, in virtual time, and what it hears.
class ClockWatchTest : public ::testing::Test {
 protected:
  NodeView Live(int64_t ahead_ms) const {
    NodeView view{.live = true, .condition = {}};
    view.condition.date_ms = VirtualWorld::kEpochMs + world_.now_us() / 1000 + ahead_ms;
    return view;
  }
  /// The others' clocks; node 1 tells what its own shows.
  std::map<NodeId, NodeView> Look(std::map<NodeId, NodeView> others, size_t cluster_size = 3) {
    others[NodeId(1)] = {.live = true, .condition = {.date_ms = executor_.WallNowMs()}};
    watch_.Look(&others, cluster_size);
    return others;
  }

  VirtualWorld world_;
  VirtualExecutor executor_{world_};
  ClusterClock date_;
  ClockWatch watch_{NodeId(1), executor_, date_};
};

TEST_F(ClockWatchTest, NothingIsAgreedUntilAMajorityWasHeard) {
  EXPECT_FALSE(date_.IsAgreed(executor_));
  Look({});
  EXPECT_FALSE(date_.IsAgreed(executor_));
  Look({{NodeId(2), Live(0)}}, /*cluster_size=*/0);
  EXPECT_FALSE(date_.IsAgreed(executor_)) << "of how many nodes?";
  Look({{NodeId(2), Live(0)}});
  EXPECT_TRUE(date_.IsAgreed(executor_));
  EXPECT_EQ(date_.NowMs(executor_), executor_.WallNowMs());
}

TEST_F(ClockWatchTest, TheDeadSayNothing) {
  NodeView dead = Live(0);
  dead.live = false;
  Look({{NodeId(2), dead}, {NodeId(3), dead}});
  EXPECT_FALSE(date_.IsAgreed(executor_));
}

TEST_F(ClockWatchTest, AClockAtItsVeryBeginningIsAClock) {
  executor_.SetWallShift(-executor_.WallNowMs());
  Look({}, /*cluster_size=*/1);
  EXPECT_TRUE(date_.IsAgreed(executor_));
}

TEST_F(ClockWatchTest, AnothersWrongClockIsNamedAndChangesNothingHere) {
  const auto nodes = Look({{NodeId(2), Live(30 * kDayMs)}, {NodeId(3), Live(-5)}});
  EXPECT_TRUE(date_.IsAgreed(executor_));
  EXPECT_NEAR(static_cast<double>(nodes.at(NodeId(2)).clock_ahead_ms), 30.0 * kDayMs, 10);
  EXPECT_NEAR(static_cast<double>(nodes.at(NodeId(1)).clock_ahead_ms), 0, 10);
}

TEST_F(ClockWatchTest, AWrongClockOfItsOwnIsNotBelievedFromTheMomentItIsSet) {
  const auto others = [this] {
    return std::map<NodeId, NodeView>{{NodeId(2), Live(0)}, {NodeId(3), Live(0)}};
  };
  Look(others());
  for (const int64_t shift_ms : {30 * kDayMs, -30 * kDayMs}) {
    const int64_t right_ms = executor_.WallNowMs();
    executor_.SetWallShift(shift_ms);
    EXPECT_FALSE(date_.IsAgreed(executor_)) << "before the next look";
    EXPECT_EQ(date_.NowMs(executor_), right_ms);
    EXPECT_EQ(Look(others()).at(NodeId(1)).clock_ahead_ms, shift_ms);
    world_.RunFor(10 * kSecond);
    EXPECT_FALSE(date_.IsAgreed(executor_));
    EXPECT_EQ(date_.NowMs(executor_), right_ms + 10'000);
    executor_.SetWallShift(0);
    EXPECT_TRUE(date_.IsAgreed(executor_)) << "it was set right";
  }
}

}  // namespace
}  // namespace jangada::server
