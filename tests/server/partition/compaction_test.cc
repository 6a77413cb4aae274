// What compaction leaves of a partition, and when.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/partition/append_times.h"
#include "server/partition/compaction_state.h"
#include "tests/server/partition/compacted_cluster.h"

namespace jangada::testing {
namespace {

using Lines = CompactedCluster::Lines;

TEST(Compaction, LeavesTheLastValuesAtTheirOffsets) {
  CompactedCluster cluster;
  cluster.Write({"a=1", "b=1"});
  cluster.Write({"a=2", "c=1", "b=2", "a=3"});
  cluster.Write({"b=3"});
  cluster.Write({"=no key is not this key", "empty=", "b=4", "a=4"});
  cluster.Compact();
  const Lines left = {"3 c=1", "7 =no key is not this key", "8 empty=", "9 b=4", "10 a=4"};
  cluster.AwaitHorizon();
  cluster.ExpectAllServe(left);
  for (int64_t offset = 4; offset <= 7; ++offset) {
    EXPECT_EQ(cluster.Served(offset), Lines(left.begin() + 1, left.end())) << offset;
  }
  EXPECT_EQ(cluster.View().last_pass_removed_records, 6);
  EXPECT_EQ(cluster.View().dirty_bytes, 0);
}

TEST(Compaction, TombstonesGoAfterTheirRetentionWithoutAnyProducer) {
  CompactedCluster cluster;
  cluster.Write({"a=1", "b=1", "c=1"});
  cluster.Write({"a", "b"});
  cluster.Compact();
  cluster.RunFor((CompactedCluster::kRetentionMs - 2000) * 1000);
  EXPECT_EQ(cluster.Served(), (Lines{"2 c=1", "3 a", "4 b"}));
  cluster.AwaitHorizon();
  cluster.ExpectAllServe({"2 c=1", "4 b"});  // the last record stays
}

TEST(Compaction, TombstonesGoAlthoughAllClocksWereAheadWhenTheyWereCleaned) {
  constexpr int64_t kDayMs = 86'400'000;
  CompactedCluster cluster;
  cluster.Write({"a=1", "b=1", "c=1"});
  cluster.Write({"a", "b"});
  for (const int node : {1, 2, 3}) cluster.executor(node).SetWallShift(kDayMs);
  cluster.Compact();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.View().cleaned_everywhere > 0; }));
  for (const int node : {1, 2, 3}) cluster.executor(node).SetWallShift(0);
  cluster.RunFor((CompactedCluster::kRetentionMs - 2000) * 1000);
  EXPECT_EQ(cluster.Served(), (Lines{"2 c=1", "3 a", "4 b"}));
  cluster.AwaitHorizon();
  cluster.ExpectAllServe({"2 c=1", "4 b"});
}

TEST(Compaction, RowsDoNotGrowWithUpdates) {
  const auto rows_after = [](int updates) {
    CompactedCluster cluster;
    cluster.Write({"cold=1"});
    for (int i = 0; i < updates; ++i) {
      cluster.Write({"key-" + std::to_string(i % 10) + "=" + std::to_string(i)});
      if (i % 50 == 49) cluster.Compact();
    }
    EXPECT_EQ(cluster.Served().size(), 11U);
    // The commands behind the last record go with the next pass.
    return std::ranges::count_if(cluster.Rows(2),
                                 [updates](const auto& row) { return row.base_offset <= updates; });
  };
  EXPECT_LE(rows_after(1000), rows_after(100));
}

