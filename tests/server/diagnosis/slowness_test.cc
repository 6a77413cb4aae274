// Status names what is slow or stuck, from what nodes measure, and is silent about a sound cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "server/diagnosis/diagnose.h"
#include "server/diagnosis/group_trends.h"
#include "server/reports/vital_signs.h"

namespace jangada::diagnosis {
namespace {

using server::VitalSigns;
using ::testing::HasSubstr;

/// Three nodes that measure each other once a second, in virtual time.
class SlownessTest : public ::testing::Test {
 protected:
  struct Machine {
    int64_t late_us = 0;  // in each second, as are the next
    int64_t cpu_us = 50'000;
    int64_t sync_us = 500;
    int64_t read_us = 2'000;
    uint64_t resent = 0;  // of 1,000 segments
    VitalSigns::Counters counters = {.shards = {{}}};
    VitalSigns signs;
  };

  SlownessTest() { Run(60); }

  void Run(int seconds) {
    for (; seconds > 0; --seconds) {
      now_ms_ += 1'000;
      for (const int32_t id : {1, 2, 3}) Observe(id);
    }
  }

  static void Count(int64_t us, LatencyCounts& counts) {
    ++counts.buckets.at(std::ranges::lower_bound(kLatencyBoundsUs, us) - kLatencyBoundsUs.begin());
    counts.sum_us += us;
  }

  void Observe(int32_t id) {
    Machine& machine = machines_[id];
    VitalSigns::Counters& counters = machine.counters;
    counters.shards[0].late_us += machine.late_us;
    counters.shards[0].cpu_us += machine.cpu_us;
    Count(machine.sync_us, counters.syncs);
    Count(machine.read_us, counters.reads);
    counters.tcp_segments += 1'000;
    counters.tcp_resent += machine.resent;
    const std::vector<NodeId> peers = {NodeId(id % 3 + 1), NodeId((id + 1) % 3 + 1)};
    for (const VitalSigns::Echo& echo : machine.signs.Observe(now_ms_, counters, {peers, peers})) {
      const bool is_hit = id == 3 || echo.peer == NodeId(3);
      machine.signs.OnEcho(now_ms_, echo, is_hit ? node_3_us_(echo.is_large) : others_us_);
    }
  }

  /// "WARNING link_slow 3"
  std::string Causes() {
    Evidence evidence{.now_ms = now_ms_};
    for (const int32_t id : {1, 2, 3}) {
      v1::NodeReport report;
      report.set_node_id(id);
      report.set_controller(1);
      report.set_uptime_ms(now_ms_);
      for (const int32_t member : {1, 2, 3}) {
        report.add_members()->set_node_id(member);
        report.mutable_members(member - 1)->set_connected(true);
      }
      machines_[id].signs.AddTo(report);
      if (id == 1) evidence.view = report;
      evidence.probes[id] = {.reach = v1::REACH_ANSWERED, .report = report};
    }
    if (node_3_is_unreachable_) evidence.probes[3] = {.reach = v1::REACH_SILENT};
    std::string text;
    const v1::GetStatusResponse status = Diagnose(evidence);
    for (const v1::Cause& cause : status.causes()) {
      text += v1::Cause::Severity_Name(cause.severity()) + " " + cause.kind();
      for (const int32_t node : cause.node_ids()) text += " " + std::to_string(node);
      EXPECT_EQ(cause.text().find_first_of("{|}"), std::string::npos) << cause.text();
      line_ = cause.text();
    }
    return text;
  }

