// Retry: the retry loop of the gRPC API, and its rules. A call is retried until its deadline if it
// was certainly not applied (no leader yet, the wrong one, an unreachable node). An idempotent call
// (a read, a batch with a producer id) is also retried if its outcome is unknown. A node that is
// cut off retries nothing. Any thread.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "server/broker/limits.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

/// Not applied; safe to retry.
inline bool AwaitsLeader(ErrorCode code) {
  return code == ErrorCode::kNotLeader || code == ErrorCode::kUnavailable;
}
/// Possibly applied; only an idempotent call is retried.
inline bool FateUnknown(ErrorCode code) {
  return code == ErrorCode::kTimeout || code == ErrorCode::kShuttingDown;
}

/// Whether another attempt follows one that failed with `code`. The call began at `began`.
bool MayRetry(ErrorCode code, const CallScope& scope, TimePoint began, bool idempotent);

/// The error to answer after the last attempt. An attempt that was certainly not applied proves
/// nothing about an earlier one whose outcome is unknown.
Error FinalError(Error last, bool an_earlier_fate_unknown);

/// Calls `attempt` until it succeeds or may not be retried, then `done`.
void Retry(const CallScope& scope, bool idempotent, Callback<Callback<Status>> attempt,
           Callback<Status> done);

/// The same for attempts that yield a value: `attempt` takes a Callback<Result<T>>.
template <class T, class Attempt>
  requires(!std::is_void_v<T>)
void Retry(const CallScope& scope, bool idempotent, Attempt attempt, Callback<Result<T>> done) {
  const auto value = std::make_shared<std::optional<T>>();
  Retry(
      scope, idempotent,
      [value, attempt = std::move(attempt)](Callback<Status> attempted) {
        attempt([value, attempted = std::move(attempted)](Result<T> result) mutable {
          if (!result.ok()) return attempted(result.error());
          value->emplace(*std::move(result));
          attempted(Status());
        });
      },
      [value, done = std::move(done)](const Status& status) mutable {
        if (!status.ok()) return done(status.error());
        done(std::move(**value));
      });
}

}  // namespace jangada::server::grpc_api
