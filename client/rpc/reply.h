// Reply<T>: the answer to a call, or a Failure that says whether and where to try again. Values.
#pragma once

#include <cstdint>
#include <future>
#include <string>
#include <utility>
#include <variant>

#include "base/callback.h"
#include "base/executor.h"
#include "base/result.h"

namespace jangada::client {

struct Failure {
  Error error = {};
  bool fate_unknown = false;  // it may have been done, or may yet be
  bool retriable = false;
  bool disconnected = false;  // the node was not reached, or did not answer in time
  /// kNotLeader: who leads, as far as that node knows.
  int32_t leader_node_id = 0;
  std::string leader_address = {};
};

/// Credentials or rights are wrong or missing, and no retry can help.
inline bool IsRefusal(const Failure& failure) {
  return failure.error.code == ErrorCode::kPermissionDenied && !failure.retriable;
}

/// TRY and TRY_ASSIGN take it like a Result.
template <class T>
class Reply {
 public:
  Reply(T value) : state_(std::move(value)) {}            // NOLINT(google-explicit-constructor)
  Reply(Failure failure) : state_(std::move(failure)) {}  // NOLINT(google-explicit-constructor)

  bool ok() const { return std::holds_alternative<T>(state_); }
  T& value() & { return std::get<T>(state_); }
  const T& value() const& { return std::get<T>(state_); }
  T value() && { return std::get<T>(std::move(state_)); }
  const Failure& failure() const { return std::get<Failure>(state_); }
  const Error& error() const { return failure().error; }
  Status status() const { return ok() ? Status() : Status(error()); }

 private:
  std::variant<T, Failure> state_;
};

struct Nothing {};

template <class T>
using Done = Callback<Reply<T>>;

/// Runs `start` on the loop, and blocks until the work that it starts is done. Not on the loop.
inline Reply<Nothing> AwaitOnLoop(Executor& loop, Callback<Done<Nothing>> start) {
  CHECK(!loop.IsCurrent());
  Reply<Nothing> result =
      Failure{.error = {ErrorCode::kShuttingDown, "the client is closed"}, .fate_unknown = true};
  std::promise<void> promise;
  const std::future<void> finished = promise.get_future();
  Done<Nothing> done = [&result, promise = std::move(promise)](Reply<Nothing> reply) mutable {
    result = std::move(reply);
    promise.set_value();
  };
  loop.Post(
      [start = std::move(start), done = std::move(done)]() mutable { start(std::move(done)); });
  finished.wait();  // a stopped loop drops the task, and the broken promise ends the wait
  return result;
}

}  // namespace jangada::client
