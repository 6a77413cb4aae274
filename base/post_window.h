// PostWindow: counts the tasks that one thread has posted to shards and that have not run yet. A
// worker whose request names 100,000 partitions would otherwise put 100,000 tasks before Raft's
// next message. The static functions do nothing on a thread without a window.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>

#include "base/callback.h"

namespace jangada {

class PostWindow : public std::enable_shared_from_this<PostWindow> {
 public:
  static constexpr size_t kMaxTasks = 128;

  /// Makes it the window of the calling thread, which must keep it alive.
  void Install();
  /// Waits until all tasks have run. After a second it forgets them: their shard may hang or have
  /// stopped, and must not delay the jobs for other shards.
  void AwaitEmpty();

  /// For the shard that takes the task. It never waits, so the caller may hold a lock.
  static void Count(Callback<>& task);
  /// For code that is called once for each element of a request, before it posts.
  /// REQUIRES: the caller holds no lock that a shard takes.
  static void AwaitRoom();

 private:
  void OnRun(size_t round);

  std::mutex mutex_;
  std::condition_variable empty_;
  // Under mutex_.
  size_t tasks_ = 0;
  size_t round_ = 0;  // the tasks of earlier rounds were given up
};

}  // namespace jangada
