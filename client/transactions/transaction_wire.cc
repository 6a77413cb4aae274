// TransactionWire over gRPC: each call fills a request, starts it, and turns the answer into plain
// C++.
#include "client/transactions/transaction_wire.h"

#include <utility>

#include "client/rpc/unary.h"
#include "jangada/v1/group.grpc.pb.h"
#include "jangada/v1/transaction.grpc.pb.h"

namespace jangada::client {
namespace {

using TransactionStub = v1::Transactions::Stub::async_interface;

template <class Request>
void SetTransaction(Request* request, const TransactionIdentity& transaction) {
  request->set_transactional_id(transaction.transactional_id);
  request->mutable_producer()->set_producer_id(transaction.producer.producer_id);
  request->mutable_producer()->set_producer_epoch(transaction.producer.epoch);
}

template <class Response>
ProducerIdentity ToIdentity(const Response& response) {
  return {.producer_id = response.producer().producer_id(),
          .epoch = static_cast<int16_t>(response.producer().producer_epoch())};
}

TransactionState ToState(v1::TransactionState state) {
  static_assert(static_cast<int>(TransactionState::kCompleteAbort) ==
                v1::TRANSACTION_STATE_COMPLETE_ABORT);
  return v1::TransactionState_IsValid(state) ? static_cast<TransactionState>(state)
                                             : TransactionState::kUnspecified;
}

TransactionView ToTransaction(const v1::TransactionInfo& info) {
  TransactionView view{.transactional_id = info.transactional_id(),
                       .state = ToState(info.state()),
                       .producer_id = info.producer().producer_id(),
                       .producer_epoch = info.producer().producer_epoch(),
                       .timeout_ms = info.transaction_timeout_ms(),
                       .start_ms = info.start_ms(),
                       .open_ms = info.open_ms(),
                       .partitions = {},
                       .partition_count = info.partition_count(),
                       .coordinator = info.coordinator_node_id()};
  for (const v1::PartitionId& where : info.partitions()) {
    view.partitions.push_back({where.topic(), where.partition()});
  }
  return view;
}

TransactionListView ToList(const v1::ListTransactionsResponse& response) {
  TransactionListView view{
      .transactions = {},
      .truncated = response.truncated(),
      .unanswered = {response.silent_node_ids().begin(), response.silent_node_ids().end()}};
  for (const v1::TransactionInfo& info : response.transactions()) {
    view.transactions.push_back(ToTransaction(info));
  }
  return view;
}

std::vector<GroupOffset> ToGroupOffsets(const v1::FetchOffsetsResponse& response) {
  std::vector<GroupOffset> offsets;
  for (const v1::GroupOffset& offset : response.offsets()) {
    offsets.push_back({.where = {offset.topic(), offset.partition()},
                       .offset = offset.offset(),
                       .metadata = offset.metadata()});
  }
  return offsets;
}

std::optional<Failure> FirstFailure(const v1::CommitOffsetsResponse& response) {
  if (response.failed().empty()) return std::nullopt;
  return FailureOf(response.failed(0).error());
}

class GrpcTransactionWire final : public TransactionWire, private UnaryCalls {
 public:
  GrpcTransactionWire(Executor& events, Channels& channels) : UnaryCalls(events, channels) {}

  void Init(const std::string& node, const TransactionOptions& options, int64_t timeout_ms,
            Done<ProducerIdentity> done) override {
    auto call = NewCall<v1::InitTransactionsRequest, v1::InitTransactionsResponse>(node, timeout_ms,
                                                                                   std::move(done));
    call->request.set_transactional_id(options.transactional_id);
    call->request.set_transaction_timeout_ms(static_cast<int32_t>(options.transaction_timeout_ms));
    Start<v1::Transactions>(call, &TransactionStub::Init, ToIdentity<v1::InitTransactionsResponse>);
  }

