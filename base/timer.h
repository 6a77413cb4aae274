// Timer: one delayed task that is cancelled when the timer is destroyed, so the task may use the
// timer's owner. On its executor.
#pragma once

#include <cstdint>
#include <utility>

#include "base/callback.h"
#include "base/executor.h"

namespace jangada {

class Timer {
 public:
  explicit Timer(Executor& executor) : executor_(executor) {}
  ~Timer() { Cancel(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  /// Runs `task` after the delay, in place of the task that was pending. The task may start the
  /// timer again, or destroy it.
  void Start(int64_t delay_us, Callback<> task) {
    Cancel();
    id_ = executor_.After(delay_us, [this, task = std::move(task)]() mutable {
      id_ = 0;
      task();
    });
  }

  void Cancel() {
    if (is_pending()) executor_.Cancel(std::exchange(id_, 0));
  }

  bool is_pending() const { return id_ != 0; }

 private:
  Executor& executor_;
  Executor::TimerId id_ = 0;
};

}  // namespace jangada
