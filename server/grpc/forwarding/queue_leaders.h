// QueueLeaders: one attempt of each of a worker's calls at the leader of a partition, which is this
// node or is asked through Queue.Acquire and Queue.Acknowledge. Any thread; `done` on an
// unspecified one, and it needs nothing of the server to be alive.
#pragma once

#include "server/broker/queue_broker.h"
#include "server/grpc/call/service_context.h"

namespace jangada::server::grpc_api {

class QueueLeaders {
 public:
  /// Both outlive this. `scope` is that of the call or stream.
  QueueLeaders(ServiceContext& shared, const CallScope& scope) : shared_(shared), scope_(scope) {}

  /// Has the queue read its topics. Unlike the others, it is repeated until the scope ends.
  void Bind(const QueueHeartbeat& binding, Callback<Status> done);
  void Acquire(const QueueWorkerRef& worker, int32_t max_records,
               Callback<Result<AcquiredRecords>> done);
  /// It alone ends when the scope is cancelled: the others change something.
  void Watch(const QueueWorkerRef& worker, Callback<Result<bool>> done);
  void Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done);

 private:
  CallScope Detached(int64_t timeout_us) const;

  ServiceContext& shared_;
  const CallScope& scope_;
};

}  // namespace jangada::server::grpc_api
