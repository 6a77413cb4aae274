// Runs many asynchronous jobs, a few at a time. On one executor.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "base/callback.h"
#include "base/executor.h"
#include "base/result.h"

namespace jangada::server::backup {

/// Calls `job(i, its done)` for each i below `count`, in order. After an error no more begin, and
/// `done` gets it when those under way have ended.
inline void RunInLanes(Executor& executor, size_t count, size_t lanes,
                       std::function<void(size_t, Callback<Status>)> job, Callback<Status> done) {
  struct Run : std::enable_shared_from_this<Run> {
    Executor* executor = nullptr;
    size_t count = 0;
    size_t next = 0;
    size_t lanes = 0;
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
      if (--lanes == 0) done(status);
    }
  };
  const auto run = std::make_shared<Run>();
  run->executor = &executor;
  run->count = count;
  run->lanes = lanes = std::clamp<size_t>(count, 1, lanes);
  run->job = std::move(job);
  run->done = std::move(done);
  for (size_t i = 0; i < lanes; ++i) run->Continue();
}

}  // namespace jangada::server::backup
