#include "server/kafka/net/reply_budget.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace jangada::server::kafka {
namespace {

constexpr size_t kReserved = ReplyBudget::kReservedBytes;

class ReplyBudgetTest : public ::testing::Test {
 protected:
  ~ReplyBudgetTest() override {
    while (!shares_.empty()) Release(shares_.begin()->first);
  }

  /// `name`: its first letter is its address.
  void Ask(const char* name) {
    const auto keep = [this, name](ReplyBudget::Share share) {
      granted_ += std::string(name) + " ";
      shares_[name] = std::move(share);
    };
    if (auto share = budget_->Reserve(std::string(1, *name), name, keep)) keep(*std::move(share));
  }
  void Release(const std::string& name) { const auto released = shares_.extract(name); }

  const std::shared_ptr<ReplyBudget> budget_ =
      std::make_shared<ReplyBudget>(3 * kReserved, 2 * kReserved);
  std::map<std::string, ReplyBudget::Share> shares_;
  std::string granted_;
};

TEST_F(ReplyBudgetTest, AnAddressWaitsInOrderAndLeavesRoomForOthers) {
  for (const char* name : {"a1", "a2", "a3", "a4", "b1"}) Ask(name);
  EXPECT_EQ(granted_, "a1 a2 b1 ");
  Release("a2");
  EXPECT_EQ(granted_, "a1 a2 b1 a3 ");
}

TEST_F(ReplyBudgetTest, AReplyCountsWithItsRealSize) {
  for (const char* name : {"a1", "a2", "a3"}) Ask(name);
  shares_["a1"].Resize(2 * kReserved);
  Release("a2");
  EXPECT_EQ(granted_, "a1 a2 ");
  shares_["a1"].Resize(100);
  EXPECT_EQ(granted_, "a1 a2 a3 ");
}

TEST_F(ReplyBudgetTest, AddressesTakeTurnsWhenTheNodeIsFull) {
  for (const char* name : {"x1", "y1", "z1", "a1", "a2", "b1"}) Ask(name);
  const char* const gone = "c1";
  Ask(gone);
  budget_->Cancel("c", gone);
  for (const char* name : {"x1", "y1", "z1", "a1"}) Release(name);
  EXPECT_EQ(granted_, "x1 y1 z1 a1 b1 a2 ");
}

}  // namespace
}  // namespace jangada::server::kafka
