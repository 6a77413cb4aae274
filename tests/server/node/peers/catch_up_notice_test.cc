// Who is told to keep a started node's leaderships, and for how long.
#include "server/node/peers/catch_up_notice.h"

#include <gtest/gtest.h>

#include "tests/server/peer/test_messages.h"

namespace jangada::server {
namespace {

constexpr NodeId kOlder{2};
constexpr NodeId kNewer{3};

class CatchUpNoticeTest : public ::testing::Test {
 protected:
  CatchUpNoticeTest() {
    Hear(kOlder, 1);
    Hear(kNewer, 5);
  }

  void Hear(NodeId from, uint32_t level) {
    notice_.OnStatus({.from = from, .condition = {.feature_level = level}});
  }
  void Receive(int megabytes, bool committed) {
    raft::AppendRequest append = AppendOf(10, 1'000'000);
    if (committed) append.commit = 10;
    for (int i = 0; i < megabytes; ++i) notice_.OnMessage(MessageTo(1, 1, append));
  }

  CatchUpNotice notice_;
};

TEST_F(CatchUpNoticeTest, OlderProgramsAloneWaitForANodeThatMissedMuch) {
  Receive(500, /*committed=*/true);
  EXPECT_FALSE(notice_.IsDueTo(kNewer, 0));
  EXPECT_TRUE(notice_.IsDueTo(kOlder, 0));
  EXPECT_TRUE(notice_.IsDueTo(kOlder, CatchUpNotice::kLongestSettleUs / 2));
  EXPECT_FALSE(notice_.IsDueTo(kOlder, CatchUpNotice::kLongestSettleUs));
}

TEST_F(CatchUpNoticeTest, NobodyWaitsForANodeThatMissedLittle) {
  Receive(1, /*committed=*/true);
  Receive(500, /*committed=*/false);
  EXPECT_FALSE(notice_.IsDueTo(kOlder, 0));
}

TEST_F(CatchUpNoticeTest, ItEndsWhenThePeerIsUpgraded) {
  Receive(500, /*committed=*/true);
  Hear(kOlder, 5);
  EXPECT_FALSE(notice_.IsDueTo(kOlder, 0));
}

TEST_F(CatchUpNoticeTest, ItEndsThoughTheNodeNeverKeepsPace) {
  for (int64_t now_us = 0; now_us < 2 * CatchUpNotice::kLongestUs; now_us += 1'000'000) {
    Receive(100, /*committed=*/true);
    EXPECT_EQ(notice_.IsDueTo(kOlder, now_us), now_us < CatchUpNotice::kLongestUs);
  }
}

}  // namespace
}  // namespace jangada::server
