// WorkerPool: a few threads for TLS handshakes and password hashing, which would stall Raft on a
// shard. Its queue is bounded, and every task that it accepts is run. Clients' addresses take
// turns, and each has only a share of the queue, so none holds up another. Any thread.
//
// It serves clients that have not logged in, so it refuses and delays tasks, and its threads are
// its own. The threads of base/workers.h serve admitted clients, refuse nothing and wait for
// shards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/callback.h"

namespace jangada::server::security {

class WorkerPool {
 public:
  /// Without `threads`, for tests, a task runs at once on the caller's.
  WorkerPool(size_t threads, size_t max_queued);
  ~WorkerPool();  // stops

  /// Runs `task` no earlier than `delay_us` from now; it holds no thread until then. False: the
  /// share of `address` is used up or the pool has stopped, and `task` is destroyed unrun. Delayed
  /// tasks have a queue of their own.
  [[nodiscard]] bool TrySubmit(const std::string& address, Callback<> task, int64_t delay_us = 0);
  /// For authorized work, which has one turn and one share.
  [[nodiscard]] bool TrySubmit(Callback<> task, int64_t delay_us = 0) {
    return TrySubmit("", std::move(task), delay_us);
  }

  /// Runs what is queued, without its delay, and ends the threads. Idempotent.
  /// REQUIRES: not called from a task.
  void Stop();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server::security
