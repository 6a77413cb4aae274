// Liveness: who was heard from lately, and since when.
#include "server/controller/liveness.h"

#include "fakes.h"
#include "gtest/gtest.h"
#include "tests/server/controller/time_units.h"

namespace jangada::server {
namespace {

NodeStatus StatusOf(int node, bool draining = false) {
  NodeStatus status;
  status.from = NodeId(node);
  status.condition.draining = draining;
  return status;
}

TEST(Liveness, ANodeLivesForAWindowAfterItsLastSign) {
  Liveness liveness(NodeId(1));
  EXPECT_FALSE(liveness.IsLive(NodeId(2), 0));
  liveness.OnStatus(StatusOf(2), 10 * kSecond);
  EXPECT_TRUE(liveness.IsLive(NodeId(2), 10 * kSecond + Liveness::kWindowUs));
  EXPECT_FALSE(liveness.IsLive(NodeId(2), 10 * kSecond + Liveness::kWindowUs + 1));
}

TEST(Liveness, ThisNodeIsAlwaysLive) {
  Liveness liveness(NodeId(1));
  EXPECT_EQ(liveness.LiveNodes(99 * kSecond), Nodes({1}));
  liveness.OnStatus(StatusOf(1, /*draining=*/true), 0);
  EXPECT_EQ(liveness.LiveNodes(99 * kSecond), Nodes({1}));
  EXPECT_FALSE(liveness.IsFit(NodeId(1), 99 * kSecond));
}

TEST(Liveness, AGapStartsTheCountAnew) {
  Liveness liveness(NodeId(1));
  for (int64_t at = 0; at <= 10; ++at) liveness.OnStatus(StatusOf(2), at * kSecond);
  EXPECT_EQ(liveness.LiveForUs(NodeId(2), 10 * kSecond), 10 * kSecond);
  liveness.OnStatus(StatusOf(2), 20 * kSecond);
  EXPECT_EQ(liveness.LiveForUs(NodeId(2), 21 * kSecond), kSecond);
  EXPECT_EQ(liveness.LiveForUs(NodeId(2), 40 * kSecond), 0);
}

TEST(Liveness, AnotherProgramBeginsTheTimeOfItsFeatureLevelAnew) {
  Liveness liveness(NodeId(1));
  NodeStatus status = StatusOf(2);
  for (int64_t at = 0; at <= 10; ++at) {
    status.condition.feature_level = at < 4 ? 1 : 2;
    liveness.OnStatus(status, at * kSecond);
  }
  EXPECT_EQ(liveness.KnowsLevelForUs(NodeId(2), 2, 10 * kSecond), 6 * kSecond);
  EXPECT_EQ(liveness.LiveForUs(NodeId(2), 10 * kSecond), 10 * kSecond);
  EXPECT_EQ(liveness.KnowsLevelForUs(NodeId(2), 3, 10 * kSecond), 0);
  EXPECT_EQ(liveness.KnowsLevelForUs(NodeId(2), 2, 20 * kSecond), 0) << "dead";
}

TEST(Liveness, ARefusedConnectionMeansDeadAtOnce) {
  Liveness liveness(NodeId(1));
  liveness.OnStatus(StatusOf(2), kSecond);
  liveness.OnRefused(NodeId(2));
  EXPECT_FALSE(liveness.IsLive(NodeId(2), kSecond));
}

TEST(Liveness, ANodeBeingStoppedIsLiveButNotFit) {
  Liveness liveness(NodeId(1));
  liveness.OnStatus(StatusOf(2, /*draining=*/true), kSecond);
  EXPECT_TRUE(liveness.IsLive(NodeId(2), kSecond));
  EXPECT_FALSE(liveness.IsFit(NodeId(2), kSecond));
}

TEST(Liveness, ANodeWhoseDiskHangsIsFitButDoesNotLead) {
  Liveness liveness(NodeId(1));
  NodeStatus status = StatusOf(2);
  status.condition.disk_stalled_ms = 4'000;
  liveness.OnStatus(status, kSecond);
  EXPECT_TRUE(liveness.IsFit(NodeId(2), kSecond));
  EXPECT_FALSE(liveness.MayLead(NodeId(2), kSecond));
}

TEST(Liveness, TheDateThatANodeToldGoesOnAndOneThatToldNoneHasNone) {
  Liveness liveness(NodeId(1));
  NodeStatus status = StatusOf(2);
  status.condition.date_ms = 5'000'000;
  liveness.OnStatus(status, kSecond);
  liveness.OnStatus(StatusOf(3), kSecond);
  const auto nodes = liveness.Nodes(3 * kSecond);
  EXPECT_EQ(nodes.at(NodeId(2)).condition.date_ms, 5'002'000);
  EXPECT_EQ(nodes.at(NodeId(3)).condition.date_ms, 0);
}

TEST(Liveness, ANodeThatKeepsSayingThatItDoesNotHearThisOneIsHeardButNotLive) {
  Liveness liveness(NodeId(1));
  NodeStatus deaf = StatusOf(2);
  deaf.unheard = Nodes({1, 3});
  for (int second = 0; second <= 3; ++second) liveness.OnStatus(deaf, second * kSecond);
  EXPECT_TRUE(liveness.IsLive(NodeId(2), 3 * kSecond)) << "it may have just started";
  liveness.OnStatus(deaf, 4 * kSecond);
  EXPECT_FALSE(liveness.IsLive(NodeId(2), 4 * kSecond));
  EXPECT_TRUE(liveness.IsHeard(NodeId(2), 4 * kSecond));
  deaf.unheard = Nodes({3});
  liveness.OnStatus(deaf, 5 * kSecond);
  EXPECT_TRUE(liveness.IsLive(NodeId(2), 5 * kSecond));
}

TEST(Liveness, ANodeWhoseDiskHangsLivesButCannotVote) {
  Liveness liveness(NodeId(1));
  NodeStatus status = StatusOf(2);
  liveness.OnStatus(status, 0);
  EXPECT_TRUE(liveness.CanVote(NodeId(2), 0));
  status.condition.disk_stalled_ms = 4'000;
  liveness.OnStatus(status, kSecond);
  EXPECT_TRUE(liveness.IsLive(NodeId(2), kSecond));
  EXPECT_FALSE(liveness.CanVote(NodeId(2), kSecond));
}

}  // namespace
}  // namespace jangada::server
