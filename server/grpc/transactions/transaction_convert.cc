#include "server/grpc/transactions/transaction_convert.h"

#include <string>
#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"
#include "server/grpc/call/arguments.h"
#include "server/grpc/groups/group_arguments.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kDefaultTransactionTimeoutMs = 60'000;

template <class Request>
Result<ProducerIdentity> ProducerOf(const Request& request) {
  TRY(CheckTransactionalId(request.transactional_id()));
  const v1::ProducerIdentity& producer = request.producer();
  if (!request.has_producer() || producer.producer_id() < 0 || producer.producer_epoch() < 0 ||
      producer.producer_epoch() > INT16_MAX) {
    return Invalid(
        "producer is missing or out of range: use the one that Init or End answered last.");
  }
  return ProducerIdentity{producer.producer_id(), static_cast<int16_t>(producer.producer_epoch())};
}

v1::TransactionState StateOf(TransactionState state) {
  switch (state) {
    case TransactionState::kEmpty: return v1::TRANSACTION_STATE_EMPTY;
    case TransactionState::kOngoing: return v1::TRANSACTION_STATE_ONGOING;
    case TransactionState::kPrepareCommit: return v1::TRANSACTION_STATE_PREPARE_COMMIT;
    case TransactionState::kPrepareAbort: return v1::TRANSACTION_STATE_PREPARE_ABORT;
    case TransactionState::kCompleteCommit: return v1::TRANSACTION_STATE_COMPLETE_COMMIT;
    case TransactionState::kCompleteAbort: return v1::TRANSACTION_STATE_COMPLETE_ABORT;
  }
  return v1::TRANSACTION_STATE_UNSPECIFIED;
}

}  // namespace

Result<InitTransactions> InitFrom(const v1::InitTransactionsRequest& request) {
  TRY(CheckTransactionalId(request.transactional_id()));
  const int64_t timeout_ms = request.transaction_timeout_ms();
  if (timeout_ms < 0) {
    return Invalid("transaction_timeout_ms is " + std::to_string(timeout_ms) +
                   ": it must be 0 (the default) or more.");
  }
  return InitTransactions{
      .transactional_id = request.transactional_id(),
      .timeout_ms = timeout_ms == 0 ? kDefaultTransactionTimeoutMs : timeout_ms};
}

Result<StageOffsets> StageFrom(const v1::CommitTransactionOffsetsRequest& request) {
  TRY_ASSIGN(const ProducerIdentity producer, ProducerOf(request));
  TRY(CheckGroup(request.group()));
  const bool is_member = !request.member_id().empty();
  if (is_member ? request.generation() <= 0 : request.generation() != 0) {
    return Invalid("member_id and generation belong together: set both, or none.");
  }
  StageOffsets stage{.transaction = {.transactional_id = request.transactional_id(), .adds = true},
                     .producer = producer,
                     .commit = {}};
  stage.commit.member.group = request.group();
  stage.commit.member.member_id = request.member_id();
  stage.commit.member.generation = is_member ? request.generation() : -1;
  TRY_ASSIGN(stage.commit.offsets, OffsetsFrom(request.offsets()));
  return stage;
}

Result<EndTransaction> EndFrom(const v1::EndTransactionRequest& request) {
  TRY_ASSIGN(const ProducerIdentity producer, ProducerOf(request));
  return EndTransaction{.transactional_id = request.transactional_id(),
                        .producer = producer,
                        .commit = request.commit(),
                        .raises_epoch = true};
}

Result<AbortTransaction> AbortFrom(const v1::AbortTransactionRequest& request) {
  TRY(CheckTransactionalId(request.transactional_id()));
  AbortTransaction abort{.transactional_id = request.transactional_id()};
  if (request.has_start_ms()) abort.start_ms = request.start_ms();
  return abort;
}

void ToProto(const ProducerIdentity& producer, v1::ProducerIdentity* out) {
  out->set_producer_id(producer.producer_id);
  out->set_producer_epoch(producer.epoch);
}

void ToProto(const TransactionDescription& description, NodeId coordinator,
             v1::TransactionInfo* out) {
  out->set_transactional_id(ToUtf8(description.transactional_id));  // Kafka's may be any bytes
  out->set_state(StateOf(description.state));
  ToProto(description.producer, out->mutable_producer());
  out->set_transaction_timeout_ms(static_cast<int32_t>(description.timeout_ms));
  out->set_start_ms(description.start_ms);
  out->set_open_ms(description.open_us / 1000);
  for (const TopicPartition& where : description.participants) {
    v1::PartitionId& partition = *out->add_partitions();
    partition.set_topic(where.topic);
    partition.set_partition(where.partition);
  }
  out->set_partition_count(static_cast<int32_t>(description.participant_count));
  out->set_coordinator_node_id(coordinator.value());
}

}  // namespace jangada::server::grpc_api