  void CommitOffsets(const std::string& node, const TransactionIdentity& transaction,
                     const OffsetsOfGroup& offsets, int64_t timeout_ms,
                     Done<Nothing> done) override {
    using Failed = std::optional<Failure>;
    auto call = NewCall<v1::CommitTransactionOffsetsRequest, v1::CommitOffsetsResponse>(
        node, timeout_ms, Done<Failed>([done = std::move(done)](Reply<Failed> reply) mutable {
          const Failed failed = reply.ok() ? reply.value() : Failed(reply.failure());
          if (failed.has_value()) return done(*failed);
          done(Nothing());
        }));
    SetTransaction(&call->request, transaction);
    call->request.set_group(offsets.member.group);
    call->request.set_member_id(offsets.member.member_id);
    call->request.set_generation(offsets.member.generation);
    for (const GroupOffset& offset : offsets.offsets) {
      v1::GroupOffset* out = call->request.add_offsets();
      out->set_topic(offset.where.topic);
      out->set_partition(offset.where.partition);
      out->set_offset(offset.offset);
      out->set_metadata(offset.metadata);
      out->set_topic_id(offset.topic_id);
    }
    Start<v1::Transactions>(call, &TransactionStub::CommitOffsets, FirstFailure);
  }

  void End(const std::string& node, const TransactionIdentity& transaction, bool commit,
           int64_t timeout_ms, Done<ProducerIdentity> done) override {
    auto call = NewCall<v1::EndTransactionRequest, v1::EndTransactionResponse>(node, timeout_ms,
                                                                               std::move(done));
    SetTransaction(&call->request, transaction);
    call->request.set_commit(commit);
    Start<v1::Transactions>(call, &TransactionStub::End, ToIdentity<v1::EndTransactionResponse>);
  }

  void FetchStableOffsets(const std::string& node, const std::string& group, int64_t timeout_ms,
                          Done<std::vector<GroupOffset>> done) override {
    auto call = NewCall<v1::FetchOffsetsRequest, v1::FetchOffsetsResponse>(node, timeout_ms,
                                                                           std::move(done));
    call->request.set_group(group);
    Start<v1::ConsumerGroup>(call, &v1::ConsumerGroup::Stub::async_interface::FetchOffsets,
                             ToGroupOffsets);
  }

  void List(const std::string& node, const TransactionFilter& filter, int64_t timeout_ms,
            Done<TransactionListView> done) override {
    auto call = NewCall<v1::ListTransactionsRequest, v1::ListTransactionsResponse>(node, timeout_ms,
                                                                                   std::move(done));
    call->request.set_include_ended(filter.include_ended);
    call->request.set_limit(filter.limit);
    Start<v1::Transactions>(call, &TransactionStub::List, ToList);
  }

  void Describe(const std::string& node, const std::string& transactional_id, int64_t timeout_ms,
                Done<TransactionView> done) override {
    auto call = NewCall<v1::DescribeTransactionRequest, v1::TransactionInfo>(node, timeout_ms,
                                                                             std::move(done));
    call->request.set_transactional_id(transactional_id);
    Start<v1::Transactions>(call, &TransactionStub::Describe, ToTransaction);
  }

  void Abort(const std::string& node, const std::string& transactional_id,
             std::optional<int64_t> start_ms, int64_t timeout_ms, Done<Nothing> done) override {
    auto call = NewCall<v1::AbortTransactionRequest, v1::AbortTransactionResponse>(node, timeout_ms,
                                                                                   std::move(done));
    call->request.set_transactional_id(transactional_id);
    if (start_ms.has_value()) call->request.set_start_ms(*start_ms);
    Start<v1::Transactions>(call, &TransactionStub::Abort, ToNothing<v1::AbortTransactionResponse>);
  }
};

}  // namespace

std::unique_ptr<TransactionWire> MakeGrpcTransactionWire(Executor& events, Channels& channels) {
  return std::make_unique<GrpcTransactionWire>(events, channels);
}

}  // namespace jangada::client
