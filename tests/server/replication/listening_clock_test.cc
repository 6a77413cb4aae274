// The clock by which a shard judges who is silent: what it could not hear is no silence.
#include "server/replication/listening_clock.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

constexpr int64_t kInterval = 100;

/// Time alone.
struct Time final : Executor {
  void Post(Callback<>) override {}
  void Defer(Callback<>) override {}
  TimerId After(int64_t, Callback<>) override { return 0; }
  void Cancel(TimerId) override {}
  int64_t NowUs() const override { return now_us; }
  int64_t WallNowMs() const override { return 0; }
  bool IsCurrent() const override { return true; }

  int64_t now_us = 1'030;
};

TEST(ListeningClockTest, BeatsThatComeInTimeMissNothing) {
  Time time;
  ListeningClock clock(time, kInterval);
  EXPECT_EQ(clock.ArmBeat(), 70);
  time.now_us = 1'199;  // nearly an interval late: a busy shard
  EXPECT_EQ(clock.NowUs(), 1'199);
  clock.Beat();
  EXPECT_EQ(clock.NowUs(), 1'199);
  EXPECT_EQ(clock.ArmBeat(), 1);
}

TEST(ListeningClockTest, TimeInWhichTheShardCouldNotRunDoesNotCount) {
  Time time;
  ListeningClock clock(time, kInterval);
  clock.ArmBeat();
  time.now_us = 10'000'000;
  EXPECT_EQ(clock.NowUs(), 1'200) << "whatever runs before the beat is judged by this";
  clock.Beat();
  EXPECT_EQ(clock.NowUs(), 1'200);
  EXPECT_EQ(clock.ArmBeat(), 100);
  time.now_us += 60;
  EXPECT_EQ(clock.NowUs(), 1'260);
  EXPECT_EQ(clock.ToExecutorUs(clock.NowUs()), time.now_us);
}

TEST(ListeningClockTest, APauseIsRememberedForTheSpanThatIsAskedFor) {
  Time time;
  ListeningClock clock(time, kInterval);
  clock.ArmBeat();
  time.now_us = 1'200 + 5'000;
  EXPECT_EQ(clock.MissedWithinUs(300), 5'000) << "before the beat has come";
  for (int beat = 0; beat <= 3; ++beat) {
    clock.Beat();
    EXPECT_EQ(clock.MissedWithinUs(300), 5'000) << beat;
    time.now_us += clock.ArmBeat();
  }
  EXPECT_EQ(clock.MissedWithinUs(300), 0);
}

TEST(ListeningClockTest, ManyPausesAddUp) {
  Time time;
  ListeningClock clock(time, kInterval);
  for (int beat = 0; beat < 1'000; ++beat) {
    time.now_us += clock.ArmBeat() + kInterval + 7;
    clock.Beat();
  }
  EXPECT_EQ(clock.MissedWithinUs(0), 7);
  EXPECT_EQ(clock.MissedWithinUs(2 * kInterval), 14);
  EXPECT_EQ(clock.MissedWithinUs(clock.NowUs()), 7'000);
}

}  // namespace
}  // namespace jangada::server
