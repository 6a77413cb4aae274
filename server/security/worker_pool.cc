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

#include "base/monotonic_wait.h"

namespace jangada::server::security {

namespace {

/// An address may take half of a queue. The last quarter is for those that have only so many tasks.
constexpr size_t kFewTasks = 4;

bool HasRoom(size_t held, size_t queued, size_t most) {
  return queued < most && (held < kFewTasks || (held < most / 2 && queued < most - most / 4));
}

}  // namespace

struct WorkerPool::Impl {
  using Clock = std::chrono::steady_clock;

  /// Waits for a task; empty: the pool has stopped and there is none left.
  Callback<> Next();
  // REQUIRES: `mutex` is held, and there is such a task.
  Callback<> TakeDelayed();
  Callback<> TakeReady();

  // Constant after construction.
  size_t max_queued = 0;
  std::vector<std::thread> threads;

  // Under `mutex`.
  std::mutex mutex;
  std::condition_variable wake;
  std::map<std::string, std::deque<Callback<>>> ready;  // by address; none is empty
  std::deque<std::string> turns;                        // the keys of `ready`
  size_t ready_count = 0;
  std::multimap<Clock::time_point, std::pair<std::string, Callback<>>> delayed;
  std::map<std::string, size_t> delayed_by_address;
  bool stopping = false;
};

Callback<> WorkerPool::Impl::TakeDelayed() {
  auto [address, task] = std::move(delayed.extract(delayed.begin()).mapped());
  if (--delayed_by_address[address] == 0) delayed_by_address.erase(address);
  return std::move(task);
}

Callback<> WorkerPool::Impl::TakeReady() {
  const auto line = ready.find(turns.front());
  turns.pop_front();
  Callback<> task = std::move(line->second.front());
  line->second.pop_front();
  --ready_count;
  if (line->second.empty()) {
    ready.erase(line);
  } else {
    turns.push_back(line->first);
  }
  return task;
}

Callback<> WorkerPool::Impl::Next() {
  std::unique_lock lock(mutex);
  while (true) {
    if (!delayed.empty() && (stopping || delayed.begin()->first <= Clock::now())) {
      return TakeDelayed();
    }
    if (!ready.empty()) return TakeReady();
    if (stopping) return nullptr;
    if (delayed.empty()) {
      wake.wait(lock);
    } else {
      // A copy: another thread may take that task meanwhile.
      MonotonicWaitUntil(wake, lock, Clock::time_point(delayed.begin()->first));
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

bool WorkerPool::TrySubmit(const std::string& address, Callback<> task, int64_t delay_us) {
  if (impl_->threads.empty()) {
    task();
    return true;
  }
  const std::lock_guard lock(impl_->mutex);
  if (impl_->stopping) return false;
  if (delay_us > 0) {
    const auto held = impl_->delayed_by_address.find(address);
    if (!HasRoom(held == impl_->delayed_by_address.end() ? 0 : held->second, impl_->delayed.size(),
                 impl_->max_queued)) {
      return false;
    }
    ++impl_->delayed_by_address[address];
    impl_->delayed.emplace(Impl::Clock::now() + std::chrono::microseconds(delay_us),
                           std::pair(address, std::move(task)));
  } else {
    const auto line = impl_->ready.find(address);
    const size_t held = line == impl_->ready.end() ? 0 : line->second.size();
    if (!HasRoom(held, impl_->ready_count, impl_->max_queued)) return false;
    if (held == 0) impl_->turns.push_back(address);
    impl_->ready[address].push_back(std::move(task));
    ++impl_->ready_count;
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
