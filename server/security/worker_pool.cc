#include "server/security/worker_pool.h"

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace jangada::server::security {

struct WorkerPool::Impl {
  using Clock = std::chrono::steady_clock;

  /// Waits for a task; empty: the pool has stopped and there is none left.
  Callback<> Next();

  // Constant after construction.
  size_t max_queued = 0;
  std::vector<std::thread> threads;

  // Under `mutex`.
  std::mutex mutex;
  std::condition_variable wake;
  std::deque<Callback<>> ready;
  std::multimap<Clock::time_point, Callback<>> delayed;
  bool stopping = false;
};

Callback<> WorkerPool::Impl::Next() {
  std::unique_lock lock(mutex);
  while (true) {
    if (!delayed.empty() && (stopping || delayed.begin()->first <= Clock::now())) {
      return std::move(delayed.extract(delayed.begin()).mapped());
    }
    if (!ready.empty()) {
      Callback<> task = std::move(ready.front());
      ready.pop_front();
      return task;
    }
    if (stopping) return nullptr;
    if (delayed.empty()) {
      wake.wait(lock);
    } else {
      // A copy: another thread may take that task meanwhile.
      wake.wait_until(lock, Clock::time_point(delayed.begin()->first));
    }
  }
}

WorkerPool::WorkerPool(size_t threads, size_t max_queued) : impl_(std::make_unique<Impl>()) {
  impl_->max_queued = max_queued;
  for (size_t i = 0; i < threads; ++i) {
    impl_->threads.emplace_back([&impl = *impl_] {
      pthread_setname_np(pthread_self(), "auth-worker");
      while (Callback<> task = impl.Next()) task();
    });
  }
}

WorkerPool::~WorkerPool() { Stop(); }

bool WorkerPool::TrySubmit(Callback<> task, int64_t delay_us) {
  if (impl_->threads.empty()) {
    task();
    return true;
  }
  const std::lock_guard lock(impl_->mutex);
  const size_t queued = delay_us > 0 ? impl_->delayed.size() : impl_->ready.size();
  if (impl_->stopping || queued >= impl_->max_queued) return false;
  if (delay_us > 0) {
    impl_->delayed.emplace(Impl::Clock::now() + std::chrono::microseconds(delay_us),
                           std::move(task));
  } else {
    impl_->ready.push_back(std::move(task));
  }
  impl_->wake.notify_one();
  return true;
}

void WorkerPool::Stop() {
  {
    const std::lock_guard lock(impl_->mutex);
    if (std::exchange(impl_->stopping, true)) return;
  }
  impl_->wake.notify_all();
  for (std::thread& thread : impl_->threads) thread.join();
}

}  // namespace jangada::server::security
