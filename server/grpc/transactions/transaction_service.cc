#include "server/grpc/transactions/transaction_service.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/transaction.grpc.pb.h"
#include "server/broker/group_broker.h"
#include "server/broker/transaction_broker.h"
#include "server/groups/partition_of_group.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/call/unary_call.h"
#include "server/grpc/groups/group_convert.h"
#include "server/grpc/groups/group_errors.h"
#include "server/grpc/groups/group_stream.h"
#include "server/grpc/transactions/transaction_convert.h"
#include "server/grpc/transactions/transaction_list.h"

namespace jangada::server::grpc_api {
namespace {

using grpc::CallbackServerContext;
using grpc::ServerUnaryReactor;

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
  call->shared().forwarding.AtCoordinator(
      asked, call->scope(), std::move(here), [call, request = asked.request](const Status& status) {
        if (status.ok()) return call->Answer();
        const Broker& broker = call->shared().broker;
        if constexpr (kNamesGroup<Request>) {
          call->Fail(status.error(), OffsetsPartitionOf(request->group(), broker));
        } else {
          call->Fail(status.error(), ShardOf(request->transactional_id(), broker));
        }
      });
}

/// False: the call has ended with the error.
template <class T>
bool Passes(UnaryCall* call, const Result<T>& checked) {
  if (!checked.ok()) call->Fail(checked.error());
  return checked.ok();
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

class TransactionService final : public v1::Transactions::CallbackService {
 public:
  explicit TransactionService(ServiceContext& shared) : shared_(shared) {}

  ServerUnaryReactor* Init(CallbackServerContext* context,
                           const v1::InitTransactionsRequest* request,
                           v1::InitTransactionsResponse* response) override {
    auto* call = new UnaryCall(shared_, Method::kInitTransactions, *context, kDefaultCallUs);
    if (!call->Admit(*context, *request, response)) return call;
    const Result<InitTransactions> init = InitFrom(*request);
    if (!Passes(call, init)) return call;
    // An epoch that no client learns is never used, so asking again is safe.
    AtCoordinator<v1::InitTransactionsRequest, v1::InitTransactionsResponse>(
        call, {.request = request, .response = response, .method = &TransactionAsync::Init},
        [this, init = *init, response](Callback<Status> done) {
          transactions().Init(init, FillProducer(response, std::move(done)));
        });
    return call;
  }

  ServerUnaryReactor* CommitOffsets(CallbackServerContext* context,
                                    const v1::CommitTransactionOffsetsRequest* request,
                                    v1::CommitOffsetsResponse* response) override {
    auto* call =
        new UnaryCall(shared_, Method::kCommitTransactionOffsets, *context, kDefaultCallUs);
    if (!call->Admit(*context, *request, response)) return call;
    Result<StageOffsets> stage = StageFrom(*request);
    if (!Passes(call, stage)) return call;
    AtCoordinator<v1::CommitTransactionOffsetsRequest, v1::CommitOffsetsResponse>(
        call,
        {.request = request, .response = response, .method = &TransactionAsync::CommitOffsets},
        [this, stage = std::make_shared<const StageOffsets>(*std::move(stage)),
         response](Callback<Status> done) {
          StageHere(shared_.broker, *stage, response, std::move(done));
        });
    return call;
  }

  ServerUnaryReactor* End(CallbackServerContext* context, const v1::EndTransactionRequest* request,
                          v1::EndTransactionResponse* response) override {
    auto* call = new UnaryCall(shared_, Method::kEndTransaction, *context, kDefaultCallUs);
    if (!call->Admit(*context, *request, response)) return call;
    const Result<EndTransaction> end = EndFrom(*request);
    if (!Passes(call, end)) return call;
    AtCoordinator<v1::EndTransactionRequest, v1::EndTransactionResponse>(
        call, {.request = request, .response = response, .method = &TransactionAsync::End},
        [this, end = *end, response](Callback<Status> done) {
          transactions().End(end, FillProducer(response, std::move(done)));
        });
    return call;
  }

  ServerUnaryReactor* List(CallbackServerContext* context,
                           const v1::ListTransactionsRequest* request,
                           v1::ListTransactionsResponse* response) override {
    auto* call = new UnaryCall(shared_, Method::kListTransactions, *context, kDefaultCallUs);
    if (call->Admit(*context, *request, response)) AnswerList(call, *request, response);
    return call;
  }

  ServerUnaryReactor* Describe(CallbackServerContext* context,
                               const v1::DescribeTransactionRequest* request,
                               v1::TransactionInfo* response) override {
    auto* call = new UnaryCall(shared_, Method::kDescribeTransaction, *context, kDefaultCallUs);
    if (!call->Admit(*context, *request, response)) return call;
    if (!Passes(call, CheckTransactionalId(request->transactional_id()))) return call;
    AtCoordinator<v1::DescribeTransactionRequest, v1::TransactionInfo>(
        call, {.request = request, .response = response, .method = &TransactionAsync::Describe},
        [this, request, response](Callback<Status> done) {
          transactions().Describe(request->transactional_id(),
                                  [self = shared_.broker.self(), response, done = std::move(done)](
                                      const Result<TransactionDescription>& described) mutable {
                                    if (!described.ok()) return done(described.error());
                                    ToProto(*described, self, response);
                                    done(Status());
                                  });
        });
    return call;
  }

  ServerUnaryReactor* Abort(CallbackServerContext* context,
                            const v1::AbortTransactionRequest* request,
                            v1::AbortTransactionResponse* response) override {
    auto* call = new UnaryCall(shared_, Method::kAbortTransaction, *context, kDefaultCallUs);
    if (!call->Admit(*context, *request, response)) return call;
    const Result<AbortTransaction> abort = AbortFrom(*request);
    if (!Passes(call, abort)) return call;
    // Not repeated where its fate is unknown: a second time it might hit the next transaction.
    AtCoordinator<v1::AbortTransactionRequest, v1::AbortTransactionResponse>(
        call,
        {.request = request,
         .response = response,
         .method = &TransactionAsync::Abort,
         .idempotent = false},
        [this, abort = *abort](Callback<Status> done) {
          transactions().Abort(abort, std::move(done));
        });
    return call;
  }

 private:
  TransactionBroker& transactions() { return shared_.broker.transactions(); }

  ServiceContext& shared_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeTransactionService(ServiceContext& shared) {
  return std::make_unique<TransactionService>(shared);
}

}  // namespace jangada::server::grpc_api
