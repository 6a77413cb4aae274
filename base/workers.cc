#include "base/workers.h"

#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/post_window.h"

namespace jangada {
namespace {

thread_local bool this_thread_is_worker = false;

}  // namespace

struct Workers::Impl {
  struct Caller {
    std::deque<Callback<>> jobs;
    size_t running = 0;
  };

  void Run();
  /// The first caller in line that leaves a thread to the others. REQUIRES: `mutex` is held.
  std::deque<CallerKey>::iterator NextInLine();

  // Constant after construction.
  size_t threads_per_caller = 1;
  std::vector<std::thread> threads;

  std::mutex mutex;
  std::condition_variable wake;
  // Under `mutex`. 1. Each caller has jobs, or runs some. 2. `line` holds those that have jobs.
  std::map<CallerKey, Caller> callers;
  std::deque<CallerKey> line;
  bool stopping = false;
};

std::deque<CallerKey>::iterator Workers::Impl::NextInLine() {
  return std::ranges::find_if(
      line, [this](CallerKey key) { return callers.at(key).running < threads_per_caller; });
}

void Workers::Impl::Run() {
  pthread_setname_np(pthread_self(), "worker");
  this_thread_is_worker = true;
  const auto window = std::make_shared<PostWindow>();
  window->Install();
  std::unique_lock lock(mutex);
  while (true) {
    wake.wait(lock, [this] { return stopping || NextInLine() != line.end(); });
    const auto next = NextInLine();
    if (next == line.end()) return;  // a thread that still runs a job takes what is left
    const CallerKey key = *next;
    line.erase(next);
    Caller& caller = callers.at(key);
    Callback<> job = std::move(caller.jobs.front());
    caller.jobs.pop_front();
    ++caller.running;
    if (!caller.jobs.empty()) line.push_back(key);
    lock.unlock();
    std::exchange(job, nullptr)();
    window->AwaitEmpty();
    lock.lock();
    if (--caller.running == 0 && caller.jobs.empty()) callers.erase(key);
  }
}

Workers::Workers(size_t threads) : impl_(std::make_unique<Impl>()) {
  CHECK_GE(threads, size_t{2});
  impl_->threads_per_caller = threads - 1;
  for (size_t i = 0; i < threads; ++i) impl_->threads.emplace_back(&Impl::Run, impl_.get());
}

Workers::~Workers() { Stop(); }

void Workers::Submit(CallerKey caller, Callback<> job) {
  std::unique_lock lock(impl_->mutex);
  if (impl_->stopping) {
    lock.unlock();
    return job();
  }
  std::deque<Callback<>>& jobs = impl_->callers[caller].jobs;
  if (jobs.empty()) impl_->line.push_back(caller);
  jobs.push_back(std::move(job));
  lock.unlock();
  impl_->wake.notify_one();
}

void Workers::Stop() {
  {
    const std::lock_guard lock(impl_->mutex);
    if (std::exchange(impl_->stopping, true)) return;
  }
  impl_->wake.notify_all();
  for (std::thread& thread : impl_->threads) thread.join();
}

bool Workers::IsCurrent() { return this_thread_is_worker; }

}  // namespace jangada
