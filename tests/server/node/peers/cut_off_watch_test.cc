// When a node takes itself for cut off.
#include "server/node/peers/cut_off_watch.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

/// Node 1 of a cluster.
class CutOffWatchTest : public ::testing::Test {
 protected:
  /// Each second the nodes `heard` send a status. Answers the last verdict.
  Status After(int seconds, const std::vector<int>& heard,
               const std::vector<NodeId>& unheard = {}) {
    Status verdict;
    for (int i = 0; i < seconds; ++i) {
      now_us_ += 1'000'000;
      for (const int id : heard) {
        liveness_.OnStatus(
            {.from = NodeId(id),
             .leaders = {},
             .condition = {.repairing = {}, .version = {}, .disk_stalled_ms = others_stalled_ms_},
             .unheard = unheard},
            now_us_);
      }
      std::map<NodeId, NodeView> nodes = liveness_.Nodes(now_us_);
      nodes[NodeId(1)].live = true;
      nodes[NodeId(1)].condition.disk_stalled_ms = own_stalled_ms_;
      verdict = watch_.Look(members_, liveness_, nodes, now_us_);
    }
    return verdict;
  }

  std::vector<NodeId> members_ = {NodeId(1), NodeId(2), NodeId(3)};
  int64_t own_stalled_ms_ = 0;
  int64_t others_stalled_ms_ = 0;
  int64_t now_us_ = 0;
  Liveness liveness_{NodeId(1)};
  CutOffWatch watch_{NodeId(1), 0};
};

TEST_F(CutOffWatchTest, ItTakesFiveSecondsWithoutAMajorityAndEndsWithTheFirstStatus) {
  EXPECT_TRUE(After(60, {2}).ok());
  liveness_.OnRefused(NodeId(2));
  EXPECT_TRUE(After(4, {}).ok());
  EXPECT_EQ(After(1, {}).error().reason, ErrorReason::kCutOff);
  EXPECT_TRUE(After(1, {3}).ok());
}

TEST_F(CutOffWatchTest, ItsOwnPauseIsNotTheSilenceOfTheOthersNorDoesItEndOne) {
  EXPECT_TRUE(After(1, {2, 3}).ok());
  now_us_ += 60'000'000;
  EXPECT_TRUE(After(5, {}).ok());
  EXPECT_FALSE(After(1, {}).ok());
  now_us_ += 60'000'000;
  EXPECT_FALSE(After(1, {}).ok());
}

TEST_F(CutOffWatchTest, ASingleNodeIsNeverCutOff) {
  members_ = {NodeId(1)};
  own_stalled_ms_ = 60'000;
  EXPECT_TRUE(After(60, {}).ok());
}

TEST_F(CutOffWatchTest, NodesThatAreCutOffTogetherHearEachOtherInVain) {
  members_.insert(members_.end(), {NodeId(4), NodeId(5)});
  EXPECT_FALSE(After(5, {2}).ok());
  EXPECT_TRUE(After(1, {2, 3}).ok());
}

TEST_F(CutOffWatchTest, ANodeThatHearsAllAndIsHeardByNoneIsCutOff) {
  EXPECT_FALSE(After(5, {2, 3}, {NodeId(1)}).ok());
}

TEST_F(CutOffWatchTest, ADiskThatHangsCountsOnlyIfAnotherOneWorks) {
  own_stalled_ms_ = 5'000;
  EXPECT_FALSE(After(1, {2, 3}).ok());
  others_stalled_ms_ = 5'000;
  EXPECT_TRUE(After(1, {2, 3}).ok());
}

}  // namespace
}  // namespace jangada::server
