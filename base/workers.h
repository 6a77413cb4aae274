// Workers: the threads for work whose cost a client chooses, such as expanding, matching and
// listing. It would stall Raft on a shard or on a thread of gRPC. Callers take turns, and one
// caller never has all threads. A job ends when the shards have run what it posted (post_window.h).
//
// No job is refused, so each source bounds its own: a connection, a stream or a partition submits
// one at a time, and unary calls are counted by their address. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "base/callback.h"
#include "base/executor.h"

namespace jangada {

/// Jobs with one key share a turn.
using CallerKey = uint64_t;

/// `name`: of a user, or the address of an anonymous client.
inline CallerKey CallerKeyOf(std::string_view name) { return std::hash<std::string_view>()(name); }

class Workers {
 public:
  /// REQUIRES: two threads or more.
  explicit Workers(size_t threads);
  ~Workers();  // stops

  /// The jobs of one caller begin in order. After Stop the job runs at once, on the calling thread.
  void Submit(CallerKey caller, Callback<> job);
  /// Runs what is queued, and ends the threads. Idempotent. REQUIRES: not called from a job.
  void Stop();

  /// Whether the calling thread is a worker.
  static bool IsCurrent();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// Runs the job at once on a worker, and also without `workers`, as in the simulator.
inline void RunOnWorkers(Workers* workers, CallerKey caller, Callback<> job) {
  if (workers == nullptr || Workers::IsCurrent()) return job();
  workers->Submit(caller, std::move(job));
}

/// Runs `work()` on the workers, and then `then(its result)` on `home`, the calling executor.
/// Without `workers` both run at once.
template <class Work, class Then>
void RunAside(Workers* workers, CallerKey caller, Executor& home, Work work, Then then) {
  if (workers == nullptr) return then(work());
  workers->Submit(caller, [&home, work = std::move(work), then = std::move(then)]() mutable {
    home.Post([result = work(), then = std::move(then)]() mutable { then(std::move(result)); });
  });
}

}  // namespace jangada