TEST(Compaction, BeginsAtTheDirtyRatioAndSparesTheLastMinute) {
  ClusterOptions options = CompactedCluster::Options();
  options.cleaner = {};
  CompactedCluster cluster(options);
  const auto write = [&cluster](int keys) {
    for (int i = 0; i < keys; ++i) {
      cluster.Write({std::to_string(i) + "=" + std::string(100'000, 'x')});
    }
  };
  write(30);
  cluster.RunFor(55 * kSecond);
  EXPECT_EQ(cluster.View().clean_point, 0);
  EXPECT_GT(cluster.View().dirty_bytes, 3'000'000);
  cluster.RunFor(20 * kSecond);
  EXPECT_EQ(cluster.View().clean_point, 30);
  write(20);
  cluster.RunFor(200 * kSecond);
  EXPECT_EQ(cluster.View().clean_point, 30) << "two fifths are dirty";
  write(20);
  cluster.RunFor(75 * kSecond);
  EXPECT_EQ(cluster.Served().size(), 30U);
}

TEST(Compaction, LittleDirtGoesAtTheMaximumLagWhoeverLeads) {
  ClusterOptions options = CompactedCluster::Options();
  options.config.max_compaction_lag_ms = 600'000;
  options.config.min_cleanable_dirty_ratio = 1;
  CompactedCluster cluster(options);
  cluster.Write({"a=1", "a=2"});
  for (const int node : {2, 3, 1, 2, 3}) {
    cluster.Lead(node);
    cluster.RunFor(110 * kSecond);
    EXPECT_EQ(cluster.Served().size(), 2U);
  }
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.Served(), Lines{"1 a=2"});
}

TEST(Compaction, SparesWhatIsYoungerThanTheMinimumLag) {
  ClusterOptions options = CompactedCluster::Options();
  options.config.min_compaction_lag_ms = 100'000;
  options.config.segment_ms = 1000;
  options.config.min_cleanable_dirty_ratio = 0;
  CompactedCluster cluster(options);
  cluster.Write({"a=1", "a=2"});
  cluster.RunFor(60 * kSecond);
  ASSERT_TRUE(cluster.Produce(cluster.Batch({"a=3", "a=4"}, /*timestamp_ms=*/-1)).ok());
  cluster.Compact();
  EXPECT_EQ(cluster.Served().size(), 4U);
  cluster.RunFor(50 * kSecond);
  EXPECT_EQ(cluster.Served(), (Lines{"1 a=2", "2 a=3", "3 a=4"}));
  cluster.RunFor(70 * kSecond);
  EXPECT_EQ(cluster.Served(), Lines{"3 a=4"});
}

TEST(Compaction, RefusesRecordsWithoutKeysAndKeepsThoseThatAreStored) {
  ClusterOptions options = CompactedCluster::Options();
  options.config.compacts = false;
  CompactedCluster cluster(options);
  ASSERT_TRUE(cluster.Produce(BatchOf({"old"})).ok());
  cluster.Write({"a=1", "a=2"});
  const int leader = cluster.AwaitLeader();
  cluster.partition(leader).UpdateConfig(CompactedCluster::Options().config);
  const auto keyless = std::make_shared<std::vector<int32_t>>();
  const auto refused = cluster.Append(leader, {.batch = BatchOf({"x", "y"}), .keyless = keyless});
  EXPECT_EQ(refused->value_or(server::ProduceResult()).error().code, ErrorCode::kInvalidArgument);
  EXPECT_EQ(*keyless, (std::vector{0, 1}));
  EXPECT_EQ(cluster.DeleteRecords(leader, 1).error().code, ErrorCode::kFailedPrecondition);
  cluster.Compact();
  EXPECT_EQ(cluster.Served(), (Lines{"0 (null)=old", "2 a=2"}));
}

TEST(Compaction, ALogMayStartInsideAGap) {
  ClusterOptions options = CompactedCluster::Options();
  options.config.deletes_old = true;
  CompactedCluster cluster(options);
  for (const char* line : {"first=1", "a=1", "a=2", "a=3", "a=4"}) cluster.Write({line});
  cluster.Compact();
  const int leader = cluster.AwaitLeader();
  ASSERT_EQ(cluster.DeleteRecords(leader, 2).value(), 2);
  Status dropped = Error{ErrorCode::kTimeout, "not yet"};
  cluster.partition(leader).replica().DropDeleted([&](const Status& s) { dropped = s; });
  ASSERT_TRUE(cluster.RunUntil([&] { return dropped.ok(); }));
  EXPECT_EQ(cluster.Served(2), Lines{"4 a=4"});
  EXPECT_EQ(cluster.Read(leader, 1).error().code, ErrorCode::kOffsetOutOfRange);
}

TEST(Compaction, SearchesByTimeFindWhatIsLeft) {
  CompactedCluster cluster;
  ASSERT_TRUE(cluster.Produce(cluster.Batch({"b=1"}, 2000)).ok());
  ASSERT_TRUE(cluster.Produce(cluster.Batch({"a=1"}, 9000)).ok());
  ASSERT_TRUE(cluster.Produce(cluster.Batch({"a=2"}, 1000)).ok());
  cluster.Compact();
  const int leader = cluster.AwaitLeader();
  EXPECT_EQ(cluster.ListOffset(leader, server::kMaxTimestampOffset)->offset, 0);
  EXPECT_EQ(cluster.ListOffset(leader, 3000)->offset, -1);
}

TEST(Compaction, AFailureIsNamedAndTriedAgain) {
  CompactedCluster cluster;
  for (int i = 0; i < 60; ++i) cluster.Write({std::to_string(i % 30) + "=x"});
  cluster.scratch(2).SetFull(true);
  cluster.Compact();
  const server::CompactionView view = cluster.View();
  EXPECT_EQ(view.failed_node, NodeId(2));
  EXPECT_EQ(view.waiting_for, std::vector{NodeId(2)});
  EXPECT_TRUE(cluster.partition(2).vitals().cleaning_failed);
  cluster.scratch(2).SetFull(false);
  cluster.RunFor(10 * kSecond);
  EXPECT_EQ(cluster.View().cleaned_everywhere, 60);
  EXPECT_FALSE(cluster.partition(2).vitals().cleaning_failed);
}

TEST(Compaction, AFailureIsNoLongerNamedOnceEntriesWereReplaced) {
  CompactedCluster cluster;
  for (int i = 0; i < 60; ++i) cluster.Write({std::to_string(i % 30) + "=x"});
  cluster.scratch(2).SetFull(true);
  cluster.Compact();
  ASSERT_TRUE(cluster.partition(2).vitals().cleaning_failed);
  std::optional<bool> is_named;
  cluster.executor(2).Post([&, entry = cluster.Rows(2).back()] {
    cluster.partition(2).replica().ReplaceEntries({entry}, [](const Status&) {});
    is_named = cluster.partition(2).vitals().cleaning_failed;
  });
  ASSERT_TRUE(cluster.RunUntil([&] { return is_named.has_value(); }));
  EXPECT_EQ(is_named, false);
}

TEST(Compaction, KeepsItsPace) {
  ClusterOptions options = CompactedCluster::Options();
  options.cleaner.max_bytes_per_second = 10'000;
  CompactedCluster cluster(options);
  for (int i = 0; i < 50; ++i) cluster.Write({"a=" + std::string(1000, 'x')});
  cluster.Compact();
  EXPECT_GE(cluster.View().last_pass_duration_ms, 10'000);
  EXPECT_LT(cluster.View().last_pass_duration_ms, 12'000);
}

TEST(CompactionState, ManyStepsOnlyDelayTheHorizon) {
  server::CompactionState state;
  for (int64_t at = 1; at <= 1000; ++at) {
    state.Apply({.clean_point = at, .cleaned_everywhere = at, .date_ms = at}, 1000);
  }
  for (int64_t date = 0; date <= 1000; ++date) {
    EXPECT_LE(state.CleanedEverywhereBy(date), date);
    EXPECT_GE(state.CleanedEverywhereBy(date), date - 100);
  }
  EXPECT_EQ(state.CleanedEverywhereBy(1000), 1000);
}

TEST(AppendTimes, NeverMakeARecordLookOlder) {
  server::AppendTimes times;
  for (int64_t second = 1; second <= 1000; ++second) times.Note(second * kSecond, second);
  EXPECT_EQ(times.OlderThan(10'000, 1000 * kSecond), 990);
  EXPECT_LE(times.OlderThan(500'000, 1000 * kSecond), 500);
  EXPECT_EQ(times.AgeMsOf(0, 1000 * kSecond), 999'000);
}

}  // namespace
}  // namespace jangada::testing
