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

int64_t CountedMs(const TransactionDescription& transaction) {
  return (transaction.open_us - transaction.uncounted_us) / 1000;
}

/// After a restart the time-out begins again, and so does the time that markers may take.
bool IsWorthReporting(const TransactionDescription& transaction) {
  return diagnosis::IsLong(CountedMs(transaction), transaction.timeout_ms) ||
         (!IsDecided(transaction) && transaction.open_us / 1000 > diagnosis::kLongTransactionMs);
}

/// Whether it should have ended, then its age.
std::pair<bool, int64_t> UrgencyOf(const TransactionDescription& transaction) {
  return {IsDecided(transaction) ||
              diagnosis::IsOverdue(CountedMs(transaction), transaction.timeout_ms),
          transaction.open_us};
}

}  // namespace

void AddLongTransactions(std::vector<TransactionDescription> open, v1::NodeReport& report) {
  std::erase_if(open, std::not_fn(IsWorthReporting));
  report.set_long_transactions(static_cast<int32_t>(open.size()));
  std::ranges::sort(open, std::greater<>(), UrgencyOf);
  open.resize(std::min(open.size(), kMaxReportedTransactions));
  for (const TransactionDescription& transaction : open) {
    v1::NodeReport::LongTransaction& out = *report.add_transactions();
    out.set_transactional_id(ToUtf8(transaction.transactional_id));
    out.set_open_for_ms(transaction.open_us / 1000);
    out.set_uncounted_ms(transaction.uncounted_us / 1000);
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

void AddTimeoutStreaks(const std::vector<TransactionDescription>& ids, v1::NodeReport& report) {
  std::vector<const TransactionDescription*> repeated;
  for (const TransactionDescription& id : ids) {
    // Every producer that is killed leaves one time-out.
    if (id.timeouts_in_a_row > 1) repeated.push_back(&id);
  }
  std::ranges::sort(repeated, std::greater<>(), &TransactionDescription::timeouts_in_a_row);
  repeated.resize(std::min(repeated.size(), kMaxReportedTransactions));
  for (const TransactionDescription* id : repeated) {
    v1::NodeReport::TimeoutStreak& out = *report.add_timeout_streaks();
    out.set_transactional_id(ToUtf8(id->transactional_id));
    out.set_count(id->timeouts_in_a_row);
    out.set_timeout_ms(id->timeout_ms);
  }
}

}  // namespace jangada::server
