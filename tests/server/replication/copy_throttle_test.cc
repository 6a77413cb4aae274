#include "server/replication/copy_throttle.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

constexpr int64_t kSecond = 1'000'000;

TEST(CopyThrottle, SendsTheRateOnTopOfWhatIsProduced) {
  for (const uint64_t produced_a_step : {0, 5'000}) {
    CopyThrottle throttle;
    throttle.Limit(1'000, 0, 30 * kSecond);
    double sent = 0;
    for (uint64_t step = 0; step <= 100; ++step) {
      while (throttle.Allowance(NodeId(2), static_cast<int64_t>(step) * kSecond / 10,
                                step * produced_a_step) > 0) {
        throttle.OnSent(NodeId(2), 700);
        sent += 700;
      }
    }
    EXPECT_NEAR(sent, static_cast<double>(10'000 + 100 * produced_a_step), 700);
  }
}

TEST(CopyThrottle, SavesUpOneBurstAndEndsWithItsLease) {
  CopyThrottle throttle;
  EXPECT_FALSE(throttle.IsActive(0));
  throttle.Limit(1'000, 0, 30 * kSecond);
  EXPECT_EQ(throttle.Allowance(NodeId(2), 0, 0), 0u);
  EXPECT_EQ(throttle.Allowance(NodeId(2), 20 * kSecond, 0), 250u);
  EXPECT_TRUE(throttle.IsActive(29 * kSecond));
  EXPECT_FALSE(throttle.IsActive(30 * kSecond));
}

}  // namespace
}  // namespace jangada::server
