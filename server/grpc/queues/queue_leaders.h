// QueueLeaders: one attempt of each of a worker's calls at the leader of a partition, which is this
// node or is asked through Queue.Acquire and Queue.Acknowledge. Any thread; `done` on an
// unspecified one, and it needs nothing of the server to be alive.
#pragma once

#include "server/broker/queue_broker.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

class QueueLeaders {
 public:
  /// Both outlive this. `scope` is that of the worker's stream.
  QueueLeaders(ServiceContext& shared, const CallScope& scope) : shared_(shared), scope_(scope) {}

  void Acquire(const QueueSeat& seat, int32_t max_records, Callback<Result<AcquiredRecords>> done);
  /// It alone ends when the scope is cancelled: the others change something.
  void Watch(const QueueSeat& seat, Callback<Result<bool>> done);
  void Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done);

 private:
  CallScope Detached(int64_t timeout_us) const;

  ServiceContext& shared_;
  const CallScope& scope_;
};

/// REQUIRES: the outcome is one of the five.
Verdict VerdictOf(v1::Settlement::Outcome outcome);
/// kInvalidArgument.
Status CheckOutcome(v1::Settlement::Outcome outcome, int64_t delay_ms);

}  // namespace jangada::server::grpc_api
