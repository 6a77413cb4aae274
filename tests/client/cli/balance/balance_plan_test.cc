#include "client/cli/balance/balance_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "base/random.h"

namespace jangada::client {
namespace {

constexpr int64_t kMiB = 1 << 20;

Layout NodesIn(int32_t nodes, int32_t racks = 0) {
  Layout layout;
  for (int32_t id = 1; id <= nodes; ++id) {
    NodeView& node = layout.nodes[id].view;
    node.live = true;
    node.disk_free_bytes = kMiB << 20;
    if (racks > 0) node.rack = std::to_string(id % racks);
  }
  return layout;
}

void Add(Layout& layout, const std::string& topic, int count, const std::vector<int32_t>& replicas,
         int64_t bytes = kMiB) {
  for (int i = 0; i < count; ++i) {
    layout.partitions.push_back(
        {{topic, static_cast<int32_t>(layout.partitions.size())}, replicas, bytes});
  }
}

Layout Applied(Layout layout, const BalancePlan& plan) {
  for (const Move& move : plan.moves)
    layout.partitions[static_cast<size_t>(move.where.partition)].replicas = move.to;
  return layout;
}

/// Between the nodes that lead most and least of the topic.
int LeaderGap(const Layout& layout, const std::string& topic) {
  std::vector<int> led(layout.nodes.size());
  for (const auto& one : layout.partitions)
    led[static_cast<size_t>(one.replicas[0] - 1)] += one.where.topic == topic;
  return std::ranges::max(led) - std::ranges::min(led);
}

size_t RacksOf(const Layout& layout, const std::vector<int32_t>& replicas) {
  std::set<std::string> racks;
  for (const int32_t node : replicas) racks.insert(layout.nodes.at(node).view.rack);
  return racks.size();
}

TEST(BalancePlan, LeadersAreLevelledWithinEachTopicThoughTheTotalsAreEven) {
  Layout layout = NodesIn(2);
  Add(layout, "busy", 4, {1, 2});
  Add(layout, "idle", 4, {2, 1});
  const BalancePlan plan = PlanBalance(layout, {}, false);
  EXPECT_EQ(plan.moves.size(), 4u);
  EXPECT_EQ(LeaderGap(Applied(layout, plan), "busy"), 0);
  EXPECT_EQ(PlanBalance(layout, {"busy"}, false).moves.size(), 2u);
}

TEST(BalancePlan, LeadershipPassesAlongAChainWithoutACopy) {
  Layout layout = NodesIn(3);
  Add(layout, "t", 2, {1, 2});
  Add(layout, "t", 1, {2, 3});
  const BalancePlan plan = PlanBalance(layout, {}, true);
  EXPECT_EQ(LeaderGap(Applied(layout, plan), "t"), 0);
  for (const Move& move : plan.moves) EXPECT_EQ(move.copies, 0);
}

TEST(BalancePlan, ANewNodeGetsItsShareOfThousandsAndNothingElseIsCopied) {
  Layout layout = NodesIn(4);
  Add(layout, "t", 2'000, {1, 2, 3});
  const BalancePlan plan = PlanBalance(layout, {}, false);
  int64_t copies = 0;
  for (const Move& move : plan.moves) copies += move.copies;
  EXPECT_EQ(copies, 1'500);
  EXPECT_EQ(LeaderGap(Applied(layout, plan), "t"), 0);
  EXPECT_TRUE(std::ranges::is_sorted(plan.moves, {}, &Move::copies));
}

TEST(BalancePlan, NewNodesGetTheirShareOfManySmallTopicsAndNothingElseIsCopied) {
  Layout layout = NodesIn(6);
  for (int i = 0; i < 120; ++i) Add(layout, std::to_string(i), 1, {1, 2, 3}, i);
  const BalancePlan plan = PlanBalance(layout, {}, false);
  for (const auto& [node, load] : plan.after) {
    EXPECT_EQ(load.replicas, 60) << node;
    EXPECT_EQ(load.leaders, 20) << node;
  }
  int64_t copies = 0;
  for (const Move& move : plan.moves) copies += move.copies;
  EXPECT_EQ(copies, 180);
}

TEST(BalancePlan, CountsAreNotLevelledAgainstBytesOrRacks) {
  Layout layout = NodesIn(2);
  Add(layout, "large", 1, {1}, 100 * kMiB);
  for (int i = 0; i < 10; ++i) Add(layout, std::to_string(i), 1, {2}, 10 * kMiB);
  EXPECT_TRUE(PlanBalance(layout, {}, false).moves.empty());

  layout = NodesIn(3, 2);  // node 2 is alone in its rack
  for (int i = 0; i < 10; ++i) Add(layout, std::to_string(i), 1, {1, 2}, 0);
  const BalancePlan plan = PlanBalance(layout, {}, false);
  EXPECT_EQ(plan.after.at(2).replicas, 10);
  EXPECT_EQ(plan.after.at(3).replicas, 5);
}

TEST(BalancePlan, NearlyEmptyReplicasAreLevelledBesideALargeOne) {
  Layout layout = NodesIn(6);
  Add(layout, "large", 1, {4, 5, 6}, 60 * kMiB);
  for (int i = 0; i < 119; ++i) Add(layout, std::to_string(i), 1, {1, 2, 3}, 100);
  const BalancePlan plan = PlanBalance(layout, {}, false);
  for (const auto& [node, load] : plan.after) EXPECT_EQ(load.replicas, 60) << node;
  EXPECT_EQ(plan.before.at(1).bytes, 119 * 100);
  EXPECT_EQ(plan.after.at(1).bytes, 60 * 100);
}

TEST(BalancePlan, SmallMovesComeBeforeLargeOnes) {
  Layout layout = NodesIn(2);
  Add(layout, "large", 2, {1}, 100 * kMiB);
  Add(layout, "small", 2, {1}, 100);
  EXPECT_EQ(PlanBalance(layout, {}, false).moves.at(0).where.topic, "small");
}

TEST(BalancePlan, LargeReplicasAreExchangedForSmallOnes) {
  Layout layout = NodesIn(2);
  Add(layout, "t", 2, {1}, 100 * kMiB);
  Add(layout, "t", 2, {2});
  const BalancePlan plan = PlanBalance(layout, {}, false);
  EXPECT_EQ(plan.after.at(1).bytes, 101 * kMiB);
  EXPECT_EQ(plan.moves.size(), 2u);
}

TEST(BalancePlan, ANodeGainsAtMostHalfOfItsFreeSpace) {
  Layout layout = NodesIn(2);
  for (int i = 0; i < 20; ++i) Add(layout, std::to_string(i), 1, {1});
  EXPECT_EQ(PlanBalance(layout, {}, false).after.at(2).bytes, 10 * kMiB);
  layout.nodes[2].view.disk_free_bytes = 6 * kMiB;
  EXPECT_EQ(PlanBalance(layout, {}, false).after.at(2).bytes, 3 * kMiB);
}

TEST(BalancePlan, AnyLayoutEndsSpreadOverRacksAndNeedsNoSecondPlan) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const auto below = [&](int32_t end) {
      return static_cast<int32_t>(random.Below(static_cast<uint64_t>(end)));
    };
    const int32_t nodes = 3 + below(6), racks = below(4);
    Layout layout = NodesIn(nodes, racks);
    for (const std::string topic : {"1", "22", "333"}) {
      for (int left = below(25); left > 0; --left) {
        std::set<int32_t> replicas;
        while (replicas.size() < topic.size()) replicas.insert(1 + below(nodes));
        Add(layout, topic, 1, {replicas.begin(), replicas.end()}, below(100) * kMiB);
      }
    }
    layout = Applied(layout, PlanBalance(layout, {}, false));
    for (const auto& [where, replicas, bytes] : layout.partitions) {
      ASSERT_EQ(std::set(replicas.begin(), replicas.end()).size(), where.topic.size());
      ASSERT_EQ(RacksOf(layout, replicas),
                std::clamp<size_t>(static_cast<size_t>(racks), 1, replicas.size()));
      ASSERT_TRUE(racks > 1 || LeaderGap(layout, where.topic) <= 1);
    }
    ASSERT_TRUE(PlanBalance(layout, {}, false).moves.empty());
  }
}

TEST(BalancePlan, OnePlanResizesTheTopicsThatAreNamed) {
  Layout layout = NodesIn(3);
  for (const char* topic : {"a", "b", "c"}) Add(layout, topic, 2, {1});
  const auto plan = PlanReplicas(layout, {"a", "c"}, 2);
  for (const Layout::Partition& partition : Applied(layout, *plan).partitions) {
    EXPECT_EQ(partition.replicas.size(), partition.where.topic == "b" ? 1u : 2u);
  }
}

TEST(BalancePlan, MoreReplicasGoToOtherRacksAndTheOldOnesStay) {
  Layout layout = NodesIn(6, 3);
  Add(layout, "t", 6, {1});
  const auto plan = PlanReplicas(layout, {"t"}, 3);
  ASSERT_EQ(plan->moves.size(), 6u);
  for (const Move& move : plan->moves) {
    EXPECT_EQ(RacksOf(layout, move.to), 3u);
    EXPECT_EQ(move.copies, 2);
  }
}

TEST(BalancePlan, ANodeThatIsDownLosesItsReplicasFirstAndGetsNone) {
  Layout layout = NodesIn(3);
  layout.nodes[1] = {.view = {}, .trouble = "down"};
  Add(layout, "t", 4, {1, 2, 3});
  const auto plan = PlanReplicas(layout, {"t"}, 2);
  EXPECT_EQ(plan->after.at(1).replicas, 0);
  EXPECT_EQ(PlanReplicas(Applied(layout, *plan), {"t"}, 3).error().code,
            ErrorCode::kFailedPrecondition);
  EXPECT_EQ(PlanReplicas(layout, {"t"}, 4).error().code, ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace jangada::client
