// The calls of Client that look at transactions, or wait for them.
#include <utility>

#include "client/routing/ask.h"
#include "client/transactions/transaction_checks.h"
#include "jangada/client.h"
#include "jangada/transaction.h"

namespace jangada::client {

Result<std::map<TopicPartition, int64_t>> Client::CommittedOffsets(const std::string& group,
                                                                   int64_t timeout_ms) {
  using Offsets = std::vector<GroupOffset>;
  const auto attempt = [this, group](const std::string& node, int64_t try_ms, Done<Offsets> done) {
    core_->transactions->FetchStableOffsets(node, group, try_ms, std::move(done));
  };
  TRY_ASSIGN(const Offsets offsets, Ask<Offsets>(*core_, LongTries(timeout_ms), attempt));
  std::map<TopicPartition, int64_t> committed;
  for (const GroupOffset& offset : offsets) {
    if (offset.offset >= 0) committed[offset.where] = offset.offset;
  }
  return committed;
}

Result<TransactionListView> Client::ListTransactions(TransactionFilter filter, int64_t timeout_ms) {
  Result<TransactionListView> listed = Ask<TransactionListView>(
      *core_, LongTries(timeout_ms),
      [this, filter](const std::string& node, int64_t try_ms, Done<TransactionListView> done) {
        core_->transactions->List(node, filter, try_ms, std::move(done));
      });
  if (!listed.ok()) return WithUpgradeAdvice(listed.error());
  return listed;
}

Result<TransactionView> Client::DescribeTransaction(const std::string& transactional_id,
                                                    int64_t timeout_ms) {
  TRY(CheckTransactionalId(transactional_id));
  Result<TransactionView> described = Ask<TransactionView>(
      *core_, {timeout_ms, core_->options.try_timeout_ms},
      [this, transactional_id](const std::string& node, int64_t try_ms,
                               Done<TransactionView> done) {
        core_->transactions->Describe(node, transactional_id, try_ms, std::move(done));
      });
  if (!described.ok()) return WithUpgradeAdvice(described.error());
  return described;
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
  const auto outcome = AskAndWait<Nothing>(
      *core_, LongTries(left.ms()),
      [this, transactional_id, start_ms](const std::string& node, int64_t try_ms,
                                         Done<Nothing> done) {
        core_->transactions->Abort(node, transactional_id, start_ms, try_ms, std::move(done));
      });
  if (!outcome.reply.has_value()) return Closed();
  if (outcome.reply->ok()) return {};
  const Error error = ErrorOf(outcome);
  if (!outcome.maybe_done || error.code != ErrorCode::kFailedPrecondition) {
    return WithUpgradeAdvice(error);
  }
  return Error{ErrorCode::kFailedPrecondition,
               "the transaction has ended, but an answer was lost, so it is not known whether by "
               "this abort; describe the transactional id to see how"};
}

}  // namespace jangada::client
