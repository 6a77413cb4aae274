// The calls of Client about transactions (transaction.proto).
#include "client/routing/ask.h"
#include "client/transactions/transaction_checks.h"
#include "jangada/client.h"
#include "jangada/v1/transaction.pb.h"

namespace jangada::client {
namespace {

TransactionState ToTransactionState(v1::TransactionState state) {
  static_assert(static_cast<int>(TransactionState::kCompleteAbort) ==
                v1::TRANSACTION_STATE_COMPLETE_ABORT);
  return v1::TransactionState_IsValid(state) ? static_cast<TransactionState>(state)
                                             : TransactionState::kUnspecified;
}

TransactionView ToTransaction(const v1::TransactionInfo& info) {
  TransactionView view{.transactional_id = info.transactional_id(),
                       .state = ToTransactionState(info.state()),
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

}  // namespace

Result<TransactionListView> Client::ListTransactions(TransactionFilter filter, int64_t timeout_ms) {
  v1::ListTransactionsRequest request;
  request.set_include_ended(filter.include_ended);
  request.set_limit(filter.limit);
  const auto reply =
      Ask<v1::ListTransactionsResponse>(*core_, CallKind::kList, timeout_ms, request);
  if (!reply.ok()) return reply.error();
  return ToList(reply.value());
}

Result<TransactionView> Client::DescribeTransaction(const std::string& transactional_id,
                                                    int64_t timeout_ms) {
  TRY(CheckTransactionalId(transactional_id));
  v1::DescribeTransactionRequest request;
  request.set_transactional_id(transactional_id);
  const auto reply = Ask<v1::TransactionInfo>(*core_, CallKind::kQuick, timeout_ms, request);
  if (!reply.ok()) return reply.error();
  return ToTransaction(reply.value());
}

Status Client::AbortTransaction(const std::string& transactional_id,
                                std::optional<int64_t> start_ms, int64_t timeout_ms) {
  TRY(CheckTransactionalId(transactional_id));
  const TimeLeft left(*core_, timeout_ms);
  // A repeated try must not hit the producer's next transaction.
  if (!start_ms.has_value()) {
    TRY_ASSIGN(const TransactionView now, DescribeTransaction(transactional_id, timeout_ms));
    start_ms = now.start_ms;
  }
  v1::AbortTransactionRequest request;
  request.set_transactional_id(transactional_id);
  request.set_start_ms(*start_ms);
  const auto reply =
      Ask<v1::AbortTransactionResponse>(*core_, CallKind::kChange, left.ms(), request);
  if (reply.ok()) return {};
  if (!FollowsLostAnswer(reply, ErrorCode::kFailedPrecondition)) return reply.error();
  return Error{ErrorCode::kFailedPrecondition,
               "the transaction has ended, but an answer was lost, so it is not known whether by "
               "this abort; describe the transactional id to see how"};
}

}  // namespace jangada::client
