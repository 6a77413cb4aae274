// Reply: how the store answers a call: on the executor that the caller named. Any thread.
#pragma once

#include <utility>

#include "base/callback.h"
#include "base/executor.h"

namespace jangada::storage {

template <class T>
void Reply(Executor& reply_to, Callback<T> done, T answer) {
  reply_to.Post(
      [done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
}

}  // namespace jangada::storage
