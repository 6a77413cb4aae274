// LocalTransactions: transactions on this node. Finds the shard of `__transaction_state` that keeps
// an id, posts the call to it, and answers kNotLeader where the id is coordinated elsewhere. Makes
// that topic when a coordinator is asked for and there is none. Any thread.
#pragma once

#include <string>
#include <vector>

#include "server/broker/internal_topic.h"
#include "server/broker/transaction_broker.h"
#include "server/broker/transaction_router.h"

namespace jangada::server {

class LocalTransactions final : public TransactionBroker {
 public:
  /// From now on the replicas that start reach each other through this. `partitions`: of the topic,
  /// if it is to be made.
  LocalTransactions(const TransactionRouter::Context& context, int32_t partitions);

  TransactionRouter& router() { return router_; }

  void FindCoordinator(std::string transactional_id, Callback<Result<NodeId>> done) override;
  void List(ListTransactions request,
            Callback<Result<std::vector<TransactionDescription>>> done) override;
  void Init(InitTransactions request, Callback<Result<ProducerIdentity>> done) override;
  void Add(AddToTransaction request, Callback<Status> done) override;
  void End(EndTransaction request, Callback<Result<ProducerIdentity>> done) override;
  void Describe(std::string transactional_id,
                Callback<Result<TransactionDescription>> done) override;
  void Abort(AbortTransaction request, Callback<Status> done) override;
  void DescribeProducers(TopicPartition where,
                         Callback<Result<std::vector<ProducerDescription>>> done) override;
  void AbortOpen(TopicPartition where, ProducerIdentity producer, Callback<Status> done) override;

 private:
  Result<NodeId> KnownCoordinator(const std::string& transactional_id) const;
  /// Runs `call(coordinator, done)` on the shard that owns it, or answers why it cannot.
  template <class Answer, class Call>
  void OnCoordinator(const std::string& transactional_id, Callback<Answer> done, Call call);
  void AddParticipants(const AddToTransaction& request, Callback<Status> done);

  const TransactionRouter::Context context_;
  TransactionRouter router_;
  InternalTopic topic_;
};

}  // namespace jangada::server