  int64_t now_ms_ = 0;
  std::map<int32_t, Machine> machines_;
  std::function<int64_t(bool is_large)> node_3_us_ = [](bool) { return 300; };
  int64_t others_us_ = 300;
  bool node_3_is_unreachable_ = false;
  std::string line_;
};

TEST_F(SlownessTest, FullLoadOnAllNodesAndASinglePauseRaiseNothing) {
  machines_[2].late_us = 900'000;
  Run(2);
  for (auto& [id, machine] : machines_) {
    machine.late_us = 500'000;
    machine.cpu_us = 950'000;
    machine.sync_us = 40'000;
  }
  machines_[1].late_us = machines_[2].late_us = machines_[3].late_us = 350'000;
  others_us_ = 40'000;
  node_3_us_ = [](bool) { return 50'000; };
  Run(30);
  EXPECT_EQ(Causes(), "");
}

TEST_F(SlownessTest, DisksThatStallNowAndThenOrReadSlowlyAreNamed) {
  for (int stall = 0; stall < 3; ++stall) {
    EXPECT_EQ(Causes(), "");
    machines_[1].sync_us = machines_[2].sync_us = 2'000'000;
    Run(1);
    machines_[1].sync_us = machines_[2].sync_us = 500;
    Run(7);
  }
  EXPECT_EQ(Causes(), "NOTICE disk_stalling 1 2");
  machines_[3].read_us = 300'000;
  Run(60);
  EXPECT_EQ(Causes(), "WARNING disk_reads_slow 3");
}

TEST_F(SlownessTest, LostPacketsAreThoseOfTheNodeThatLosesMost) {
  machines_[1].resent = machines_[3].resent = 100;
  machines_[2].resent = 200;
  Run(30);
  EXPECT_EQ(Causes(), "NOTICE packets_lost 2");
  machines_[2].resent = 100;
  node_3_us_ = [](bool) { return 300'000; };
  Run(30);
  EXPECT_THAT(Causes(), ::testing::EndsWith("NOTICE packets_lost 3"));
}

TEST_F(SlownessTest, SlowLinksThatMeetAtANodeAreThatNodesAndEndWithTheirCause) {
  node_3_us_ = [](bool) { return 300'000; };
  Run(20);
  EXPECT_EQ(Causes(), "WARNING link_slow 3");
  EXPECT_THAT(line_, HasSubstr("300 ms (usually under 1 ms and elsewhere under 1 ms)"));
  node_3_us_ = [](bool) { return 300; };
  Run(45);
  EXPECT_EQ(Causes(), "");
}

TEST_F(SlownessTest, ANodeThatHasBeenFarForAnHourIsOnlyANotice) {
  node_3_us_ = [](bool) { return 60'000; };
  Run(3'600);
  EXPECT_EQ(Causes(), "NOTICE link_slow 3");
}

TEST_F(SlownessTest, ANodeWithoutProcessorTimeIsNotBlamedOnItsDiskOrItsLinks) {
  machines_[3].late_us = 850'000;
  machines_[3].sync_us = 90'000;
  node_3_us_ = [](bool) { return 400'000; };
  Run(20);
  EXPECT_EQ(Causes(), "WARNING node_starved 3");
}

TEST_F(SlownessTest, AWrongMtuIsNotBlamedOnTheAdvertisedAddress) {
  node_3_us_ = [](bool is_large) { return is_large ? VitalSigns::kEchoTimeoutUs : 300; };
  node_3_is_unreachable_ = true;
  Run(12);
  EXPECT_EQ(Causes(), "WARNING large_packets_lost 3");
  EXPECT_THAT(line_, HasSubstr("MTU"));
}

TEST_F(SlownessTest, ADiskIsSlowBesideItsPeersLongBeforeTheFixedBound) {
  machines_[2].sync_us = 40'000;
  Run(20);
  EXPECT_EQ(Causes(), "WARNING disk_slow 2");
}

TEST_F(SlownessTest, LostPacketsANarrowLinkAndRepeatedPausesHaveTheirOwnWords) {
  machines_[1].resent = 60;
  Run(30);
  EXPECT_EQ(Causes(), "WARNING packets_lost 1");
  machines_[1].resent = 0;
  node_3_us_ = [](bool is_large) { return is_large ? 160'000 : 300; };
  Run(30);
  EXPECT_EQ(Causes(), "WARNING link_narrow 3");
  node_3_us_ = [this](bool is_large) { return !is_large && now_ms_ % 5'000 == 0 ? 210'000 : 300; };
  Run(45);
  EXPECT_EQ(Causes(), "NOTICE link_erratic 3");
  for (int pause = 0; pause < 3; ++pause) {
    machines_[3].late_us = 900'000;
    Run(1);
    machines_[3].late_us = 0;
    Run(10);
  }
  EXPECT_EQ(Causes(), "NOTICE node_pausing 3");
}

/// A group with one partition, which is looked at every ten seconds.
class GroupTrendsTest : public ::testing::Test {
 protected:
  using Stall = GroupTrends::Stall;

  /// `change` runs before each look.
  Stall::Kind After(int seconds, const std::function<void()>& change) {
    std::optional<Stall> stall;
    for (; seconds > 0; seconds -= 10) {
      change();
      stall = trends_.Add(look_, now_ms_ += 10'000);
      trends_.EndRound();
    }
    return stall ? stall->kind() : Stall::KIND_UNSPECIFIED;
  }

  GroupTrends trends_;
  int64_t now_ms_ = 0;
  GroupLook look_{.group = "billing",
                  .has_members = true,
                  .partitions = {{.topic = "orders", .lag_records = 5, .is_assigned = true}}};
  GroupLook::Partition& partition_ = look_.partitions[0];
};

TEST_F(GroupTrendsTest, AGroupThatAdvancesOrHasNothingToReadIsSound) {
  EXPECT_EQ(After(600, [this] { ++partition_.committed_offset; }), Stall::KIND_UNSPECIFIED);
  EXPECT_EQ(After(600, [this] { partition_.lag_records = 0; }), Stall::KIND_UNSPECIFIED);
  partition_ = {.topic = "formerly", .lag_records = 5};
  EXPECT_EQ(After(600, [this] { ++partition_.lag_records; }), Stall::KIND_UNSPECIFIED);
}

TEST_F(GroupTrendsTest, AMemberThatDoesNotCommitIsStuckUnlessATransactionHoldsIt) {
  EXPECT_EQ(After(50, [] {}), Stall::STUCK);
  EXPECT_EQ(After(10, [this] { partition_.waits_for_transaction = true; }),
            Stall::WAITS_FOR_TRANSACTION);
}

TEST_F(GroupTrendsTest, AGroupThatCommitsSeldomIsJudgedByItsOwnPast) {
  After(120, [] {});
  ++partition_.committed_offset;
  EXPECT_EQ(After(300, [] {}), Stall::KIND_UNSPECIFIED);
  EXPECT_EQ(After(100, [] {}), Stall::STUCK);
}

TEST_F(GroupTrendsTest, TheWaitForAFirstCommitCountsAsItsPace) {
  const auto committed = std::exchange(look_.partitions, {});
  After(60, [] {});
  look_.partitions = committed;
  EXPECT_EQ(After(120, [] {}), Stall::KIND_UNSPECIFIED);
  EXPECT_EQ(After(120, [] {}), Stall::STUCK);
}

TEST_F(GroupTrendsTest, RecordsWithoutAnOffsetCountOnlyWhileTheGroupCommitsNothing) {
  look_.uncommitted_records = 7;
  EXPECT_EQ(After(100, [this] { ++partition_.committed_offset; }), Stall::KIND_UNSPECIFIED);
  look_.partitions.clear();
  EXPECT_EQ(After(60, [] {}), Stall::UNCOMMITTED);
  EXPECT_EQ(After(10, [this] { look_.uncommitted_records = 0; }), Stall::KIND_UNSPECIFIED);
}

TEST_F(GroupTrendsTest, OneRebalanceIsOrdinaryAndOneAtEveryLookIsNot) {
  partition_.lag_records = 0;
  ++look_.epoch;
  EXPECT_EQ(After(60, [] {}), Stall::KIND_UNSPECIFIED);
  EXPECT_EQ(After(50, [this] { ++look_.epoch; }), Stall::KIND_UNSPECIFIED) << "it keeps up";
  partition_.lag_ms = 20'000;
  EXPECT_EQ(After(50, [this] { ++look_.epoch; }), Stall::REBALANCING);
}

TEST_F(GroupTrendsTest, AGroupFallsBehindOrIsAbandonedWhichIsForgottenAfterAnHour) {
  const auto falls_behind = [this] {
    ++partition_.committed_offset;
    partition_.lag_records += 100;
    partition_.lag_ms += 5'000;
  };
  EXPECT_EQ(After(60, falls_behind), Stall::FALLING_BEHIND);
  look_.has_members = partition_.is_assigned = false;
  EXPECT_EQ(After(50, [] {}), Stall::ABANDONED);
  EXPECT_EQ(After(3'600, [] {}), Stall::KIND_UNSPECIFIED);
}

}  // namespace
}  // namespace jangada::diagnosis
