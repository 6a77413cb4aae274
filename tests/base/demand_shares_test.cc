#include "base/demand_shares.h"

#include <gtest/gtest.h>

#include <numeric>

#include "base/random.h"

namespace jangada {
namespace {

constexpr size_t kSharedBudget = 64 << 20;

TEST(DemandShares, AreEqualWithoutDemand) {
  EXPECT_EQ(DemandShares(kSharedBudget, 1).Renew(0, 0), kSharedBudget);
  DemandShares shares(kSharedBudget, 8);
  for (size_t user = 0; user < 8; ++user) EXPECT_EQ(shares.Renew(user, 0), kSharedBudget / 8);
}

TEST(DemandShares, ABusyUserOfManyGetsMostOfTheBudgetAndPassesItOn) {
  std::vector<size_t> held(96);
  DemandShares shares(kSharedBudget, held.size());
  for (const size_t busy : {5U, 70U}) {
    for (int period = 0; period < 4; ++period) {
      for (size_t user = 0; user < held.size(); ++user) {
        held[user] = shares.Renew(user, user == busy ? kSharedBudget : 0);
      }
    }
    EXPECT_GT(held[busy], kSharedBudget / 2);
  }
}

TEST(DemandShares, NeverExceedTheBudgetAndStarveNobody) {
  DemandShares shares(kSharedBudget, 7);
  std::vector<size_t> held(7, shares.least());
  Random random(1);
  for (int step = 0; step < 10'000; ++step) {
    const size_t user = random.Below(held.size());
    held[user] = shares.Renew(user, size_t{1} << random.Below(36));
    ASSERT_GE(held[user], shares.least());
    ASSERT_LE(std::reduce(held.begin(), held.end()), kSharedBudget);
  }
}

}  // namespace
}  // namespace jangada
