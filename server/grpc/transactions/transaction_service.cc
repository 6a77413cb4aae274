// The service Transactions: each call is checked, and answered by the coordinator of its
// transactional id (CommitOffsets: of its group), which is this node or one hop away.
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/transaction.grpc.pb.h"
#include "server/broker/group_broker.h"
#include "server/broker/transaction_broker.h"
#include "server/groups/partition_of_group.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/groups/group_convert.h"
#include "server/grpc/groups/group_errors.h"
#include "server/grpc/groups/group_stream.h"
#include "server/grpc/services.h"
#include "server/grpc/transactions/transaction_convert.h"
#include "server/grpc/transactions/transaction_list.h"

namespace jangada::server::grpc_api {
namespace {

/// The partition whose leader coordinates the id, for an error to name.
TopicPartition ShardOf(const std::string& transactional_id, const Broker& broker) {
  const auto topic = broker.metadata()->FindTopic(kTransactionsTopic);
  const auto shards = topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size());
  return {kTransactionsTopic,
          shards == 0 ? 0 : groups::OffsetsPartitionOf(transactional_id, shards)};
}

/// Answers `call` with what the coordinator says; `here` says it if that is this node.
template <class Request, class Response>
void AtCoordinator(UnaryCall* call,
                   const CoordinatorCall<TransactionAsync, Request, Response>& asked,
                   std::function<void(Callback<Status>)> here) {
  call->forwarding().AtCoordinator(
      asked, call->scope(), std::move(here), [call, request = asked.request](const Status& status) {
        if (status.ok()) return call->Answer();
        const Broker& broker = call->broker();
        if constexpr (kNamesGroup<Request>) {
          call->Fail(status.error(), OffsetsPartitionOf(request->group(), broker));
        } else {
          call->Fail(status.error(), ShardOf(request->transactional_id(), broker));
        }
      });
}

template <class Response>
Callback<Result<ProducerIdentity>> FillProducer(Response* response, Callback<Status> done) {
  return [response, done = std::move(done)](const Result<ProducerIdentity>& producer) mutable {
    if (!producer.ok()) return done(producer.error());
    ToProto(*producer, response->mutable_producer());
    done(Status());
  };
}

void StageHere(Broker& broker, const StageOffsets& stage, v1::CommitOffsetsResponse* response,
               Callback<Status> done) {
  std::vector<TopicPartition> where;
  where.reserve(stage.commit.offsets.size());
  for (const OffsetToCommit& offset : stage.commit.offsets) where.push_back(offset.where);
  broker.groups().Stage(
      stage, [&broker, response, group = stage.commit.member.group, where = std::move(where),
              done = std::move(done)](const Result<OffsetErrors>& errors) mutable {
        if (!errors.ok()) return done(errors.error());
        if (errors->error != GroupError::kNone) return done(ErrorOf(errors->error, group));
        AddFailures(*errors, where, group, broker, response->mutable_failed());
        done(Status());
      });
}

void ServeInitTransactions(UnaryCall* call, const v1::InitTransactionsRequest* request,
                           v1::InitTransactionsResponse* response) {
  Result<InitTransactions> init = InitFrom(*request);
  if (!init.ok()) return call->Fail(init.error());
  init->owner = call->scope().owner;
  // An epoch that no client learns is never used, so asking again is safe.
  AtCoordinator<v1::InitTransactionsRequest, v1::InitTransactionsResponse>(
      call, {.request = request, .response = response, .method = &TransactionAsync::Init},
      [call, init = *init, response](Callback<Status> done) {
        call->broker().transactions().Init(init, FillProducer(response, std::move(done)));
      });
}

void ServeCommitTransactionOffsets(UnaryCall* call,
                                   const v1::CommitTransactionOffsetsRequest* request,
                                   v1::CommitOffsetsResponse* response) {
  Result<StageOffsets> stage = StageFrom(*request);
  if (!stage.ok()) return call->Fail(stage.error());
  stage->commit.owner = call->scope().owner;
  AtCoordinator<v1::CommitTransactionOffsetsRequest, v1::CommitOffsetsResponse>(
      call, {.request = request, .response = response, .method = &TransactionAsync::CommitOffsets},
      [call, stage = std::make_shared<const StageOffsets>(*std::move(stage)), response](
          Callback<Status> done) { StageHere(call->broker(), *stage, response, std::move(done)); });
}

void ServeEndTransaction(UnaryCall* call, const v1::EndTransactionRequest* request,
                         v1::EndTransactionResponse* response) {
  const Result<EndTransaction> end = EndFrom(*request);
  if (!end.ok()) return call->Fail(end.error());
  AtCoordinator<v1::EndTransactionRequest, v1::EndTransactionResponse>(
      call, {.request = request, .response = response, .method = &TransactionAsync::End},
      [call, end = *end, response](Callback<Status> done) {
        call->broker().transactions().End(end, FillProducer(response, std::move(done)));
      });
}

void ServeDescribeTransaction(UnaryCall* call, const v1::DescribeTransactionRequest* request,
                              v1::TransactionInfo* response) {
  if (!call->Passes(CheckTransactionalId(request->transactional_id()))) return;
  AtCoordinator<v1::DescribeTransactionRequest, v1::TransactionInfo>(
      call, {.request = request, .response = response, .method = &TransactionAsync::Describe},
      [call, request, response](Callback<Status> done) {
        call->broker().transactions().Describe(
            request->transactional_id(),
            [self = call->broker().self(), response,
             done = std::move(done)](const Result<TransactionDescription>& described) mutable {
              if (!described.ok()) return done(described.error());
              ToProto(*described, self, response);
              done(Status());
            });
      });
}

void ServeAbortTransaction(UnaryCall* call, const v1::AbortTransactionRequest* request,
                           v1::AbortTransactionResponse* response) {
  const Result<AbortTransaction> abort = AbortFrom(*request);
  if (!abort.ok()) return call->Fail(abort.error());
  // Not repeated where its fate is unknown: a second time it might hit the next transaction.
  AtCoordinator<v1::AbortTransactionRequest, v1::AbortTransactionResponse>(
      call,
      {.request = request,
       .response = response,
       .method = &TransactionAsync::Abort,
       .idempotent = false},
      [call, abort = *abort](Callback<Status> done) {
        call->broker().transactions().Abort(abort, std::move(done));
      });
}

}  // namespace

void AddTransactionService(Router& router) {
  router.AddService<v1::Transactions>();
  router.AddUnary(ServeInitTransactions);
  router.AddUnary(ServeCommitTransactionOffsets);
  router.AddUnary(ServeEndTransaction);
  router.AddUnary(ServeListTransactions);
  router.AddUnary(ServeDescribeTransaction);
  router.AddUnary(ServeAbortTransaction);
}

}  // namespace jangada::server::grpc_api
