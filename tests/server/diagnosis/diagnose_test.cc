// Each cause is named once, from the reports that it leads to, and its symptoms are not.
#include "server/diagnosis/diagnose.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/diagnosis/partition_classes.h"

namespace jangada::diagnosis {
namespace {

using ::testing::HasSubstr;

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kNowMs = (48 * 60 + 17 * 60 + 30) * kMinuteMs;  // 1970-01-03 17:30

/// Three healthy nodes with 1,014 partitions that node 1 leads. Node 1 is asked.
class DiagnoseTest : public ::testing::Test {
 protected:
  DiagnoseTest() {
    for (const int32_t id : {1, 2, 3}) {
      evidence_.probes[id] = {.reach = v1::REACH_ANSWERED, .report = v1::NodeReport()};
      Report(id).set_node_id(id);
      Report(id).set_cluster_id("ours");
      Report(id).set_controller(1);
      Report(id).set_uptime_ms(kNowMs);
      for (const int32_t member : {1, 2, 3}) {
        Report(id).add_members()->set_node_id(member);
        Seen(id, member).set_connected(true);
      }
    }
    PartitionClasses classes(Report(1));
    for (int i = 0; i < 1'014; ++i) {
      classes.Add("events",
                  {.replicas = {1, 2 + i % 2, 3 - i % 2}, .replication_factor = 3, .leader = 1});
    }
  }

  v1::NodeReport& Report(int32_t node) { return *evidence_.probes[node].report; }
  v1::NodeReport::Member& Seen(int32_t by, int32_t node) {
    return *Report(by).mutable_members(node - 1);
  }
  v1::NodeReport::PartitionClass& Partitions() { return *Report(1).mutable_partitions(0); }

  void Unheard(int32_t by, int32_t node) { Seen(by, node).set_unheard_for_ms(10 * kMinuteMs); }
  void Lose(int32_t node, v1::Reach reach) {
    evidence_.probes[node] = {.reach = reach};
    for (const auto& [id, probe] : evidence_.probes) {
      if (probe.report) Unheard(id, node);
    }
    Partitions().add_lagging(node);
  }

  v1::GetStatusResponse Ask() {
    evidence_.view = Report(1);
    return Diagnose(evidence_);
  }
  std::string FirstLine() { return Ask().causes().at(0).text(); }
  /// "WARNING node_down 3, NOTICE node_restarted 2"
  std::string Causes() {
    std::string text;
    const v1::GetStatusResponse status = Ask();
    for (const v1::Cause& cause : status.causes()) {
      if (!text.empty()) text += ", ";
      text += v1::Cause::Severity_Name(cause.severity()) + " " + cause.kind();
      for (const int32_t node : cause.node_ids()) text += " " + std::to_string(node);
      EXPECT_EQ(cause.text().find_first_of("{|}\n"), std::string::npos) << cause.text();
      EXPECT_NE(cause.next(), "");
    }
    return text;
  }

