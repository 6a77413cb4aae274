// In a large cluster a node measures only a few of its links at a time, and status still names a
// bad one.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "base/random.h"
#include "server/diagnosis/diagnose.h"
#include "server/reports/vital_signs.h"

namespace jangada::diagnosis {
namespace {

using server::EchoPlan;

/// Thirty nodes in three racks of ten, in virtual time.
class ManyLinksTest : public ::testing::Test {
 protected:
  static constexpr int32_t kNodes = 30;
  static constexpr int64_t kQuickUs = 300;
  static constexpr int64_t kLostUs = server::VitalSigns::kEchoTimeoutUs;
  /// Each link has had a large echo, and enough values to say what is usual.
  static constexpr int kSettleSeconds = 170;
  using IsHit = std::function<bool(int32_t, int32_t)>;

  struct Sent {
    size_t small = 0;
    size_t large = 0;
  };

  ManyLinksTest() {
    std::map<NodeId, std::string> racks;
    for (int32_t id = 1; id <= kNodes; ++id) racks[NodeId(id)] = std::to_string((id - 1) / 10);
    for (int32_t id = 1; id <= kNodes; ++id) {
      std::set<NodeId> heard;
      for (const auto& [other, rack] : racks) heard.insert(other);
      heard.erase(NodeId(id));
      peers_[id] = EchoPlan::Arrange(NodeId(id), racks, heard);
    }
    Run(kSettleSeconds);
  }

  static IsHit AtNode(int32_t node) {
    return [node](int32_t a, int32_t b) { return a == node || b == node; };
  }
  /// Neither is a steady peer of the other.
  static bool IsLink3To17(int32_t a, int32_t b) {
    return std::min(a, b) == 3 && std::max(a, b) == 17;
  }

  /// Returns the most that one node has sent.
  Sent Run(int seconds) {
    std::map<int32_t, Sent> sent;
    for (; seconds > 0; --seconds) {
      now_ms_ += 1'000;
      for (const auto& [id, peers] : peers_) {
        for (const EchoPlan::Echo& echo : signs_[id].Observe(now_ms_, {}, peers)) {
          ++(echo.is_large ? sent[id].large : sent[id].small);
          const bool is_hit = is_hit_(id, echo.peer.value());
          signs_[id].OnEcho(now_ms_, echo, is_hit ? hit_us_(echo.is_large) : kQuickUs);
        }
      }
    }
    Sent most;
    for (const auto& [id, one] : sent)
      most = {std::max(most.small, one.small), std::max(most.large, one.large)};
    return most;
  }

  /// "WARNING link_slow 3"
  std::string Causes() {
    Evidence evidence{.now_ms = now_ms_};
    for (auto& [id, signs] : signs_) {
      v1::NodeReport report;
      report.set_node_id(id);
      report.set_controller(1);
      report.set_uptime_ms(now_ms_);
      for (int32_t other = 1; other <= kNodes; ++other) {
        v1::NodeReport::Member& member = *report.add_members();
        member.set_node_id(other);
        member.set_connected(true);
      }
      signs.AddTo(report);
      if (id == 1) evidence.view = report;
      evidence.probes[id] = {.reach = v1::REACH_ANSWERED, .report = report};
    }
    std::string text;
    const v1::GetStatusResponse status = Diagnose(evidence);
    for (const v1::Cause& cause : status.causes()) {
      text += v1::Cause::Severity_Name(cause.severity()) + " " + cause.kind();
      for (const int32_t node : cause.node_ids()) text += " " + std::to_string(node);
    }
    return text;
  }

