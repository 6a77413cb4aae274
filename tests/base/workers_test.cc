// Workers, their windows of posts, and the clock of turns.
#include "base/workers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <future>
#include <mutex>
#include <string>

#include "base/clock.h"
#include "base/post_window.h"
#include "base/shard.h"
#include "base/troubles.h"
#include "base/turn_clock.h"

namespace jangada {
namespace {

TEST(WorkersTest, ACallerWhoseJobsNeverEndLeavesAThreadToTheOthers) {
  Workers workers(2);
  std::promise<void> release, served;
  const std::shared_future<void> released = release.get_future();
  for (int i = 0; i < 10; ++i) workers.Submit(1, [released] { released.wait(); });
  workers.Submit(2, [&served] { served.set_value(); });
  EXPECT_EQ(served.get_future().wait_for(std::chrono::seconds(60)), std::future_status::ready);
  release.set_value();
  workers.Stop();
}

TEST(WorkersTest, CallersTakeTurnsAndAStopRunsWhatIsQueued) {
  Workers workers(2);
  std::promise<void> open_first, open_second, all_ran;
  workers.Submit(8, [&open_first] { open_first.get_future().wait(); });
  workers.Submit(9, [&open_second] { open_second.get_future().wait(); });
  std::string order;  // one thread is free to write it
  for (const char caller : std::string("aaabbc")) {
    workers.Submit(static_cast<CallerKey>(caller), [&, caller] {
      order += caller;
      if (order.size() == 6) all_ran.set_value();
    });
  }
  open_first.set_value();
  all_ran.get_future().wait();
  EXPECT_EQ(order, "abcaba");
  open_second.set_value();
  std::atomic<int> ran = 0;
  for (int i = 0; i < 100; ++i) workers.Submit(1, [&ran] { ++ran; });
  workers.Stop();
  workers.Submit(1, [&ran] { ++ran; });
  EXPECT_EQ(ran, 101);
}

TEST(WorkersTest, AJobNeverHasMoreThanItsWindowOfTasksInAShard) {
  Shard shard("test");
  shard.Start();
  Workers workers(2);
  size_t longest_queue = 0;
  workers.Submit(1, [&] {
    for (int i = 0; i < 5'000; ++i) {
      PostWindow::AwaitRoom();
      shard.Post([&] { longest_queue = std::max(longest_queue, shard.stats().queue); });
    }
  });
  workers.Stop();
  shard.Stop();
  EXPECT_LE(longest_queue, PostWindow::kMaxTasks);
}

TEST(TurnClockTest, ALongTurnIsMeasuredInProcessorTimeAndNamed) {
  Shard shard("test");
  shard.Start();
  std::promise<void> ended;
  shard.Post([&] {
    EXPECT_FALSE(TurnClock::IsOverBudget());
    TurnClock::NoteRequest("ListGroups");
    const int64_t until_us = ClockUs(CLOCK_THREAD_CPUTIME_ID) + TurnClock::kLongTurnUs;
    while (ClockUs(CLOCK_THREAD_CPUTIME_ID) < until_us) {
    }
    EXPECT_TRUE(TurnClock::IsOverBudget());
    shard.Defer([&] { shard.Post([&ended] { ended.set_value(); }); });
  });
  ended.get_future().wait();
  EXPECT_FALSE(TurnClock::IsOverBudget()) << "this thread has no turns";
  EXPECT_GE(TurnClock::LongestUs(TurnClock::Thread::kShard), TurnClock::kLongTurnUs);
  ASSERT_EQ(troubles::Recent().size(), 1U);
  EXPECT_NE(troubles::Recent()[0].impact.find("on a shard, with the request ListGroups"),
            std::string::npos);
}

}  // namespace
}  // namespace jangada
