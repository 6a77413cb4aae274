#include "server/grpc/forwarding/retry.h"

#include "base/backoff.h"

namespace jangada::server::grpc_api {
namespace {

class RetryLoop : public std::enable_shared_from_this<RetryLoop> {
 public:
  RetryLoop(CallScope scope, bool idempotent, Callback<Callback<Status>> attempt,
            Callback<Status> done)
      : scope_(std::move(scope)),
        idempotent_(idempotent),
        attempt_(std::move(attempt)),
        done_(std::move(done)) {}

  void Attempt() {
    attempt_([self = shared_from_this()](const Status& status) { self->OnAttempted(status); });
  }

 private:
  void OnAttempted(const Status& status) {
    if (status.ok()) return Finish(status);
    const ErrorCode code = status.error().code;
    const int64_t wait_us = backoff_.NextUs();
    // No attempt begins after the deadline, so the client learns the reason in time.
    if (wait_us >= scope_.MicrosLeft() || !MayRetry(code, scope_, began_, idempotent_)) {
      return Finish(FinalError(Explained(status.error()), fate_unknown_));
    }
    fate_unknown_ = fate_unknown_ || FateUnknown(code);
    RunAfter(wait_us, [self = shared_from_this()] { self->Attempt(); });
  }

  /// "Ask its leader" is no advice for a client that left the search for it to this node.
  Error Explained(Error error) const {
    if (error.code != ErrorCode::kNotLeader || scope_.local_only() || scope_.SendsClientOn())
      return error;
    error.message = "No leader was found in time, and `jangada status` tells why; last answer: " +
                    error.message;
    return error;
  }

  void Finish(Status status) { std::exchange(done_, nullptr)(std::move(status)); }

  const CallScope scope_;
  const TimePoint began_ = Now();
  const bool idempotent_;
  Callback<Callback<Status>> attempt_;
  Callback<Status> done_;
  bool fate_unknown_ = false;  // of some attempt so far
  Backoff backoff_{kFirstBackoffUs, kMaxBackoffUs};
};

}  // namespace

bool MayRetry(ErrorCode code, const CallScope& scope, TimePoint began, bool idempotent) {
  if (scope.forwarded || scope.cancellation->cancelled() || scope.MicrosLeft() <= 0) return false;
  // This node may not have heard yet of a topic that another one has just created.
  if (code == ErrorCode::kUnknownTopic) return -MicrosUntil(began) < kUnknownTopicGraceUs;
  if (scope.no_forward || scope.SendsClientOn()) return false;
  return AwaitsLeader(code) || (idempotent && FateUnknown(code));
}

Error FinalError(Error last, bool an_earlier_fate_unknown) {
  if (!an_earlier_fate_unknown || FateUnknown(last.code) ||
      last.code == ErrorCode::kDuplicateSequence) {
    return last;
  }
  return {ErrorCode::kTimeout,
          "An earlier attempt may have been applied; the last one failed: " + last.message};
}

void Retry(const CallScope& scope, bool idempotent, Callback<Callback<Status>> attempt,
           Callback<Status> done) {
  std::make_shared<RetryLoop>(scope, idempotent, std::move(attempt), std::move(done))->Attempt();
}

}  // namespace jangada::server::grpc_api
