// The watchers of one partition: who is woken, and what bounds them.
#include "server/partition/log_watchers.h"

#include <gtest/gtest.h>

#include <array>

namespace jangada::server {
namespace {

struct CountingWatcher final : LogWatcher {
  void OnWoken() override { ++woken; }
  bool IsAbandoned() const override { return abandoned; }

  int woken = 0;
  bool abandoned = false;
};

TEST(LogWatchersTest, AFullListRefusesUntilAWatcherIsWokenOrDestroyed) {
  LogWatchers watchers(1);
  CountingWatcher second;
  {
    CountingWatcher first;
    EXPECT_TRUE(watchers.Add(&first));
    EXPECT_FALSE(watchers.Add(&second));
  }
  EXPECT_TRUE(watchers.Add(&second));
  watchers.WakeAll();
  watchers.WakeAll();
  EXPECT_EQ(second.woken, 1);
  EXPECT_EQ(watchers.size(), 0U);
}

TEST(LogWatchersTest, AbandonedWatchersDoNotPileUpBehindLiveOnes) {
  std::array<CountingWatcher, 10> live;
  std::array<CountingWatcher, 1000> passing;
  LogWatchers watchers(SIZE_MAX);
  for (CountingWatcher& watcher : live) watchers.Add(&watcher);
  for (CountingWatcher& watcher : passing) {
    watchers.Add(&watcher);
    watcher.abandoned = true;
    ASSERT_LE(watchers.size(), 3 * live.size());
  }
  for (const CountingWatcher& watcher : live) EXPECT_EQ(watcher.woken, 0);
}

}  // namespace
}  // namespace jangada::server
