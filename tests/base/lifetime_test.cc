// Lifetime, Timer, BusyMark and Backoff: the small tools of asynchronous code.
#include "base/lifetime.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "base/backoff.h"
#include "base/busy_mark.h"
#include "base/timer.h"
#include "base/timers.h"

namespace jangada {
namespace {

/// Runs timers when the test advances its clock.
class TimersOnly final : public Executor {
 public:
  void Advance(int64_t delay_us) {
    now_us_ += delay_us;
    while (Callback<> task = timers_.TakeDue(now_us_)) task();
  }

  void Post(Callback<> task) override { After(0, std::move(task)); }
  void Defer(Callback<> task) override { After(0, std::move(task)); }
  TimerId After(int64_t delay_us, Callback<> task) override {
    return timers_.Add(now_us_ + delay_us, std::move(task));
  }
  void Cancel(TimerId timer) override { timers_.Cancel(timer); }
  int64_t NowUs() const override { return now_us_; }
  int64_t WallNowMs() const override { return now_us_ / 1000; }
  bool IsCurrent() const override { return true; }

 private:
  Timers timers_;
  int64_t now_us_ = 0;
};

TEST(LifetimeTest, AGuardedCompletionRunsOnlyWhileItsOwnerLives) {
  int sum = 0;
  auto lifetime = std::make_unique<Lifetime>();
  auto add = lifetime->Guard([&](int value) { sum += value; });
  add(1);
  lifetime.reset();
  add(10);
  EXPECT_EQ(sum, 1);
}

TEST(LifetimeTest, RestartDropsEarlierCompletionsAndEndDropsAll) {
  int sum = 0;
  Lifetime lifetime;
  auto earlier = lifetime.Guard([&] { sum += 1; });
  lifetime.Restart();
  auto later = lifetime.Guard([&] { sum += 10; });
  earlier();
  later();
  lifetime.End();
  later();
  lifetime.Guard([&] { sum += 100; })();
  EXPECT_EQ(sum, 10);
}

TEST(TimerTest, StartReplacesThePendingTask) {
  TimersOnly executor;
  Timer timer(executor);
  int sum = 0;
  timer.Start(5, [&] { sum += 1; });
  timer.Start(10, [&] { sum += timer.is_pending() ? 100 : 10; });
  executor.Advance(9);
  EXPECT_TRUE(timer.is_pending());
  executor.Advance(1);
  EXPECT_EQ(sum, 10);
}

TEST(TimerTest, ItsTaskGoesWithIt) {
  TimersOnly executor;
  const auto runs = std::make_shared<int>(0);
  Timer(executor).Start(5, [runs] { ++*runs; });
  EXPECT_EQ(runs.use_count(), 1);
  executor.Advance(5);
  EXPECT_EQ(*runs, 0);
}

TEST(BusyMarkTest, ItClearsWhenTheCompletionIsDropped) {
  BusyMark busy;
  Callback<> completion = [hold = busy.Set()] {};
  EXPECT_TRUE(busy.is_set());
  completion = nullptr;
  EXPECT_FALSE(busy.is_set());
}

TEST(BusyMarkTest, AReleasedHoldDoesNotClearTheNextOne) {
  BusyMark busy;
  BusyMark::Hold first = busy.Set();
  first.Release();
  const BusyMark::Hold second = busy.Set();
  first.Release();
  first = {};
  EXPECT_TRUE(busy.is_set());
}

TEST(BackoffTest, PausesDoubleUpToTheLimitUntilASuccess) {
  Backoff backoff(10, 35);
  for (const int64_t pause_us : {10, 20, 35, 35}) EXPECT_EQ(backoff.NextUs(), pause_us);
  EXPECT_EQ(backoff.failures(), 4);
  backoff.Reset();
  EXPECT_EQ(backoff.failures(), 0);
  EXPECT_EQ(backoff.NextUs(), 10);
}

}  // namespace
}  // namespace jangada