  int64_t now_ms_ = 0;
  Random random_{1};
  std::map<int32_t, EchoPlan::Peers> peers_;
  std::map<int32_t, server::VitalSigns> signs_;
  IsHit is_hit_ = [](int32_t, int32_t) { return false; };
  std::function<int64_t(bool is_large)> hit_us_;
};

TEST_F(ManyLinksTest, ASoundClusterSendsFewEchoes) {
  const Sent sent = Run(50);
  EXPECT_EQ(sent.small, 50 * (EchoPlan::kSteadyPeers + 1));
  EXPECT_EQ(sent.large, 10U);
  EXPECT_EQ(Causes(), "");
}

TEST_F(ManyLinksTest, ANodeWhoseLinksAreSlowIsNamedAsSoonAsAmongThree) {
  is_hit_ = AtNode(3);
  hit_us_ = [](bool) { return 100'000; };
  Run(20);
  EXPECT_EQ(Causes(), "WARNING link_slow 3");
  hit_us_ = [](bool) { return kQuickUs; };
  Run(45);
  EXPECT_EQ(Causes(), "");
  EXPECT_EQ(Run(5).small, 5 * (EchoPlan::kSteadyPeers + 1));
}

TEST_F(ManyLinksTest, OneSlowLinkIsComparedWithItsOwnPast) {
  is_hit_ = IsLink3To17;
  hit_us_ = [](bool) { return 100'000; };
  Run(45);
  EXPECT_EQ(Causes(), "WARNING link_slow 3 17");
}

TEST_F(ManyLinksTest, OneLinkThatLosesPacketsIsFound) {
  is_hit_ = IsLink3To17;
  hit_us_ = [this](bool is_large) {
    return !is_large && random_.Chance(1, 2) ? 210'000 : kQuickUs;
  };
  Run(200);
  EXPECT_EQ(Causes(), "WARNING link_erratic 3 17");
}

TEST_F(ManyLinksTest, AWrongMtuIsNamedAtANodeAndOnOneLinkUntilItIsRight) {
  hit_us_ = [](bool is_large) { return is_large ? kLostUs : kQuickUs; };
  is_hit_ = AtNode(3);
  Run(20);
  EXPECT_EQ(Causes(), "WARNING large_packets_lost 3");
  Run(60);
  is_hit_ = [](int32_t, int32_t) { return false; };
  Run(10);
  EXPECT_EQ(Causes(), "");
  is_hit_ = IsLink3To17;
  Run(160);
  EXPECT_EQ(Causes(), "WARNING large_packets_lost 3 17");
}

TEST_F(ManyLinksTest, OneNarrowLinkIsFound) {
  is_hit_ = IsLink3To17;
  hit_us_ = [](bool is_large) { return is_large ? 160'000 : kQuickUs; };
  Run(170);
  EXPECT_EQ(Causes(), "WARNING link_narrow 3 17");
}

TEST_F(ManyLinksTest, ASlowRackIsOneCauseAndCostsBoundedEchoes) {
  is_hit_ = [](int32_t a, int32_t b) { return (a <= 10) != (b <= 10); };
  hit_us_ = [this](bool) { return 300'000 + static_cast<int64_t>(random_.Below(30'000)); };
  const Sent sent = Run(200);
  EXPECT_LE(sent.small, 200 * (EchoPlan::kSteadyPeers + 1 + EchoPlan::kMostFollowed +
                               EchoPlan::kMostFollowedLarge));
  EXPECT_LE(sent.large, 40 * (1 + EchoPlan::kMostFollowedLarge));
  std::string all = "WARNING link_slow";
  for (int32_t id = 1; id <= kNodes; ++id) all += " " + std::to_string(id);
  EXPECT_EQ(Causes(), all);
}

TEST_F(ManyLinksTest, ADistantRackDoesNotHideAWorseLink) {
  is_hit_ = [](int32_t a, int32_t b) { return (a <= 10) != (b <= 10); };
  hit_us_ = [](bool) { return 30'000; };
  Run(60);
  // Within one rack, whose nodes follow as many links as they may.
  const auto worse = [](int32_t a, int32_t b) { return a + b == 3; };
  size_t echoes = 0;
  for (int second = 0; second < 60; ++second) {
    now_ms_ += 1'000;
    for (const EchoPlan::Echo& echo : signs_[1].Observe(now_ms_, {}, peers_[1])) {
      const int32_t peer = echo.peer.value();
      if (worse(1, peer) && !echo.is_large) ++echoes;
      const int64_t usual_us = is_hit_(1, peer) ? 30'000 : kQuickUs;
      signs_[1].OnEcho(now_ms_, echo, worse(1, peer) && !echo.is_large ? 90'000 : usual_us);
    }
  }
  EXPECT_GE(echoes, 30U);
}

TEST(EchoPlanTest, SteadyPeersAreSpreadOverRacksAndNodesAndReplacedOneByOne) {
  for (int32_t size = 1; size <= 60; ++size) {
    std::map<NodeId, std::string> racks;
    for (int32_t id = 1; id <= size; ++id) racks[NodeId(id)] = std::to_string(id % 3);
    std::map<NodeId, size_t> chosen;
    const size_t wanted = std::min(EchoPlan::kSteadyPeers, racks.size() - 1);
    for (const auto& [self, own_rack] : racks) {
      std::set<NodeId> heard;
      for (const auto& [id, rack] : racks) heard.insert(id);
      heard.erase(self);
      const std::vector<NodeId> steady = EchoPlan::Arrange(self, racks, heard).steady;
      ASSERT_EQ(std::set<NodeId>(steady.begin(), steady.end()).size(), wanted) << size;
      std::map<std::string, int> in_rack;
      for (const NodeId peer : steady) {
        ++chosen[peer];
        EXPECT_LE(++in_rack[racks.at(peer)], size == 7 ? 3 : 2) << size;
      }
      if (size < 10) continue;
      heard.erase(steady.front());
      const std::vector<NodeId> after = EchoPlan::Arrange(self, racks, heard).steady;
      EXPECT_NE(after.front(), steady.front());
      EXPECT_TRUE(std::equal(steady.begin() + 1, steady.end(), after.begin() + 1, after.end()));
    }
    for (const auto& [id, times] : chosen) EXPECT_EQ(times, wanted) << size;
  }
}

}  // namespace
}  // namespace jangada::diagnosis
