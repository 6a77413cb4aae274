// PostedTo: brings a completion back to the executor that owns its state. Any thread.
#pragma once

#include <utility>

#include "base/callback.h"
#include "base/executor.h"

namespace jangada {

/// A callback that may be called on any thread, and that runs `done` in a later task of `executor`.
template <class T>
Callback<T> PostedTo(Executor& executor, Callback<T> done) {
  return [&executor, done = std::move(done)](T value) mutable {
    executor.Post(
        [value = std::move(value), done = std::move(done)]() mutable { done(std::move(value)); });
  };
}

}  // namespace jangada
