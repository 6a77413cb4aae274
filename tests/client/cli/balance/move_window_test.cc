#include "client/cli/balance/move_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace jangada::client {
namespace {

/// Plans in virtual time, on 30 nodes. A move takes 1 s, or what its share of the rate allows.
class MoveWindowTest : public testing::Test {
 protected:
  using Kind = MoveWindow::Kind;
  static constexpr int64_t kRate = 50 << 20;
  static constexpr int64_t kSecondUs = 1'000'000;

  struct Outcome {
    int64_t seconds = 0;
    size_t most_at_once = 0;
    int64_t most_ahead_bytes = 0;  // of the rate
  };

  MoveWindowTest() {
    for (int32_t id = 1; id <= 30; ++id) layout_.nodes[id].view.live = true;
  }

  static Move MoveOf(int64_t bytes) { return {{"t", 0}, {1}, {2}, 1, bytes}; }

  /// Of moves that all go in bulk.
  Outcome Carry(int moves, int64_t bytes, std::optional<int64_t> parallel = {}) const {
    MoveWindow window(layout_, kRate, parallel, 0);
    std::deque<int64_t> ends_us;
    Outcome outcome;
    int64_t begun_bytes = 0;
    for (int64_t now_us = 0; moves > 0 || !ends_us.empty(); now_us += kSecondUs / 5) {
      for (; !ends_us.empty() && ends_us.front() <= now_us; ends_us.pop_front()) {
        window.OnArrived(MoveOf(bytes), Kind::kBulk, now_us);
        window.OnDone(Kind::kBulk);
      }
      for (; moves > 0; --moves, begun_bytes += bytes) {
        const auto kind = window.Admit(MoveOf(bytes), now_us);
        if (!kind) break;
        EXPECT_EQ(kind, Kind::kBulk);
        ends_us.push_back(now_us + kSecondUs);
      }
      outcome = {now_us / kSecondUs, std::max(outcome.most_at_once, ends_us.size()),
                 std::max(outcome.most_ahead_bytes, begun_bytes - (kRate * now_us / kSecondUs))};
    }
    return outcome;
  }

  static int AdmitAll(MoveWindow& window, const Move& move, int64_t now_us = 0) {
    int admitted = 0;
    while (window.Admit(move, now_us)) ++admitted;
    return admitted;
  }

  Layout layout_;
};

TEST_F(MoveWindowTest, NearlyEmptyPartitionsMoveInBulk) {
  const Outcome outcome = Carry(3'000, 60);
  EXPECT_EQ(outcome.most_at_once, 60u);
  EXPECT_LE(outcome.seconds, 50);
}

TEST_F(MoveWindowTest, SmallMovesReachTheRateAndKeepToIt) {
  for (const int64_t bytes : {kRate / 50, kRate / 4}) {
    const Outcome outcome = Carry(static_cast<int>(100 * kRate / bytes), bytes);
    EXPECT_LE(outcome.most_ahead_bytes, kRate / 2);
    EXPECT_LE(outcome.seconds, 110);
  }
}

TEST_F(MoveWindowTest, BulkWaitsForAClusterThatIsSlowerThanTheRate) {
  MoveWindow window(layout_, kRate, {}, 0);
  int admitted = 0;
  for (int64_t second = 0; second < 100; ++second) {
    admitted += AdmitAll(window, MoveOf(kRate / 4), second * kSecondUs);
  }
  EXPECT_EQ(admitted, 16);
}

TEST_F(MoveWindowTest, AGivenParallelBoundsSmallAndLargeMoves) {
  EXPECT_EQ(Carry(100, 60, 8).most_at_once, 8u);
  MoveWindow given(layout_, kRate, 20, 0);
  EXPECT_EQ(AdmitAll(given, MoveOf(kRate)), 20);
  MoveWindow usual(layout_, kRate, {}, 0);
  EXPECT_EQ(AdmitAll(usual, MoveOf(kRate)), 8);
}

TEST_F(MoveWindowTest, OnlyBesideALargeMoveASmallOneNeedsAShareOfTheRate) {
  MoveWindow window(layout_, kRate, {}, 0);
  EXPECT_EQ(window.Admit(MoveOf(kRate), 0), Kind::kLimited);
  EXPECT_EQ(window.Admit(MoveOf(60), 0), Kind::kLimited);
  window.OnArrived(MoveOf(kRate), Kind::kLimited, 0);
  EXPECT_EQ(window.Admit(MoveOf(60), 0), Kind::kBulk);
}

TEST_F(MoveWindowTest, APartitionOfUnknownSizeIsLimited) {
  layout_.nodes[1].view.live = false;
  EXPECT_EQ(MoveWindow(layout_, kRate, {}, 0).Admit(MoveOf(0), 0), Kind::kLimited);
}

TEST_F(MoveWindowTest, AMoveThatOnlyWaitsForItsLeaderHoldsUpNoCopy) {
  MoveWindow window(layout_, kRate, 1, 0);
  int admitted = 0;
  for (; window.Admit(MoveOf(0), 0); ++admitted) window.OnArrived(MoveOf(0), Kind::kBulk, 0);
  EXPECT_EQ(admitted, 2 * 60);
}

}  // namespace
}  // namespace jangada::client
