#include "base/thread_executor.h"

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <future>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/monotonic_wait.h"
#include "base/turns.h"

namespace jangada {
namespace {

int64_t MonotonicUs() {
  using namespace std::chrono;
  return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
}

}  // namespace

struct ThreadExecutor::Impl {
  // Shared, under `mutex`.
  std::mutex mutex;
  std::condition_variable wake;
  std::deque<Callback<>> posted;
  bool stopping = false;

  // The thread's own; after its end its owner's.
  Turns turns;

  std::thread thread;

  bool IsCurrent() const { return thread.get_id() == std::this_thread::get_id(); }
  bool MayTouch() const { return IsCurrent() || !thread.joinable(); }
  void Run();
  /// Waits for something to do, but not if there `is_more` already; false: stop.
  bool TakePosted(bool is_more, std::deque<Callback<>>* tasks);
};

bool ThreadExecutor::Impl::TakePosted(bool is_more, std::deque<Callback<>>* tasks) {
  std::unique_lock lock(mutex);
  const auto ready = [this] { return stopping || !posted.empty(); };
  const std::optional<int64_t> due_us = turns.timers().NextDeadline();
  if (is_more) {
    // The next turn comes at once.
  } else if (due_us) {
    const auto due = std::chrono::steady_clock::time_point(std::chrono::microseconds(*due_us));
    MonotonicWaitUntil(wake, lock, due, ready);
  } else {
    wake.wait(lock, ready);
  }
  if (stopping) return false;
  tasks->swap(posted);
  return true;
}

void ThreadExecutor::Impl::Run() {
  std::deque<Callback<>> tasks;
  bool is_more = false;
  while (TakePosted(is_more, &tasks)) {
    for (Callback<>& task : tasks) task();
    tasks.clear();
    turns.FireTimers(MonotonicUs());
    is_more = turns.EndTurn();
  }
}

ThreadExecutor::ThreadExecutor(const std::string& name) : impl_(std::make_unique<Impl>()) {
  impl_->thread = std::thread([impl = impl_.get()] { impl->Run(); });
  pthread_setname_np(impl_->thread.native_handle(), name.substr(0, 15).c_str());
}

ThreadExecutor::~ThreadExecutor() { Stop(); }

void ThreadExecutor::Stop() {
  if (!impl_->thread.joinable()) return;
  CHECK(!IsCurrent());
  {
    const std::lock_guard lock(impl_->mutex);
    impl_->stopping = true;
  }
  impl_->wake.notify_one();
  impl_->thread.join();
  // What the tasks own may post again or cancel a timer as it dies: nothing of ours is touched or
  // locked meanwhile.
  std::deque<Callback<>> unrun;
  {
    const std::lock_guard lock(impl_->mutex);
    unrun.swap(impl_->posted);
  }
  unrun.clear();
  const Turns ended = std::exchange(impl_->turns, Turns());
}

void ThreadExecutor::Post(Callback<> task) {
  {
    const std::lock_guard lock(impl_->mutex);
    if (impl_->stopping) return;
    impl_->posted.push_back(std::move(task));
  }
  impl_->wake.notify_one();
}

void ThreadExecutor::Defer(Callback<> task) {
  CHECK(impl_->MayTouch());
  impl_->turns.Defer(std::move(task));
}

Executor::TimerId ThreadExecutor::After(int64_t delay_us, Callback<> task) {
  CHECK(impl_->MayTouch());
  return impl_->turns.timers().Add(MonotonicUs() + delay_us, std::move(task));
}

void ThreadExecutor::Cancel(TimerId timer) {
  CHECK(impl_->MayTouch());
  impl_->turns.timers().Cancel(timer);
}

int64_t ThreadExecutor::NowUs() const { return MonotonicUs(); }

int64_t ThreadExecutor::WallNowMs() const {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

bool ThreadExecutor::IsCurrent() const { return impl_->IsCurrent(); }

bool ThreadExecutor::RunAndWait(Callback<> task) {
  CHECK(!IsCurrent());
  bool ran = false;
  std::promise<void> promise;
  const std::future<void> finished = promise.get_future();
  Post([&ran, task = std::move(task), promise = std::move(promise)]() mutable {
    task();
    ran = true;
    promise.set_value();
  });
  finished.wait();  // a task that the executor drops breaks its promise, which wakes us too
  return ran;
}

}  // namespace jangada
