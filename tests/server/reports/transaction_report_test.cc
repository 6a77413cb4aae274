// Which transactions a node's report names.
#include "server/reports/transaction_report.h"

#include <gtest/gtest.h>

#include "jangada/v1/status.pb.h"

namespace jangada::server {
namespace {

TransactionDescription Open(const std::string& id, int64_t open_s, int64_t timeout_s) {
  return {.transactional_id = id,
          .state = TransactionState::kOngoing,
          .producer = {},
          .timeout_ms = timeout_s * 1000,
          .open_us = open_s * 1'000'000};
}

TEST(TransactionReportTest, ThoseThatShouldHaveEndedComeFirstAndYoungOnesNotAtAll) {
  std::vector<TransactionDescription> open = {Open("young", 59, 900), Open("aborting", 6, 5),
                                              Open("overdue\xff", 16, 5), Open("decided", 61, 900)};
  open.back().state = TransactionState::kPrepareCommit;
  for (int i = 0; i < 30; ++i) open.push_back(Open("long", 100 + i, 900));
  v1::NodeReport report;
  AddLongTransactions(open, report);
  EXPECT_EQ(report.long_transactions(), 32);
  ASSERT_EQ(report.transactions_size(), 20);
  EXPECT_TRUE(report.transactions(0).decided());
  EXPECT_EQ(report.transactions(1).transactional_id(), "overdue\xef\xbf\xbd");
  EXPECT_EQ(report.transactions(2).open_for_ms(), 129'000);
}

TEST(TransactionReportTest, ARestartOfTheCoordinatorKeepsTheAgeAndMakesNothingOverdue) {
  std::vector<TransactionDescription> open = {Open("ongoing", 300, 60), Open("decided", 300, 60)};
  open.back().state = TransactionState::kPrepareCommit;
  for (TransactionDescription& one : open) one.uncounted_us = 299'000'000;
  v1::NodeReport report;
  AddLongTransactions(open, report);
  ASSERT_EQ(report.transactions_size(), 1);
  EXPECT_EQ(report.transactions(0).open_for_ms(), 300'000);
  EXPECT_EQ(report.transactions(0).uncounted_ms(), 299'000);
}

}  // namespace
}  // namespace jangada::server
