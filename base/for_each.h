// ForEach: runs many asynchronous jobs, a few at a time. On one executor.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "base/callback.h"
#include "base/executor.h"
#include "base/result.h"

namespace jangada {

/// Calls `job(i, its done)` for each i below `count`, in order, with at most `at_once` under way.
/// After an error no more begin, and `done` gets it when those under way have ended.
inline void ForEach(Executor& executor, size_t count, size_t at_once,
                    std::function<void(size_t, Callback<Status>)> job, Callback<Status> done) {
  struct Run : std::enable_shared_from_this<Run> {
    Executor* executor = nullptr;
    size_t count = 0;
    size_t next = 0;
    size_t under_way = 0;
    std::function<void(size_t, Callback<Status>)> job;
    Callback<Status> done;
    Status status;

    void Continue() {
      if (next < count && status.ok()) {
        return job(next++, [self = shared_from_this()](const Status& ended) {
          if (self->status.ok()) self->status = ended;
          self->executor->Post([self] { self->Continue(); });
        });
      }
      if (--under_way == 0) done(status);
    }
  };
  const auto run = std::make_shared<Run>();
  run->executor = &executor;
  run->count = count;
  run->under_way = at_once = std::clamp<size_t>(count, 1, at_once);
  run->job = std::move(job);
  run->done = std::move(done);
  for (size_t i = 0; i < at_once; ++i) run->Continue();
}

}  // namespace jangada