  Evidence evidence_{.now_ms = kNowMs, .utc_offset_minutes = 0};
};

TEST_F(DiagnoseTest, GroupsWhoseUnreadRecordsWereDeletedAreNamedOnceAndAsPlainText) {
  const auto report = [this](int32_t node, const std::string& name, int64_t missed) {
    v1::GroupLag& group = *Report(node).add_groups();
    group.set_group(name);
    group.set_missed_records(missed);
  };
  report(1, "punctual", 0);
  EXPECT_EQ(Causes(), "");
  report(1, "billing", 1'200);
  report(2, "billing", 1'200);
  report(3, "{id}\n", 1);
  EXPECT_EQ(Causes(), "NOTICE records_missed");
  EXPECT_THAT(FirstLine(), HasSubstr("groups billing (1,200 records) and ?id?? (1 record): "));
}

TEST_F(DiagnoseTest, AQueueIsNamedWhoseJobsDieThatFallsBehindOrThatDelaysBeyondRetention) {
  v1::QueueBacklog& queue = *Report(2).add_queues();
  queue.set_queue("mailers");
  queue.set_lost_ago_ms(-1);
  queue.set_has_workers(true);
  queue.set_recently_dead(10);
  queue.set_recently_accepted(1'000);
  queue.set_growing_ms(kMinuteMs);
  EXPECT_EQ(Causes(), "");
  queue.set_recently_accepted(90);
  EXPECT_EQ(Causes(), "NOTICE queue_jobs_dying");
  EXPECT_THAT(FirstLine(), HasSubstr("queue mailers has had a tenth or more of the jobs die"));
  queue.set_recently_dead(9);
  queue.set_oldest_age_ms(kMinuteMs);
  EXPECT_EQ(Causes(), "NOTICE queue_falling_behind");
  queue.set_growing_ms(0);
  queue.set_delay_exceeds_retention(true);
  EXPECT_EQ(Causes(), "NOTICE queue_delay_exceeds_retention");
}

TEST_F(DiagnoseTest, AQueueThatAKeyHoldsUpIsNamedWithTheKeysOffset) {
  v1::QueueBacklog& queue = *Report(2).add_queues();
  queue.set_queue("mailers");
  queue.set_lost_ago_ms(-1);
  queue.set_behind_key(99'999);
  EXPECT_EQ(Causes(), "");
  queue.set_hindrance(v1::QueueBacklog::FULL);
  queue.set_hindrance_detail("behind offset 7 of partition 0");
  EXPECT_EQ(Causes(), "NOTICE queue_full");
  EXPECT_THAT(FirstLine(), HasSubstr("records with keys"));
  EXPECT_THAT(FirstLine(), HasSubstr("behind offset 7 of partition 0"));
}

TEST_F(DiagnoseTest, WhoHoldsReadersBackIsNamedAndWarnedOfOnceItShouldHaveEnded) {
  v1::NodeReport::LongTransaction& held = *Report(2).add_transactions();
  held.set_transactional_id("payments");
  held.set_open_for_ms(5 * kMinuteMs);
  held.set_timeout_ms(15 * kMinuteMs);
  held.set_partition_count(3);
  held.add_partitions()->set_topic("orders");
  EXPECT_EQ(Causes(), "NOTICE transaction_open");
  EXPECT_EQ(FirstLine(),
            "transaction payments has been open since 17:25: readers of committed records wait for "
            "it in orders/0 and 2 more partitions; its producer or its time-out of 900 s ends it, "
            "or: jangada transaction abort payments");
  *Report(3).add_transactions() = held;
  held.set_open_for_ms(6 * kMinuteMs);
  held.set_transactional_id("{id}; rm\n");
  EXPECT_THAT(FirstLine(), HasSubstr("transaction ?id?; rm? has been open since 17:24"));
  EXPECT_THAT(FirstLine(), HasSubstr("and for 1 more like it"));
  EXPECT_THAT(FirstLine(), ::testing::EndsWith("abort ID"));
  held.set_timeout_ms(kMinuteMs);
  held.clear_transactional_id();
  EXPECT_EQ(Causes(), "WARNING transaction_overdue, NOTICE transaction_open");
  EXPECT_THAT(FirstLine(), HasSubstr("a transaction has outlived its time-out"));
  held.set_decided(true);
  EXPECT_EQ(Causes(), "WARNING transaction_unfinished, NOTICE transaction_open");
  held.clear_partitions();
  EXPECT_THAT(FirstLine(), ::testing::EndsWith("purge those: jangada topic trash"));
}

TEST_F(DiagnoseTest, AGroupWithoutCommitsIsNamedOnlyWhileTransactionsKeepTimingOut) {
  v1::NodeReport::GroupStall& stall = *Report(2).add_group_stalls();
  stall.set_group("booking");
  stall.set_kind(v1::NodeReport::GroupStall::UNCOMMITTED);
  EXPECT_EQ(Causes(), "");
  Report(3).add_timeout_streaks()->set_count(2);
  EXPECT_EQ(Causes(), "NOTICE group_transactions_time_out");
  EXPECT_THAT(FirstLine(), HasSubstr("group booking has not advanced"));
  EXPECT_THAT(FirstLine(), HasSubstr("2 transactions of one producer in a row"));
  stall.set_kind(v1::NodeReport::GroupStall::STUCK);
  EXPECT_EQ(Causes(), "NOTICE group_transactions_time_out, NOTICE group_stuck");
  Report(2).clear_group_stalls();
  EXPECT_EQ(Causes(), "");
}

TEST_F(DiagnoseTest, ACleaningThatIsSlowHeldBackOrFailedIsNamed) {
  v1::NodeReport::Cleaning& cleaning = *Report(2).add_cleanings();
  cleaning.set_topic("state");
  cleaning.set_log_bytes(100);
  cleaning.set_pending_ms(11 * kMinuteMs);
  EXPECT_EQ(Causes(), "NOTICE compaction_behind 2");
  cleaning.set_dirty_bytes(60);
  cleaning.add_absent_node_ids(3);
  EXPECT_EQ(Causes(), "WARNING compaction_behind 2, NOTICE compaction_held_back 3");
  EXPECT_THAT(FirstLine(), HasSubstr("node 2 has been behind in compacting state/0 since 17:19"));
  cleaning.set_failure("{id}\nno space");
  cleaning.set_failed_node_id(1);
  *Report(3).add_cleanings() = cleaning;
  EXPECT_EQ(Causes(), "WARNING compaction_failed 1, NOTICE compaction_held_back 3");
  EXPECT_EQ(FirstLine(),
            "node 1 has failed to compact state/0 and 1 more partition: old values and tombstones "
            "stay there (?id??no space); it is tried again; read its log");
}

TEST_F(DiagnoseTest, ACleaningThatWaitsNamesItsTransaction) {
  v1::NodeReport::Cleaning& cleaning = *Report(2).add_cleanings();
  cleaning.set_topic("state");
  cleaning.set_transaction_for_ms(2 * kMinuteMs);
  cleaning.set_transactional_id("payments");
  EXPECT_EQ(Causes(), "NOTICE compaction_waits");
  EXPECT_THAT(FirstLine(), HasSubstr("of state/0 has waited for transaction payments"));
}

TEST_F(DiagnoseTest, TopicsThatAwaitCompactionAreMentioned) {
  Report(1).add_awaiting_compaction()->set_topic("state");
  Report(1).set_topics_awaiting_compaction(1);
  EXPECT_EQ(Causes(), "NOTICE compaction_not_started");
  EXPECT_THAT(FirstLine(), ::testing::EndsWith("jangada topic compact state"));
  Report(1).set_topics_awaiting_compaction(2);  // the other is hidden from the caller
  EXPECT_THAT(FirstLine(), ::testing::EndsWith("jangada topic compact TOPIC"));
}

TEST_F(DiagnoseTest, NodesWithTheSameTroubleShareALineWhateverItIs) {
  for (const int32_t node : {2, 3}) {
    v1::NodeReport::Trouble& trouble = *Report(node).add_troubles();
    trouble.set_kind("of_a_newer_node");
    trouble.set_severity(v1::Cause::WARNING);
    trouble.set_what("run out of ink");
    trouble.set_next("buy some");
    trouble.set_for_ms(node * kMinuteMs);
  }
  EXPECT_EQ(FirstLine(), "nodes 2 and 3 have run out of ink since 17:27; buy some");
}

TEST_F(DiagnoseTest, TheNodeWhoseOptionDiffersIsNamedAndAnOlderOneIsNot) {
  (*Report(1).mutable_shared_options())["security.acls"] = "true";
  (*Report(2).mutable_shared_options())["security.acls"] = "true";
  EXPECT_EQ(Causes(), "");
  (*Report(3).mutable_shared_options())["security.acls"] = "false";
  EXPECT_EQ(Causes(), "WARNING options_differ 3");
}

TEST_F(DiagnoseTest, AHealthyClusterHasNoCause) {
  EXPECT_EQ(Report(1).partitions_size(), 1);
  EXPECT_EQ(Causes(), "");
  EXPECT_EQ(Ask().summary(), "healthy: 3 of 3 nodes up, 1,014 partitions");
}

TEST_F(DiagnoseTest, ADeadNodeIsOneLineWithTimeImpactAndNextStep) {
  Lose(3, v1::REACH_REFUSED);
  EXPECT_EQ(Causes(), "WARNING node_down 3");
  EXPECT_EQ(
      FirstLine(),
      "node 3 has been down since 17:20: 1,014 partitions become unavailable if one more node "
      "fails; "
      "read the end of its log and start it, or if it is gone for good: jangada node remove 3");
  EXPECT_EQ(CountPartitions(Report(1)).at_risk(), 1'014);
}

TEST_F(DiagnoseTest, TheTimeIsThatOfTheNodeThatKnowsLongestInTheReadersZone) {
  Lose(3, v1::REACH_SILENT);
  evidence_.utc_offset_minutes = -180;
  EXPECT_THAT(FirstLine(), HasSubstr("node 3 has not answered since 14:20:"));
  evidence_.utc_offset_minutes.reset();
  Seen(2, 3).set_unheard_for_ms(1'440 * kMinuteMs);
  Seen(2, 3).set_never_heard(true);
  EXPECT_THAT(FirstLine(), HasSubstr("since at least 1970-01-02 17:30 UTC:"));
}

TEST_F(DiagnoseTest, AClosedClientPortIsADeathOnlyOnceThePeerConnectionIsGone) {
  evidence_.probes[3] = {.reach = v1::REACH_REFUSED};
  EXPECT_EQ(Causes(), "WARNING client_port_unreachable 3");
  Seen(1, 3).set_connected(false);
  EXPECT_EQ(Causes(), "WARNING node_down 3");
}

TEST_F(DiagnoseTest, ALostMajorityExplainsTheMissingLeaders) {
  Lose(2, v1::REACH_REFUSED);
  Lose(3, v1::REACH_REFUSED);
  Report(1).set_controller(0);
  EXPECT_EQ(Causes(), "CRITICAL node_down 2 3");
  EXPECT_THAT(FirstLine(), HasSubstr("only if their disks are lost for good: jangada recover"));
  EXPECT_EQ(Ask().partitions().without_leader(), 1'014);
}

TEST_F(DiagnoseTest, ANodeThatAnswersTheCallerAloneIsCutOff) {
  Lose(3, v1::REACH_SILENT);
  EXPECT_EQ(Causes(), "WARNING node_silent 3");
  evidence_.probes[3].caller_reach = v1::REACH_ANSWERED;
  EXPECT_EQ(Causes(), "WARNING node_cut_off 3");
}

TEST_F(DiagnoseTest, LinksThatBreakOneWayAddUpToASplit) {
  Unheard(3, 2);
  EXPECT_EQ(Causes(), "WARNING link_broken 2 3");
  Unheard(3, 1);
  EXPECT_EQ(Causes(), "WARNING node_cut_off 3");
  Unheard(1, 2);
  EXPECT_EQ(Causes(), "CRITICAL network_split 1 2 3");
}

TEST_F(DiagnoseTest, TheNetworkIsNotBlamedForAStartAHungThreadOrAnotherDisk) {
  Unheard(1, 3);
  Unheard(2, 3);
  Report(3).set_uptime_ms(500);
  Seen(1, 3).set_reconnecting_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING node_starting 3");
  Report(3).set_thread_hung_for_ms(6'000);
  EXPECT_EQ(Causes(), "WARNING node_hung 3");
  Report(3).set_cluster_id("theirs");
  EXPECT_EQ(Causes(), "CRITICAL second_cluster 3, WARNING data_lost 3");
}

TEST_F(DiagnoseTest, ANodeThatOnlyTheCallerCannotReachIsANotice) {
  evidence_.probes[3].caller_reach = v1::REACH_SILENT;
  EXPECT_EQ(Causes(), "NOTICE client_port_unreachable 3");
  evidence_.probes[2] = {.reach = v1::REACH_SILENT, .caller_reach = v1::REACH_SILENT};
  EXPECT_EQ(Causes(), "WARNING client_port_unreachable 2, NOTICE client_port_unreachable 3");
}

TEST_F(DiagnoseTest, GroupsAreUnmeasuredUntilReportsCoverAllCoordinators) {
  for (const int32_t id : {1, 2, 3}) {
    Report(id).mutable_lag_coverage()->set_partitions(3);
    Report(id).mutable_lag_coverage()->add_measured(id - 1);
  }
  EXPECT_FALSE(Ask().groups_unmeasured());
  Lose(3, v1::REACH_REFUSED);
  EXPECT_TRUE(Ask().groups_unmeasured());
  Report(2).mutable_lag_coverage()->add_measured(2);
  Report(2).mutable_lag_coverage()->set_more_groups(true);
  EXPECT_FALSE(Ask().groups_unmeasured());
  EXPECT_TRUE(Ask().more_groups());
  Report(2).clear_lag_coverage();  // an older node
  EXPECT_FALSE(Ask().groups_unmeasured());
}

TEST_F(DiagnoseTest, AMissingReportAloneIsNoCause) {
  evidence_.probes[3].report.reset();
  EXPECT_EQ(Causes(), "");
  Seen(1, 3).set_disk_full_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING disk_full 3");
}

TEST_F(DiagnoseTest, FullDisksAreCriticalWhereTheyStopAcknowledgements) {
  Report(2).set_disk_low_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING disk_low 2");
  for (const int32_t node : {2, 3}) Seen(node, node).set_disk_full_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING disk_full 2 3");
  for (const int32_t node : {2, 3}) Partitions().add_lagging(node);
  EXPECT_EQ(Causes(), "CRITICAL disk_full 2 3");
}

TEST_F(DiagnoseTest, ACertificateWeighsMoreTheNearerItsEndIs) {
  const std::pair<int, std::string> causes_by_days[] = {{31, ""},
                                                        {29, "NOTICE certificate_expiring 2"},
                                                        {6, "WARNING certificate_expiring 2"},
                                                        {-1, "CRITICAL certificate_expired 2"}};
  for (const auto& [days, causes] : causes_by_days) {
    Report(2).set_certificate_left_ms(kMinuteMs * 60 * 24 * days);
    EXPECT_EQ(Causes(), causes);
  }
}

TEST_F(DiagnoseTest, LagIsACauseOnlyWhileNoDiskExplainsIt) {
  Partitions().add_lagging(2);
  EXPECT_EQ(Causes(), "NOTICE replicas_behind 2");
  Seen(1, 2).set_lagging_for_ms(kMinuteMs);
  EXPECT_EQ(Causes(), "WARNING replicas_behind 2");
  Report(2).set_disk_slow_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING disk_slow 2");
  Seen(2, 2).set_disk_hung_for_ms(4'000);
  EXPECT_EQ(Causes(), "WARNING disk_hung 2");
}

TEST_F(DiagnoseTest, DamageBesideADeadNodeStopsThePartition) {
  Seen(2, 2).set_repairing_for_ms(0);
  Partitions().add_damaged(2);
  EXPECT_EQ(Causes(), "WARNING data_damaged 2");
  Lose(3, v1::REACH_REFUSED);
  EXPECT_EQ(Causes(), "CRITICAL node_down 3, CRITICAL data_damaged 2");
}

TEST_F(DiagnoseTest, DamagedEntriesAreAWarningWhileTheyWaitAndCriticalOnceLost) {
  Report(2).set_entries_damaged_for_ms(0);
  Report(2).set_waiting_entries(3);
  EXPECT_EQ(Causes(), "WARNING data_damaged 2");
  Report(2).clear_entries_damaged_for_ms();
  Report(2).set_repaired_ago_ms(0);
  EXPECT_EQ(Causes(), "NOTICE data_damaged 2");
  Report(2).add_losses()->set_topic("orders");
  EXPECT_EQ(Causes(), "CRITICAL records_lost 2, NOTICE data_damaged 2");
}

TEST_F(DiagnoseTest, APartitionThatHasLostAnEntryIsNotCalledOverloaded) {
  Partitions().set_leader(0);
  Report(1).set_leaderless_for_ms(kMinuteMs);
  EXPECT_THAT(FirstLine(), HasSubstr("overload"));
  Report(2).add_losses()->set_topic("events");
  for (const v1::GetStatusResponse status = Ask(); const v1::Cause& cause : status.causes()) {
    EXPECT_THAT(cause.text(), HasSubstr("has a sound copy"));
  }
}

TEST_F(DiagnoseTest, AnElectionThatLastsBecomesCriticalAndComesFirst) {
  Seen(1, 2).set_clock_wrong_for_ms(0);
  Partitions().set_leader(0);
  Report(1).set_controller(0);
  EXPECT_EQ(Causes(), "WARNING clock_wrong 2, WARNING no_controller, WARNING no_leader");
  Report(1).set_leaderless_for_ms(kMinuteMs);
  EXPECT_EQ(Causes(), "CRITICAL no_leader, WARNING clock_wrong 2, WARNING no_controller");
}

TEST_F(DiagnoseTest, AMoveLeavesTheClusterHealthy) {
  Partitions().set_moving(true);
  Partitions().add_lagging(3);
  EXPECT_EQ(Causes(), "NOTICE partitions_moving");
  EXPECT_EQ(Ask().summary(), "healthy: 3 of 3 nodes up, 1,014 partitions, 1,014 moving");
  Seen(1, 2).set_removing_for_ms(0);
  EXPECT_EQ(Causes(), "NOTICE node_leaving 2");
}

TEST_F(DiagnoseTest, AMoveWithoutALeaderPointsAtTheNodeThatIsDown) {
  Partitions().set_moving(true);
  Partitions().set_leader(0);
  Report(1).set_leaderless_for_ms(kMinuteMs);
  EXPECT_THAT(FirstLine(), HasSubstr("overload"));
  Seen(1, 3).set_removing_for_ms(0);
  Lose(3, v1::REACH_REFUSED);
  EXPECT_THAT(FirstLine(), HasSubstr("may need its earlier replicas, so start the nodes"));
  EXPECT_THAT(Ask().causes().rbegin()->text(), HasSubstr("1,014 partitions are still moving"));
}

TEST_F(DiagnoseTest, ANodeThatWasAddedIsNotAskedForAgain) {
  Partitions().mutable_replicas()->RemoveLast();
  EXPECT_EQ(Causes(), "WARNING too_few_nodes");
  Seen(1, 3).set_unregistered_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING node_not_joined 3");
}

TEST_F(DiagnoseTest, AdviceWaitsUntilTheIncidentIsOver) {
  Partitions().mutable_replicas()->Truncate(1);
  Partitions().set_replication_factor(1);
  Seen(1, 1).set_preferred_leaders(1'014);
  Report(1).set_upgrade_for_ms(0);
  EXPECT_EQ(Causes(),
            "NOTICE upgrade_unfinished, NOTICE leaders_uneven 2 3, NOTICE single_replica");
  Seen(3, 3).set_stopping_for_ms(0);
  EXPECT_EQ(Causes(), "WARNING node_stopping 3");
}

TEST_F(DiagnoseTest, NoBalanceIsAdvisedWhileANodeIsBeingRemoved) {
  Seen(1, 1).set_preferred_leaders(1'014);
  EXPECT_EQ(Causes(), "NOTICE leaders_uneven 2 3");
  Seen(1, 3).set_removing_for_ms(0);
  EXPECT_EQ(Causes(), "NOTICE node_leaving 3");
}

TEST_F(DiagnoseTest, ANodeThatAvoidsLeadingIsNamed) {
  Seen(3, 3).set_bad_link_for_ms(60'000);
  EXPECT_EQ(Causes(), "NOTICE leadership_avoided 3");
  EXPECT_THAT(FirstLine(), HasSubstr("node 3 has avoided leading since"));
}

TEST_F(DiagnoseTest, TwoReplicasOnThreeNodesAreMentioned) {
  Partitions().mutable_replicas()->Truncate(2);
  Partitions().set_replication_factor(2);
  EXPECT_NE(Causes().find("NOTICE two_replicas"), std::string::npos) << Causes();
}

TEST_F(DiagnoseTest, TheFirstTopicsWithOneReplicaAreNamed) {
  PartitionClasses classes(Report(1));
  const auto add = [&classes](const std::string& topic) {
    classes.Add(topic, {.replicas = {1}, .replication_factor = 1, .leader = 1});
  };
  for (const char* topic : {"a", "a", "b"}) add(topic);
  EXPECT_EQ(FirstLine(),
            "3 partitions have only one replica: one lost disk loses records; add replicas: "
            "jangada topic alter a b --replicas 3");
  for (int i = 100; i < 1'000; ++i) add("t" + std::to_string(i));
  EXPECT_THAT(FirstLine(), HasSubstr(" t106 t107 --replicas 3, then ask again for more"));
  EXPECT_EQ(Report(1).partitions_size(), 12);
}

TEST_F(DiagnoseTest, GroupsOfAllNodesAreListedOnceByName) {
  Report(1).add_groups()->set_group("b");
  Report(2).add_groups()->set_group("b");
  Report(3).add_groups()->set_group("a");
  ASSERT_EQ(Ask().groups_size(), 2);
  EXPECT_EQ(Ask().groups(0).group(), "a");
}

TEST_F(DiagnoseTest, ThrottledClientsOfAllNodesShareANotice) {
  for (const int32_t node : {1, 2, 3}) {
    v1::NodeReport::Throttled& one = *Report(node).add_throttled();
    node == 3 ? one.set_client_id("{nodes}\n") : one.set_user("alice");
    one.set_bytes_per_second(5'000'000);
    one.set_for_ms(node * kMinuteMs);
  }
  EXPECT_EQ(Causes(), "NOTICE clients_throttled 1 2 3");
  EXPECT_EQ(FirstLine(),
            "nodes 1, 2 and 3 have been slowing down producers over their quota since 17:27: user "
            "alice (5,000,000 bytes/s) and client id ?nodes?? (5,000,000 bytes/s); if they need "
            "more, raise it: jangada quota set");
  EXPECT_TRUE(Ask().healthy());
}

}  // namespace
}  // namespace jangada::diagnosis
