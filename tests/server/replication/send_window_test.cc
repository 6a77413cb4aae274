// SendWindow under groups that each want to send a heartbeat in every round.
#include "server/replication/send_window.h"

#include <gtest/gtest.h>

#include <set>

namespace jangada::server {
namespace {

class SendWindowTest : public ::testing::Test {
 protected:
  static constexpr size_t kGroups = 1'000;
  static constexpr size_t kProbe = 10;
  static constexpr int64_t kRoundUs = 100'000;

  /// Returns how many heartbeats left.
  size_t PlayRound(bool acknowledged) {
    size_t sent = 0;
    const auto send = [&](GroupId group) {
      if (!window_.Admit(group, 1, now_us_)) return;
      ++sent;
      served_.insert(group);
    };
    for (size_t i = 1; i <= kGroups; ++i) send(GroupId(i));
    now_us_ += kRoundUs;
    std::vector<GroupId> turns;
    window_.EndRound(++round_, now_us_, {.probe = kProbe, .patience_us = 5 * kRoundUs},
                     [&turns](GroupId group) {
                       turns.push_back(group);
                       return size_t{1};
                     });
    for (const GroupId group : turns) send(group);
    if (acknowledged) window_.OnAcknowledged(round_ - 1);
    return sent;
  }
  void Play(size_t rounds, bool acknowledged) {
    for (size_t i = 0; i < rounds; ++i) PlayRound(acknowledged);
  }

  SendWindow window_;
  uint64_t round_ = 0;
  int64_t now_us_ = kRoundUs;
  std::set<GroupId> served_;
};

TEST_F(SendWindowTest, ALinkThatKeepsUpIsNotLimited) {
  for (int i = 0; i < 100; ++i) ASSERT_EQ(PlayRound(/*acknowledged=*/true), kGroups);
  EXPECT_GE(window_.delivered_us(), now_us_ - kRoundUs);
}

TEST_F(SendWindowTest, ASilentPeerGetsOnlyProbesAndEachGroupHasItsTurn) {
  Play(10, /*acknowledged=*/false);
  served_.clear();
  for (size_t i = 0; i < kGroups / kProbe; ++i) ASSERT_EQ(PlayRound(false), kProbe);
  EXPECT_EQ(served_.size(), kGroups);
}

TEST_F(SendWindowTest, TheWindowOpensGraduallyWhenThePeerAnswersAgain) {
  Play(300, /*acknowledged=*/false);
  Play(2, /*acknowledged=*/true);
  EXPECT_LT(PlayRound(true), kGroups / 4);
  EXPECT_LT(window_.delivered_us(), now_us_ - (30 * kRoundUs)) << "groups have waited for so long";
  Play(30, /*acknowledged=*/true);
  EXPECT_GE(PlayRound(true), kGroups);
  EXPECT_GE(window_.delivered_us(), now_us_ - (2 * kRoundUs));
}

}  // namespace
}  // namespace jangada::server
