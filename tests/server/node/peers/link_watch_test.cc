// Which nodes judge their link to be bad, and for how long.
#include "server/node/peers/link_watch.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <set>

#include "base/random.h"

namespace jangada::server {
namespace {

/// Nodes that exchange an echo and a status once a second, in virtual time.
class LinkWatchTest : public ::testing::Test {
 protected:
  using Ids = std::set<int>;
  static constexpr int64_t kQuickUs = 300;
  static constexpr int64_t kResentUs = 200'300;
  static constexpr int64_t kLostUs = 3'000'000;

  LinkWatchTest() { Start(3); }

  void Start(int nodes) {
    for (int id = 1; id <= nodes; ++id) Restart(id);
    LoseAt({});
    Run(10);
  }
  void Restart(int id) {
    watches_.erase(id);
    watches_.try_emplace(id, 500);
  }
  /// Every second echo to or from these nodes waits for a packet that is sent again.
  void LoseAt(const Ids& ids) {
    round_trip_us_ = [this, ids](int from, int to) {
      return (ids.contains(from) || ids.contains(to)) && second_ % 2 == 0 ? kResentUs : kQuickUs;
    };
  }

  void Step(int id, LinkWatch& watch) {
    const int64_t now_us = second_ * 1'000'000;
    std::vector<NodeId> peers;
    for (const auto& [peer, other] : watches_) {
      if (peer == id) continue;
      peers.emplace_back(peer);
      const int64_t took_us = round_trip_us_(id, peer);
      if (is_steady_(id, peer))
        watch.OnEcho({NodeId(peer), now_us - took_us, now_us, took_us < kLostUs});
      NodeStatus status;
      status.from = NodeId(peer);
      status.condition.link_stalls = other.reported_stalls();
      if (took_us < kLostUs) watch.OnStatus(status, now_us);
    }
    watch.Update(peers, id == lagging_, now_us);
  }
  /// Returns the nodes whose link was bad at any time.
  Ids Run(int seconds) {
    Ids bad;
    for (; seconds > 0; --seconds) {
      ++second_;
      for (auto& [id, watch] : watches_) {
        Step(id, watch);
        if (watch.is_bad()) bad.insert(id);
      }
    }
    return bad;
  }
  /// Node 3 loses packets for a while. Returns for how many seconds it then leads nothing.
  int SecondsToRecover() {
    LoseAt({3});
    EXPECT_EQ(Run(20), Ids{3});
    LoseAt({});
    int seconds = 0;
    while (seconds < 1'000 && !Run(1).empty()) ++seconds;
    return seconds;
  }

  int64_t second_ = 100;
  int lagging_ = 0;
  std::function<int64_t(int, int)> round_trip_us_;
  std::function<bool(int, int)> is_steady_ = [](int, int) { return true; };
  std::map<int, LinkWatch> watches_;
};

TEST_F(LinkWatchTest, OnlyTheNodeThatLosesPacketsIsBadAndItStaysSo) {
  LoseAt({3});
  EXPECT_EQ(Run(10), Ids{3});
  for (int i = 0; i < 600; ++i) ASSERT_EQ(Run(1), Ids{3});
}

TEST_F(LinkWatchTest, ThePauseDoublesWithEachRelapseUpToMinutesAndIsForgotten) {
  constexpr int kStillSuspect = 13;  // until fewer than four stalls are recent
  for (const int pause : {15, 30, 60, 120, 240, 240}) {
    EXPECT_NEAR(SecondsToRecover(), kStillSuspect + pause, 2);
  }
  Run(600);
  EXPECT_NEAR(SecondsToRecover(), kStillSuspect + 15, 2);
}

TEST_F(LinkWatchTest, NobodyIsBadWhenAllLinksAreEquallyBad) {
  Random random(1);
  for (const uint64_t percent : {2U, 5U, 10U, 20U, 30U, 50U, 80U}) {
    Start(3);
    round_trip_us_ = [&](int, int) { return random.Below(100) < percent ? kResentUs : kQuickUs; };
    EXPECT_EQ(Run(1'800), Ids{}) << percent << " %";
  }
}

TEST_F(LinkWatchTest, OneBadLinkLeavesBothEndsAMajority) {
  round_trip_us_ = [this](int from, int to) {
    return from != 2 && to != 2 && second_ % 2 == 0 ? kResentUs : kQuickUs;
  };
  EXPECT_EQ(Run(100), Ids{});
}

TEST_F(LinkWatchTest, OnlyAMinorityCanBeBad) {
  Start(5);
  LoseAt({4, 5});
  EXPECT_EQ(Run(100), (Ids{4, 5}));
  LoseAt({3, 4, 5});
  EXPECT_EQ(Run(100), (Ids{4, 5}));
}

TEST_F(LinkWatchTest, AmongThirtyFourPeersShowABadLinkAsSoon) {
  is_steady_ = [](int from, int to) { return (from - to) % 6 == 0; };
  Start(30);
  LoseAt({3});
  EXPECT_EQ(Run(10), Ids{3});
  LoseAt({1, 2, 3, 4, 5, 6, 7, 8, 9, 10});
  EXPECT_EQ(Run(80), (Ids{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}));
}

TEST_F(LinkWatchTest, ANodeIsNotBadBecauseMostOfItsSampleIs) {
  is_steady_ = [](int from, int to) { return std::abs(from - to) <= 2; };
  Start(30);
  LoseAt({9, 11, 12});
  EXPECT_EQ(Run(100), (Ids{9, 11, 12}));
}

TEST_F(LinkWatchTest, ALongElectionTimeoutHidesNoLoss) {
  watches_.clear();
  for (const int id : {1, 2, 3}) watches_.try_emplace(id, 3'000);
  LoseAt({3});
  EXPECT_EQ(Run(30), Ids{3});
}

TEST_F(LinkWatchTest, ADistantNodeIsNotBad) {
  Restart(3);
  round_trip_us_ = [](int from, int to) { return from == 3 || to == 3 ? kResentUs : kQuickUs; };
  EXPECT_EQ(Run(100), Ids{});
}

TEST_F(LinkWatchTest, OneOutageIsNoBadLink) {
  round_trip_us_ = [](int from, int to) { return from == 3 || to == 3 ? kLostUs : kQuickUs; };
  Run(5);  // no echoes go to a node that stays unheard
  LoseAt({});
  EXPECT_EQ(Run(30), Ids{});
}

TEST_F(LinkWatchTest, CatchingUpAfterAStartExcusesStallsButNotForEver) {
  Restart(3);
  lagging_ = 3;
  LoseAt({3});
  EXPECT_EQ(Run(120), Ids{});
  EXPECT_EQ(Run(15), Ids{3});
}

}  // namespace
}  // namespace jangada::server
