// TransactionCalls: the requests of a transactional producer, one try each, to the broker itself
// (as gRPC makes them) or in frames of Kafka's protocol. Errors are TransactionBroker's and
// StatusOf's. One thread.
#pragma once

#include <memory>

#include "server/groups/requests.h"
#include "server/transactions/requests.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class TransactionCalls {
 public:
  virtual ~TransactionCalls() = default;

  virtual void Send(NodeId to, const server::InitTransactions& request,
                    Done<server::ProducerIdentity> done) = 0;
  /// REQUIRES: it names partitions or a group, not both.
  virtual void Send(NodeId to, const server::AddToTransaction& request, Done<Unit> done) = 0;
  virtual void Send(NodeId to, const server::ProduceRequest& request,
                    Done<server::ProduceResult> done) = 0;
  /// REQUIRES: it has one offset.
  virtual void Send(NodeId to, const server::StageOffsets& request, Done<Unit> done) = 0;
  /// Where the request raises no epoch, it answers the identity that it was given.
  virtual void Send(NodeId to, const server::EndTransaction& request,
                    Done<server::ProducerIdentity> done) = 0;
};

std::unique_ptr<TransactionCalls> MakeBrokerCalls(ClientContext& context);
/// Kafka's protocol says kProducerFenced also of a transaction that the cluster has aborted.
std::unique_ptr<TransactionCalls> MakeKafkaCalls(ClientContext& context, Random random);

}  // namespace jangada::sim
