#include "client/transactions/transaction_wire.h"

#include "client/wire/conversions.h"
#include "jangada/v1/transaction.pb.h"

namespace jangada::client {
namespace {

template <class Request>
void SetTransaction(Request* request, const TransactionIdentity& transaction) {
  request->set_transactional_id(transaction.transactional_id);
  request->mutable_producer()->set_producer_id(transaction.producer.producer_id);
  request->mutable_producer()->set_producer_epoch(transaction.producer.epoch);
}

template <class Response>
Reply<ProducerIdentity> ToIdentity(const Reply<Response>& reply) {
  if (!reply.ok()) return reply.failure();
  const auto& producer = reply.value().producer();
  return ProducerIdentity{producer.producer_id(), static_cast<int16_t>(producer.producer_epoch())};
}

class GrpcTransactionWire final : public TransactionWire {
 public:
  explicit GrpcTransactionWire(Channels& channels) : channels_(channels) {}

  Reply<ProducerIdentity> Init(const CallTarget& target,
                               const TransactionOptions& options) override {
    v1::InitTransactionsRequest request;
    request.set_transactional_id(options.transactional_id);
    request.set_transaction_timeout_ms(static_cast<int32_t>(options.transaction_timeout_ms));
    return ToIdentity(channels_.Call<v1::InitTransactionsResponse>(target, request));
  }

  Reply<Nothing> CommitOffsets(const CallTarget& target, const TransactionIdentity& transaction,
                               const OffsetsOfGroup& offsets) override {
    v1::CommitTransactionOffsetsRequest request;
    SetTransaction(&request, transaction);
    request.set_group(offsets.member.group);
    request.set_member_id(offsets.member.member_id);
    request.set_generation(offsets.member.generation);
    for (const GroupOffset& offset : offsets.offsets) *request.add_offsets() = ToProto(offset);
    return FirstFailure(channels_.Call<v1::CommitOffsetsResponse>(target, request));
  }

  Reply<ProducerIdentity> End(const CallTarget& target, const TransactionIdentity& transaction,
                              bool commit) override {
    v1::EndTransactionRequest request;
    SetTransaction(&request, transaction);
    request.set_commit(commit);
    return ToIdentity(channels_.Call<v1::EndTransactionResponse>(target, request));
  }

 private:
  Channels& channels_;
};

}  // namespace

std::unique_ptr<TransactionWire> MakeGrpcTransactionWire(Channels& channels) {
  return std::make_unique<GrpcTransactionWire>(channels);
}

}  // namespace jangada::client
