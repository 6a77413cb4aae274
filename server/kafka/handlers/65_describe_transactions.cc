// DescribeTransactions, key 65, v0, at the coordinator of each transactional id. Groups are named
// by their partitions of `__consumer_offsets`, as with Kafka.
#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "base/latch.h"
#include "server/broker/transaction_broker.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/once_each.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

using DescribedTransaction = DescribeTransactionsResponse::Transaction;

void Take(const TransactionDescription& described, DescribedTransaction* answer) {
  answer->state = NameOf(described.state);
  answer->timeout_ms = static_cast<int32_t>(
      std::min<int64_t>(described.timeout_ms, std::numeric_limits<int32_t>::max()));
  answer->start_ms = described.start_ms;
  answer->producer_id = described.producer.producer_id;
  answer->producer_epoch = described.producer.epoch;
  for (const TopicPartition& where : described.participants) {
    if (answer->topics.empty() || answer->topics.back().name != where.topic) {
      answer->topics.push_back({.name = where.topic, .partitions = {}});
    }
    answer->topics.back().partitions.push_back(where.partition);
  }
}

struct DescribeTransactionsWork {
  explicit DescribeTransactionsWork(Call<DescribeTransactionsRequest> its_call)
      : call(std::move(its_call)) {}

  Call<DescribeTransactionsRequest> call;
  DescribeTransactionsResponse response;  // each id's part is written by its own completion
};

}  // namespace

void HandleDescribeTransactions(Call<DescribeTransactionsRequest> call) {
  OnceEach(call.request.transactional_ids);
  const auto work = std::make_shared<DescribeTransactionsWork>(std::move(call));
  for (std::string& id : work->call.request.transactional_ids) {
    work->response.transactions.push_back({.transactional_id = std::move(id)});
  }
  const auto left = std::make_shared<Latch>(
      static_cast<int>(work->response.transactions.size()) + 1, AnswerOf(work));
  for (DescribedTransaction& answer : work->response.transactions) {
    work->call.broker().transactions().Describe(
        answer.transactional_id,
        [work, left, &answer](const Result<TransactionDescription>& described) {
          if (described.ok()) {
            Take(*described, &answer);
          } else {
            answer.error_code = ReportTransactionError(work->call, described.error());
          }
          left->Done();
        });
  }
  left->Done();
}

}  // namespace jangada::server::kafka
