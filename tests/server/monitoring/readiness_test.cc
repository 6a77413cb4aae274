// When a node says that it is ready, and what it says when it is not.
#include "server/monitoring/readiness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace jangada::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int64_t kSecond = 1'000'000;

NodeLook Good() {
  return {.found_cluster = true,
          .controller_known = true,
          .registered = true,
          .replicas = {.expected = 40}};
}

TEST(ReadinessTest, TheFirstThingInTheWayIsNamed) {
  NodeLook look;
  EXPECT_THAT(ReasonsNotReady(look),
              ElementsAre("The node has not found its cluster yet: are its seed nodes running?"));
  look.found_cluster = true;
  EXPECT_THAT(ReasonsNotReady(look),
              ElementsAre("The node knows no controller: are most of the nodes running?"));
  look.controller_known = true;
  EXPECT_THAT(ReasonsNotReady(look),
              ElementsAre("The node has not registered with the controller yet."));
  look.registered = true;
  EXPECT_THAT(ReasonsNotReady(look), IsEmpty());
  look.draining = true;
  EXPECT_THAT(ReasonsNotReady(look), ElementsAre("The node is being stopped."));
}

TEST(ReadinessTest, ADiskThatHangsIsSaidAtOnce) {
  Readiness readiness;
  readiness.Observe(Good(), 0);
  readiness.Observe(Good(), kSecond);
  NodeLook look = Good();
  look.disk_stalled_ms = 45'300;
  readiness.Observe(look, 2 * kSecond);
  EXPECT_FALSE(readiness.ready());
  EXPECT_THAT(readiness.reasons(),
              ElementsAre("The disk has hung for 45 s: a write has not completed."));
}

TEST(ReadinessTest, EveryKindOfReplicaTroubleIsCounted) {
  NodeLook look = Good();
  look.replicas = {
      .expected = 40, .missing = 1, .repairing = 2, .joining = 5, .leaderless = 3, .behind = 4};
  look.controller_behind = true;
  EXPECT_THAT(ReasonsNotReady(look),
              ElementsAre("The node has not caught up with the controller's log.",
                          "1 of its 40 replicas have not started.",
                          "2 of its 40 replicas were damaged and are being repaired.",
                          "5 of its 40 replicas are new here, and are being copied.",
                          "3 of its 40 replicas know no leader.",
                          "4 of its 40 replicas have not caught up with their leaders."));
}

TEST(ReadinessTest, ANewNodeIsNotReadyUntilTwoLooksFindNothingWrong) {
  Readiness readiness;
  EXPECT_FALSE(readiness.ready());
  EXPECT_FALSE(readiness.reasons().empty());
  readiness.Observe(Good(), 0);
  EXPECT_FALSE(readiness.ready());
  EXPECT_FALSE(readiness.reasons().empty());
  NodeLook bad = Good();
  bad.replicas.behind = 1;
  readiness.Observe(bad, kSecond);
  EXPECT_FALSE(readiness.ready());
  readiness.Observe(Good(), 2 * kSecond);
  EXPECT_FALSE(readiness.ready());
  readiness.Observe(Good(), 3 * kSecond);
  EXPECT_TRUE(readiness.ready());
  EXPECT_THAT(readiness.reasons(), IsEmpty());
}

TEST(ReadinessTest, AReadyNodeOutlastsAShortTrouble) {
  Readiness readiness;
  readiness.Observe(Good(), 0);
  readiness.Observe(Good(), kSecond);
  NodeLook bad = Good();
  bad.replicas.leaderless = 1;
  readiness.Observe(bad, 2 * kSecond);
  readiness.Observe(bad, 2 * kSecond + Readiness::kPatienceUs - 1);
  EXPECT_TRUE(readiness.ready());
  readiness.Observe(Good(), 8 * kSecond);  // over: the patience begins anew
  readiness.Observe(bad, 9 * kSecond);
  readiness.Observe(bad, 9 * kSecond + Readiness::kPatienceUs - 1);
  EXPECT_TRUE(readiness.ready());
  readiness.Observe(bad, 9 * kSecond + Readiness::kPatienceUs);
  EXPECT_FALSE(readiness.ready());
  EXPECT_THAT(readiness.reasons(), ElementsAre("1 of its 40 replicas know no leader."));
}

TEST(ReadinessTest, ADrainingNodeIsNotReadyAtOnce) {
  Readiness readiness;
  readiness.Observe(Good(), 0);
  readiness.Observe(Good(), kSecond);
  ASSERT_TRUE(readiness.ready());
  NodeLook draining = Good();
  draining.draining = true;
  readiness.Observe(draining, kSecond + 1);
  EXPECT_FALSE(readiness.ready());
  EXPECT_THAT(readiness.reasons(), ElementsAre("The node is being stopped."));
}

/// Whether it is ready after it has seen `look` once a second from `from` to `to`.
bool IsReadyAfter(OwnReadiness& readiness, const NodeLook& look, int from, int to) {
  for (int second = from; second <= to; ++second) readiness.Observe(look, second * kSecond);
  return readiness.reasons().empty();
}

TEST(OwnReadinessTest, ANodeThatHasCaughtUpIsJudgedByItselfAlone) {
  OwnReadiness readiness;
  EXPECT_FALSE(IsReadyAfter(readiness, Good(), 0, 0));
  EXPECT_TRUE(IsReadyAfter(readiness, Good(), 1, 1));
  NodeLook alone = Good();
  alone.controller_known = false;
  alone.replicas.leaderless = 40;
  EXPECT_TRUE(IsReadyAfter(readiness, alone, 2, 600));
  alone.disk_stalled_ms = 4'000;
  EXPECT_FALSE(IsReadyAfter(readiness, alone, 601, 601));
  EXPECT_TRUE(IsReadyAfter(readiness, Good(), 602, 602));
  EXPECT_FALSE(IsReadyAfter(readiness, {.draining = true}, 603, 603));
}

TEST(OwnReadinessTest, ANodeThatIsBeingRefilledIsNotReadyHoweverLongThatTakes) {
  OwnReadiness readiness;
  NodeLook look = Good();
  look.awaits_replicas = true;
  EXPECT_FALSE(IsReadyAfter(readiness, look, 0, 100));
  look = Good();
  look.replicas.behind = 1;
  EXPECT_FALSE(IsReadyAfter(readiness, look, 101, 600));
}

TEST(OwnReadinessTest, APartitionWithoutAMajorityHoldsAStartUpOnlyForAWhile) {
  OwnReadiness readiness;
  NodeLook look = Good();
  look.replicas.leaderless = 1;
  EXPECT_FALSE(IsReadyAfter(readiness, {}, 0, 99));
  EXPECT_FALSE(IsReadyAfter(readiness, look, 100, 129));
  EXPECT_TRUE(IsReadyAfter(readiness, look, 130, 131));
}

}  // namespace
}  // namespace jangada::server
