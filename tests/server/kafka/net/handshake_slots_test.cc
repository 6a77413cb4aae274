#include "server/kafka/net/handshake_slots.h"

#include <gtest/gtest.h>

#include <vector>

namespace jangada::server::kafka {
namespace {

class FullHandshakeSlots : public ::testing::Test {
 protected:
  FullHandshakeSlots() {
    for (int i = 0; i < 4; ++i) EXPECT_TRUE(Take(i, "crowd", 0));
  }
  bool Take(int owner, const std::string& address, int64_t now_us) {
    return slots_.TryTake(&owners_[owner], address, now_us,
                          [this, owner] { evicted_.push_back(owner); });
  }

  char owners_[8] = {};
  HandshakeSlots slots_{4};
  std::vector<int> evicted_;
};

TEST_F(FullHandshakeSlots, ANewcomerWaitsUntilOneEndsOrStalls) {
  EXPECT_FALSE(Take(4, "crowd", HandshakeSlots::kStalledUs - 1));
  slots_.Release(&owners_[0]);
  EXPECT_TRUE(Take(4, "crowd", 1));
  EXPECT_TRUE(Take(5, "crowd", HandshakeSlots::kStalledUs));
  EXPECT_EQ(evicted_, std::vector{1});
}

TEST_F(FullHandshakeSlots, OneAddressCannotKeepAnotherOut) {
  EXPECT_TRUE(Take(4, "other", 1));
  EXPECT_TRUE(Take(5, "other", 1));
  slots_.Release(&owners_[0]);  // evicted already
  EXPECT_FALSE(Take(6, "other", 1));
  EXPECT_EQ(evicted_, (std::vector{0, 1}));
}

}  // namespace

}  // namespace jangada::server::kafka
