// When a node gives memory back to the machine.
#include "server/node/process/memory_trimmer.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

/// Looks once a second for `seconds`, in each of which the process uses `cpu_us`; how often the
/// node was found to have come to rest.
class Days {
 public:
  int Pass(int seconds, int64_t cpu_us) {
    int rests = 0;
    for (int i = 0; i < seconds; ++i) {
      now_us_ += kSecondUs;
      cpu_us_ += cpu_us;
      if (memory_.HasComeToRest(now_us_, cpu_us_)) ++rests;
    }
    return rests;
  }

 private:
  MemoryTrimmer memory_;
  int64_t now_us_ = 1000 * kSecondUs;
  int64_t cpu_us_ = 0;
};

TEST(SpareMemoryTest, ANodeComesToRestOnceAfterItsWork) {
  Days days;
  EXPECT_EQ(days.Pass(60, kSecondUs), 0);
  EXPECT_EQ(days.Pass(6, kSecondUs / 100), 1);
  EXPECT_EQ(days.Pass(600, kSecondUs / 100), 0);
  EXPECT_EQ(days.Pass(10, kSecondUs / 2) + days.Pass(10, 0), 1);
}

TEST(SpareMemoryTest, ANodeThatNeverWorkedHasNothingToGiveBack) {
  EXPECT_EQ(Days().Pass(600, kSecondUs / 100), 0);
}

TEST(SpareMemoryTest, AShortPauseIsNoRest) {
  Days days;
  int rests = 0;
  for (int i = 0; i < 100; ++i) rests += days.Pass(2, kSecondUs) + days.Pass(1, 0);
  EXPECT_EQ(rests, 0);
}

}  // namespace
}  // namespace jangada::server
