#include "server/reports/transaction_report.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/utf8.h"
#include "jangada/v1/status.pb.h"
#include "server/diagnosis/long_transactions.h"

namespace jangada::server {
namespace {

constexpr size_t kMaxReportedTransactions = 20;

bool IsDecided(const TransactionDescription& transaction) {
  return transaction.state == TransactionState::kPrepareCommit ||
         transaction.state == TransactionState::kPrepareAbort;
}

/// Whether it should have ended, then its age.
std::pair<bool, int64_t> UrgencyOf(const TransactionDescription& transaction) {
  return {IsDecided(transaction) ||
              diagnosis::IsOverdue(transaction.open_us / 1000, transaction.timeout_ms),
          transaction.open_us};
}

}  // namespace

void AddLongTransactions(std::vector<TransactionDescription> open, v1::NodeReport& report) {
  std::erase_if(open, [](const TransactionDescription& transaction) {
    return !diagnosis::IsLong(transaction.open_us / 1000, transaction.timeout_ms);
  });
  report.set_long_transactions(static_cast<int32_t>(open.size()));
  std::ranges::sort(open, std::greater<>(), UrgencyOf);
  open.resize(std::min(open.size(), kMaxReportedTransactions));
  for (const TransactionDescription& transaction : open) {
    v1::NodeReport::LongTransaction& out = *report.add_transactions();
    out.set_transactional_id(ToUtf8(transaction.transactional_id));
    out.set_open_for_ms(transaction.open_us / 1000);
    out.set_timeout_ms(transaction.timeout_ms);
    out.set_decided(IsDecided(transaction));
    out.set_partition_count(static_cast<int32_t>(transaction.participant_count));
    for (const TopicPartition& where : transaction.participants) {
      v1::NodeReport::LongTransaction::Partition& partition = *out.add_partitions();
      partition.set_topic(where.topic);
      partition.set_partition(where.partition);
    }
  }
}

}  // namespace jangada::server
