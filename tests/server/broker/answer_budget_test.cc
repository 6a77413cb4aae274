// How the records that wait for their clients are shared among addresses.
#include "server/broker/answer_budget.h"

#include <gtest/gtest.h>

#include <string>

namespace jangada::server {
namespace {

constexpr size_t kMiB = 1 << 20;
constexpr size_t kLimit = 64 * kMiB;

AnswerBudget::Share Reserved(const AnswerBudget& budget, const std::string& address, size_t bytes) {
  AnswerBudget::Share share = budget.ShareOf(address);
  share.Reserve(bytes, kMiB);
  return share;
}

TEST(AnswerBudgetTest, AnAddressGetsHalfThenLittleThenNothingAndLeavesHalfToOthers) {
  const AnswerBudget budget(kLimit);
  AnswerBudget::Share first = Reserved(budget, "a", kLimit);
  EXPECT_EQ(first.bytes(), kLimit / 2);
  EXPECT_EQ(Reserved(budget, "a", kLimit).bytes(), kMiB);
  EXPECT_TRUE(first.TryResize(kLimit));
  EXPECT_EQ(Reserved(budget, "a", kLimit).bytes(), 0U);
  EXPECT_FALSE(budget.ShareOf("a").TryResize(1));
  EXPECT_EQ(Reserved(budget, "b", kLimit).bytes(), kLimit / 2);
  first.ShrinkTo(kMiB);
  EXPECT_EQ(Reserved(budget, "a", kLimit).bytes(), kLimit / 2 - kMiB);
  first = {};
  EXPECT_EQ(budget.used(), 0U);
}

TEST(AnswerBudgetTest, BesideSeveralBusyAddressesAnotherGetsOneAnswerAtATime) {
  const AnswerBudget budget(kLimit);
  AnswerBudget::Share a = budget.ShareOf("a");
  AnswerBudget::Share b = budget.ShareOf("b");
  a.GrowTo(kLimit);
  b.GrowTo(kLimit);
  const AnswerBudget::Share c = Reserved(budget, "c", kLimit);
  EXPECT_EQ(c.bytes(), kMiB);
  EXPECT_EQ(Reserved(budget, "c", kLimit).bytes(), 0U);
  EXPECT_EQ(Reserved(budget, "d", kLimit).bytes(), kMiB);
}

}  // namespace
}  // namespace jangada::server
