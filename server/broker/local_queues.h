// LocalQueues: the QueueBroker of this node. It posts a worker's calls to the shard of their
// partition, and leaves those that another node may have to answer to its QueueRouter. Any thread.
#pragma once

#include "server/broker/queue_broker.h"
#include "server/broker/queue_coordinator.h"
#include "server/broker/queue_router.h"

namespace jangada::server {

class LocalQueues final : public QueueBroker {
 public:
  explicit LocalQueues(QueueRouter::Context context);

  void Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) override;
  void Watch(WatchQueue request, Callback<Result<bool>> done) override;
  void Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done) override;
  void Heartbeat(QueueHeartbeat request, Callback<QueueAssignment> done) override;
  void Survey(std::string queue, Callback<QueueSurvey> done) override;
  void SurveyHere(std::string queue, Callback<QueueSurvey> done) override;
  void Change(QueueChange change, Callback<Status> done) override;
  void Order(std::vector<QueueOrder> orders,
             Callback<Result<std::vector<Result<QueueOutcome>>>> done) override;
  void Pause(int64_t pause_us, Callback<> done) override;

  static bool IsCall(const PeerCall& call) { return queue_calls::IsOne(call); }
  void AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Tells the partitions whose queues have changed, once Broker::metadata() is `now`.
  void OnMetadata(const ClusterMetadata& before, const ClusterMetadata& now);

 private:
  Broker& broker() const { return router_.context().broker; }
  ReplicaManager& replicas() const { return router_.context().replicas; }
  void Answer(queue_calls::Question question, Callback<Result<Bytes>> reply);
  void AppendLetters(queue_calls::Letters letters, Callback<Result<QueueOutcome>> done);
  void CheckIsEmpty(const std::string& queue, Callback<Status> done);

  QueueRouter router_;
  QueueCoordinator coordinator_{router_};
};

}  // namespace jangada::server
