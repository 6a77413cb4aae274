// The metrics of a node by name: whatever the numbers are, a scraper can read them, and their
// number is bounded.
#include "server/monitoring/families.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/server/monitoring/strict_parser.h"

namespace jangada::server {
namespace {

using ::testing::IsEmpty;
using testing::ParsedScrape;
using testing::ParseStrictly;

/// A node of a cluster of three, with `partitions` replicas, and something in every place.
NodeStats Sample(int partitions) {
  NodeStats stats;
  stats.node = NodeId(1);
  stats.connections = {{"grpc", 3}, {"http", 1}, {"peer", 6}};
  stats.cluster.nodes = 3;
  stats.cluster.live_nodes = 2;
  stats.shards.resize(2);
  stats.replicas.peers = {{NodeId(2), {.replicas = 5, .max_lag_entries = 7}}, {NodeId(3), {}}};
  stats.replicas.Count({.open_transactions = 2, .oldest_transaction_us = 2'500'000});
  stats.replicas.Count({.open_transactions = 1, .oldest_transaction_us = 1'000'000});
  stats.replicas.Count({.dirty_bytes = 5, .cleaning_pending_us = 500'000, .last_cleaned_ms = 2000});
  stats.replicas.Count({.dirty_bytes = 6, .last_cleaned_ms = 1000, .cleaning_failed = true});
  stats.transport.peers = {{NodeId(2), {.connected = 3, .sent_bytes = 9}}, {NodeId(3), {}}};
  MethodStats method{.service = "Log", .method = "Produce"};
  method.by_code[0] = 5;
  method.by_code[5] = 1;
  method.latency.buckets[3] = 6;
  stats.grpc.methods = {method};
  stats.kafka.requests = {{.request = "Fetch", .latency = method.latency, .errors = 2}};
  stats.grpc.groups = {
      {.group = "readers", .complete = true, .records = 5, .ms = 1'500, .missed_records = 3},
      {.group = "partly known", .records = 7, .ms = 1'000}};
  for (int i = 0; i < partitions; ++i) {
    stats.replicas.partitions.push_back({.topic = "t", .partition = i, .compacted = true});
  }
  return stats;
}

size_t SeriesOf(const ParsedScrape& scrape) {
  size_t count = 0;
  for (const auto& [name, family] : scrape.families) count += family.series.size();
  return count;
}

TEST(FamiliesTest, AScraperCanReadThem) {
  const ParsedScrape scrape = ParseStrictly(Expose(FamiliesOf(Sample(3))));
  EXPECT_THAT(scrape.problems, IsEmpty());
  EXPECT_EQ(scrape.Value("jangada_nodes{state=\"dead\"}"), 1);
  EXPECT_EQ(scrape.Value("jangada_peer_max_lag_entries{peer=\"2\"}"), 7);
  EXPECT_EQ(scrape.Value("jangada_peer_sent_bytes_total{peer=\"2\"}"), 9);
  EXPECT_EQ(scrape.Value("jangada_grpc_requests_total{code=\"NOT_FOUND\",method=\"Produce\","
                         "service=\"Log\"}"),
            1);
  EXPECT_EQ(scrape.Value("jangada_open_transactions"), 3);
  EXPECT_EQ(scrape.Value("jangada_oldest_transaction_seconds"), 2.5);
  EXPECT_EQ(scrape.Value("jangada_compaction_dirty_bytes"), 11);
  EXPECT_EQ(scrape.Value("jangada_compaction_pending_seconds"), 0.5);
  EXPECT_EQ(scrape.Value("jangada_compaction_last_pass_timestamp_seconds"), 2);
  EXPECT_EQ(scrape.Value("jangada_compaction_failed_replicas"), 1);
  EXPECT_EQ(scrape.Value("jangada_groups"), 2);
  EXPECT_EQ(scrape.Value("jangada_groups_lag_records"), 12);
  EXPECT_EQ(scrape.Value("jangada_groups_lag_seconds"), 1.5);
  EXPECT_EQ(scrape.Value("jangada_groups_missed_records"), 3);
  EXPECT_EQ(scrape.Value("jangada_group_missed_records{group=\"readers\"}"), 3);
  EXPECT_EQ(scrape.Value("jangada_group_lag_seconds{group=\"readers\"}"), 1.5);
  EXPECT_EQ(scrape.Value("jangada_kafka_requests_total{request=\"Fetch\"}"), 6);
  EXPECT_EQ(scrape.Value("jangada_kafka_request_errors_total{request=\"Fetch\"}"), 2);
}

TEST(FamiliesTest, SumsOverGroupsIncludeThoseWithoutASeries) {
  NodeStats stats = Sample(3);
  stats.grpc.unnamed_groups = {.groups = 10, .records = 100, .ms = 9'000, .missed_records = 30};
  const ParsedScrape scrape = ParseStrictly(Expose(FamiliesOf(stats)));
  EXPECT_EQ(scrape.Value("jangada_groups"), 12);
  EXPECT_EQ(scrape.Value("jangada_groups_lag_records"), 112);
  EXPECT_EQ(scrape.Value("jangada_groups_lag_seconds"), 9);
  EXPECT_EQ(scrape.Value("jangada_groups_missed_records"), 33);
}

TEST(FamiliesTest, SumsOverGroupsAreAbsentWhileTheGroupsAreNotKnown) {
  NodeStats stats = Sample(3);
  stats.grpc.groups.clear();
  EXPECT_NE(Expose(FamiliesOf(stats)).find("\njangada_groups_lag_seconds 0"), std::string::npos);
  stats.grpc.knows_groups = false;
  const std::string text = Expose(FamiliesOf(stats));
  EXPECT_THAT(ParseStrictly(text).problems, IsEmpty());
  for (const std::string suffix : {"", "_lag_records", "_lag_seconds", "_missed_records"}) {
    EXPECT_EQ(text.find("\njangada_groups" + suffix + " "), std::string::npos) << suffix;
  }
}

TEST(FamiliesTest, WithoutPerPartitionTheirNumberDoesNotGrowWithPartitions) {
  const size_t few = SeriesOf(ParseStrictly(Expose(FamiliesOf(Sample(1)))));
  EXPECT_EQ(SeriesOf(ParseStrictly(Expose(FamiliesOf(Sample(500))))), few);
  NodeStats asked = Sample(500);
  asked.per_partition = true;
  EXPECT_EQ(SeriesOf(ParseStrictly(Expose(FamiliesOf(asked)))), few + 7 * 500);
}

TEST(FamiliesTest, ThrottledClientsHaveOneSeriesEachUnlessNamesAreHidden) {
  NodeStats stats = Sample(1);
  const size_t without = SeriesOf(ParseStrictly(Expose(FamiliesOf(stats))));
  stats.quotas.throttled = {{.account = {"alice"}, .bytes = 7},
                            {.account = {"alice", ""}, .bytes = 1},
                            {.account = {.client_id = "\xff\"\n"}}};
  const auto scrape = ParseStrictly(Expose(FamiliesOf(stats)));
  EXPECT_THAT(scrape.problems, IsEmpty());
  EXPECT_EQ(scrape.Sum("jangada_quota_client_bytes_total"), 7);
  EXPECT_EQ(SeriesOf(scrape), without + 6);
  stats.names_clients = false;
  EXPECT_EQ(SeriesOf(ParseStrictly(Expose(FamiliesOf(stats)))), without);
}

TEST(FamiliesTest, TheBackupHasSeriesOnlyWithABucketAndItsAgeOnlyOnceItIsKnown) {
  NodeStats stats = Sample(1);
  EXPECT_THAT(Expose(FamiliesOf(stats)), ::testing::Not(::testing::HasSubstr("\njangada_backup")));
  stats.backup = BackupStats{.bucket_bytes = 7, .requests = {.lists = 3}};
  EXPECT_THAT(Expose(FamiliesOf(stats)),
              ::testing::Not(::testing::HasSubstr("\njangada_backup_age")));
  stats.backup->age_ms = 2'500;
  const auto scrape = ParseStrictly(Expose(FamiliesOf(stats)));
  EXPECT_EQ(scrape.Value("jangada_backup_age_seconds"), 2.5);
  EXPECT_EQ(scrape.Value("jangada_backup_stored_bytes"), 7);
  EXPECT_EQ(scrape.Value("jangada_bucket_requests_total{kind=\"list\"}"), 3);
}

TEST(FamiliesTest, TheSameFamiliesAreThereWhenThereIsNothingToCount) {
  std::set<std::string> full, empty;
  for (const Family& family : FamiliesOf(Sample(0))) full.insert(family.name());
  for (const Family& family : FamiliesOf(NodeStats())) empty.insert(family.name());
  EXPECT_EQ(full, empty);
}

TEST(FamiliesTest, OursBearOurNameAndTheProcessesTheUsualOnes) {
  for (const Family& family : FamiliesOf(Sample(0))) {
    EXPECT_TRUE(family.name().starts_with("jangada_") || family.name().starts_with("process_"))
        << family.name();
    EXPECT_TRUE(family.help().ends_with(".")) << family.name();
  }
}

}  // namespace
}  // namespace jangada::server
