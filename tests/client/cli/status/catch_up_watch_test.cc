#include "client/cli/status/catch_up_watch.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

std::vector<PartitionStateView> Holding(uint64_t leader, uint64_t follower) {
  return {{.where = {"t", 0},
           .group = 7,
           .replicas = {{.node = 1, .match_index = leader},
                        {.node = 2, .match_index = follower, .lag_entries = leader - follower}}}};
}

TEST(CatchUpWatch, AnIdlePartitionNeedsOneLook) {
  EXPECT_TRUE(CatchUpWatch().Look(Holding(50, 50)));
}

TEST(CatchUpWatch, ABusyReplicaPassesOnceItHoldsWhatTheLeaderHeldALookAgo) {
  CatchUpWatch watch;
  EXPECT_FALSE(watch.Look(Holding(100, 10)));
  EXPECT_FALSE(watch.Look(Holding(110, 60)));
  EXPECT_FALSE(watch.Look(Holding(120, 109)));
  EXPECT_TRUE(watch.Look(Holding(130, 120)));
  EXPECT_TRUE(watch.Look(Holding(140, 121))) << "many partitions never pass at one look";
}

TEST(CatchUpWatch, ADistantReplicaPassesInTheEndAndAStalledOneNever) {
  CatchUpWatch distant;
  CatchUpWatch stalled;
  for (uint64_t end = 100; end < 500; end += 10) {
    distant.Look(Holding(end, end - 30));
    EXPECT_FALSE(stalled.Look(Holding(end, 99)));
  }
  EXPECT_TRUE(distant.Look(Holding(500, 470)));
}

TEST(CatchUpWatch, OverrulesALeaderThatToleratesASmallLag) {
  std::vector<PartitionStateView> look = Holding(100, 99);
  look[0].health = PartitionHealth::kHealthy;
  CatchUpWatch watch;
  watch.Look(look);
  watch.Correct(look[0], 2);
  EXPECT_EQ(look[0].health, PartitionHealth::kShortOfReplicas);
  EXPECT_EQ(look[0].why, "node 2 is catching up, 1 entries behind");
}

TEST(CatchUpWatch, OverrulesALeaderThatWantsLaterEntriesButNotALackOfNodes) {
  CatchUpWatch watch;
  watch.Look(Holding(100, 50));
  std::vector<PartitionStateView> look = Holding(200, 100);
  look[0].desired_replicas = {1, 2};
  look[0].health = PartitionHealth::kShortOfReplicas;
  look[0].problems = {{.node = 2, .condition = ReplicaCondition::kCatchingUp}};
  watch.Look(look);
  watch.Correct(look[0], 3);
  EXPECT_EQ(look[0].health, PartitionHealth::kShortOfReplicas);
  watch.Correct(look[0], 2);
  EXPECT_EQ(look[0].health, PartitionHealth::kHealthy);
}

}  // namespace
}  // namespace jangada::client
