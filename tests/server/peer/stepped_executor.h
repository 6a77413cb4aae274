// SteppedExecutor: a real thread whose clock moves only when the test says so, for code that has
// both timers and real sockets. Advance and Run are called on the test's thread.
#pragma once

#include <atomic>
#include <map>
#include <utility>

#include "base/check.h"
#include "base/thread_executor.h"

namespace jangada::server {

class SteppedExecutor final : public Executor {
 public:
  /// Returns when the task has run.
  void Run(Callback<> task) { CHECK(thread_.RunAndWait(std::move(task))); }
  /// Returns when the timers that became due have run.
  void Advance(int64_t us) {
    Run([this, us] {
      now_us_ += us;
      while (!timers_.empty() && timers_.begin()->first.first <= now_us_) {
        timers_.extract(timers_.begin()).mapped()();
      }
    });
  }
  void Stop() { thread_.Stop(); }

  void Post(Callback<> task) override { thread_.Post(std::move(task)); }
  void Defer(Callback<> task) override { thread_.Defer(std::move(task)); }
  TimerId After(int64_t delay_us, Callback<> task) override {
    timers_.emplace(std::pair(now_us_ + delay_us, ++last_timer_), std::move(task));
    return last_timer_;
  }
  void Cancel(TimerId timer) override {
    std::erase_if(timers_, [timer](const auto& one) { return one.first.second == timer; });
  }
  int64_t NowUs() const override { return now_us_; }
  int64_t WallNowMs() const override { return now_us_ / 1000; }
  bool IsCurrent() const override { return thread_.IsCurrent(); }

 private:
  std::atomic<int64_t> now_us_ = 0;
  // Owned by the thread.
  std::map<std::pair<int64_t, TimerId>, Callback<>> timers_;  // by the time when they are due
  TimerId last_timer_ = 0;

  ThreadExecutor thread_{"stepped"};
};

}  // namespace jangada::server
