#include "server/quotas/user_shares.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace jangada::server::quotas {
namespace {

constexpr size_t kTableLimit = 1'000;

size_t FillAs(const std::string& user, UserShares& shares) {
  while (shares.RoomOf(user, kTableLimit) > 0) shares.Add(user, 1);
  return shares.HeldBy(user);
}

TEST(UserSharesTest, AnonymousClientsTogetherMayUseTheWholeLimitAndNoMore) {
  UserShares shares;
  EXPECT_EQ(FillAs("", shares), kTableLimit);
  EXPECT_EQ(shares.LargestHolder(), "");
}

TEST(UserSharesTest, GreedyUsersShutNoOtherOutAndTheTableStaysBelowTwiceItsLimit) {
  UserShares shares;
  EXPECT_EQ(FillAs("User:a", shares), kTableLimit);
  EXPECT_EQ(shares.LargestHolder(), ", of which User:a holds 100 %");
  EXPECT_EQ(FillAs("User:b", shares), kTableLimit / 2);
  EXPECT_EQ(FillAs("User:c", shares), kTableLimit / 4);
  EXPECT_GT(shares.RoomOf("User:modest", kTableLimit), 100U);
  EXPECT_EQ(shares.RoomOf("User:a", kTableLimit), 0U);
  for (int i = 0; i < 100; ++i) FillAs("User:" + std::to_string(i), shares);
  EXPECT_LT(shares.total(), 2 * kTableLimit);
}

TEST(UserSharesTest, AUserThatOvershootsWithRequestsInFlightTakesNothingOfTheReserve) {
  UserShares shares;
  shares.Add("User:greedy", 5 * kTableLimit);
  shares.Add("User:modest", 10);
  EXPECT_GT(shares.RoomOf("User:modest", kTableLimit), 400U);
  EXPECT_TRUE(shares.HoldsMuch("User:greedy"));
  EXPECT_FALSE(shares.HoldsMuch("User:modest"));
}

TEST(UserSharesTest, AListOfOwnersFitsOnlyItsOwnTable) {
  struct Row {
    std::string owner;
  };
  const std::map<int, Row> table = {{1, {"User:a"}}, {2, {""}}, {3, {"User:a"}}};
  OwnerList list = OwnerList::Of(table);
  std::map<int, Row> read = {{1, {}}, {2, {}}, {3, {}}};
  ASSERT_TRUE(list.AssignTo(read));
  EXPECT_EQ(read[3].owner, "User:a");
  EXPECT_EQ(read[2].owner, "");
  list.places[1] = 2;
  EXPECT_FALSE(list.AssignTo(read));
  list.places.pop_back();
  EXPECT_FALSE(list.AssignTo(read));
}

}  // namespace
}  // namespace jangada::server::quotas
