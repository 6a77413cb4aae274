#include "client/cli/catch_up_watch.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

using Texts = std::vector<std::string>;

std::vector<PartitionStateView> Holding(uint64_t leader, uint64_t follower) {
  return {{.where = {"t", 0},
           .group = 7,
           .replicas = {{.node = 1, .match_index = leader},
                        {.node = 2, .match_index = follower, .lag_entries = leader - follower}}}};
}

TEST(CatchUpWatch, AnIdlePartitionNeedsOneLook) {
  EXPECT_EQ(CatchUpWatch().Look(Holding(50, 50)), Texts{});
}

TEST(CatchUpWatch, ABusyReplicaPassesOnceItHoldsWhatTheLeaderHeldALookAgo) {
  const Texts behind = {"node 2 is still catching up with partition 0 of t"};
  CatchUpWatch watch;
  EXPECT_EQ(watch.Look(Holding(100, 10)), behind);
  EXPECT_EQ(watch.Look(Holding(110, 60)), behind);
  EXPECT_EQ(watch.Look(Holding(120, 109)), behind);
  EXPECT_EQ(watch.Look(Holding(130, 120)), Texts{});
  EXPECT_EQ(watch.Look(Holding(140, 121)), Texts{}) << "many partitions never pass at one look";
}

TEST(CatchUpWatch, ADistantReplicaPassesInTheEndAndAStalledOneNever) {
  CatchUpWatch distant;
  CatchUpWatch stalled;
  for (uint64_t end = 100; end < 500; end += 10) {
    distant.Look(Holding(end, end - 30));
    EXPECT_NE(stalled.Look(Holding(end, 99)), Texts{});
  }
  EXPECT_EQ(distant.Look(Holding(500, 470)), Texts{});
}

}  // namespace
}  // namespace jangada::client
