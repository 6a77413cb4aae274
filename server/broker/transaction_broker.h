// TransactionBroker: the part of the Broker that serves transactions (Broker::transactions()). The
// coordinator of a transactional id is the leader of one partition of `__transaction_state`; only
// its node answers. Records enter a transaction by Broker::Produce, offsets by GroupBroker::Stage.
//
// Every call may come from any thread, returns at once, and ends in one call of `done`, on an
// unspecified thread, which must not block. Every call may be repeated. Errors:
//   kNotLeader                another node coordinates; surely not done
//   kUnavailable              no node does just now; surely not done
//   kTimeout, kShuttingDown   the fate is unknown
//   kThrottled                an earlier transaction of the id has not ended everywhere; try again
//   kProducerFenced           a newer producer has the id
//   kTransactionAborted       by its time-out or an operator; an abort or Init lets it go on
//   kInvalidTransactionState  none is ongoing with this participant, or it ended in the other way
//   kUnknownProducer          the id is not known, or not any more
//   kInvalidArgument          the id is empty or too long; in Init also the time-out
//   kFailedPrecondition       a limit is reached, or the cluster's feature level is too low
#pragma once

#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "server/partition/requests.h"
#include "server/transactions/requests.h"

namespace jangada::server {

class TransactionBroker {
 public:
  virtual ~TransactionBroker() = default;

  // ---- on any node ----
  /// The first call of all makes the topic `__transaction_state`.
  virtual void FindCoordinator(std::string transactional_id, Callback<Result<NodeId>> done) = 0;
  /// The ids that this node coordinates, in no order. kUnavailable: it is about to take some over.
  virtual void List(ListTransactions request,
                    Callback<Result<std::vector<TransactionDescription>>> done) = 0;

  // ---- at the coordinator ----
  virtual void Init(InitTransactions request, Callback<Result<ProducerIdentity>> done) = 0;
  /// All or none; also kUnknownTopic, and kPermissionDenied for an internal topic.
  virtual void Add(AddToTransaction request, Callback<Status> done) = 0;
  /// Answers the identity of the next transaction, once the decision is committed.
  /// kOutOfOrderSequence: it may be late, and was not done; a new connection may bring it again.
  virtual void End(EndTransaction request, Callback<Result<ProducerIdentity>> done) = 0;
  /// Linearizable. kNotFound.
  virtual void Describe(std::string transactional_id,
                        Callback<Result<TransactionDescription>> done) = 0;
  /// By an operator. kNotFound; kFailedPrecondition: no such transaction is ongoing.
  virtual void Abort(AbortTransaction request, Callback<Status> done) = 0;

  // ---- at a partition, with the errors of Broker's calls; a follower describes too ----
  virtual void DescribeProducers(TopicPartition where,
                                 Callback<Result<std::vector<ProducerDescription>>> done) = 0;
  /// Aborts the producer's open transaction there, and through its coordinator everywhere else.
  /// kProducerFenced: its epoch is another; kInvalidTransactionState: none is open, or it commits.
  virtual void AbortOpen(TopicPartition where, ProducerIdentity producer,
                         Callback<Status> done) = 0;
};

}  // namespace jangada::server
