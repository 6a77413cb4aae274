// QueueRouter: carries questions about queues to the node that can answer them, which may be this
// one, and is the QueueHost of this node's partitions. Any thread.
#pragma once

#include <functional>
#include <vector>

#include "server/broker/queue_calls.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/partition_leaders.h"
#include "server/controller/requests.h"

namespace jangada::server {

class QueueRouter final : public queues::QueueHost {
 public:
  struct Context {  // all outlive the router
    Broker& broker;
    ReplicaManager& replicas;
    const PartitionLeaders& leaders;
    Transport& transport;
    std::function<void(request::Request, Callback<Status>)> submit;  // to the controller
    std::function<void(int64_t timeout_us, Callback<Status>)> await_current_metadata;
    std::function<bool()> is_metadata_current;
  };
  using Answerer = std::function<void(queue_calls::Question, Callback<Result<Bytes>>)>;

  /// `answer_here` answers the questions for this node.
  QueueRouter(Context context, Answerer answer_here);

  const Context& context() const { return context_; }
  /// The executor of the roster and of all timers here.
  Executor& home() const { return context_.replicas.controller_host().shard(); }
  void Ask(NodeId node, queue_calls::Question question, Callback<Result<Bytes>> done);
  /// A few at a time; each is tried again for some seconds while it was surely not carried out.
  void OrderAll(std::vector<QueueOrder> orders, Callback<std::vector<Result<QueueOutcome>>> done);

  // QueueHost
  ClusterMetadataPtr metadata() const override { return context_.broker.metadata(); }
  bool IsMetadataCurrent() const override { return context_.is_metadata_current(); }
  void AwaitCurrentMetadata(GroupId from, Callback<Status> done) override;
  void AllocateProducerId(GroupId from, Callback<Result<int64_t>> done) override;
  void SendDeadLetters(GroupId from, GroupId target, Bytes batch, Callback<Status> done) override;

 private:
  struct Orders;

  void OrderNext(const std::shared_ptr<Orders>& orders);
  void TryOrder(const std::shared_ptr<Orders>& orders, size_t place);
  template <class Answer>
  Callback<Answer> OnShardOf(GroupId group, Callback<Answer> done) const;

  const Context context_;
  const Answerer answer_here_;
};

}  // namespace jangada::server
