// Timed waits for a condition variable, on the monotonic clock. std::condition_variable's own use
// the wall clock where libstdc++ was built for an old C library, as conda-forge's is, and then last
// an hour longer when that clock is set back by one. Any thread.
#pragma once

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>

namespace jangada {

/// False: the deadline has passed. It may return true without a notification.
inline bool MonotonicWaitUntil(std::condition_variable& condition,
                               std::unique_lock<std::mutex>& lock,
                               std::chrono::steady_clock::time_point deadline) {
  const auto since_boot = deadline.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(since_boot);
  const timespec until{.tv_sec = seconds.count(),
                       .tv_nsec = std::chrono::nanoseconds(since_boot - seconds).count()};
  return pthread_cond_clockwait(condition.native_handle(), lock.mutex()->native_handle(),
                                CLOCK_MONOTONIC, &until) == 0;
}

/// Returns what `is_done` says last.
template <class Predicate>
bool MonotonicWaitUntil(std::condition_variable& condition, std::unique_lock<std::mutex>& lock,
                        std::chrono::steady_clock::time_point deadline, Predicate is_done) {
  while (!is_done()) {
    if (!MonotonicWaitUntil(condition, lock, deadline)) return is_done();
  }
  return true;
}

template <class Predicate>
bool MonotonicWaitFor(std::condition_variable& condition, std::unique_lock<std::mutex>& lock,
                      std::chrono::steady_clock::duration longest, Predicate is_done) {
  return MonotonicWaitUntil(condition, lock, std::chrono::steady_clock::now() + longest, is_done);
}

}  // namespace jangada
