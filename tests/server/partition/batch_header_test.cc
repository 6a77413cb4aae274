// The max timestamp in a batch's header is its client's claim: sarama before 1.45.1 leaves it at
// -1.
#include <gtest/gtest.h>

#include <string>

#include "server/partition/retention.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

class BatchHeaderTest : public ::testing::Test {
 protected:
  static constexpr int64_t kRetentionMs = 60'000;

  BatchHeaderTest() { cluster_.AwaitLeader(); }

  int64_t NowMs() { return cluster_.executor(1).WallNowMs(); }
  void Wait(int64_t seconds) { cluster_.RunFor(seconds * TestCluster::kSecond); }
  server::Partition& Leader() { return cluster_.partition(cluster_.AwaitLeader()); }

  /// Two records with one key, the newer of which comes first.
  static Bytes Claiming(int64_t claim_ms, int64_t newest_ms, Compression compression = {}) {
    storage::BatchBuilder builder(compression);
    builder.Add({.timestamp_ms = newest_ms, .key = "k", .value = "new"});
    builder.Add({.timestamp_ms = newest_ms - 5, .key = "k", .value = "old"});
    return Bytes(storage::WithMaxTimestamp(std::string(builder.Build().value().view()), claim_ms));
  }
  /// As a leader below feature level 11 does.
  void StoreUncorrected(const Bytes& batch) {
    Leader().replica().Append(raft::EntryType::kRecords, batch, 2,
                              [](const auto& proposed) { EXPECT_TRUE(proposed.ok()); });
    Wait(1);
  }

  TestCluster cluster_{
      {.config = {.retention_ms = kRetentionMs}, .headers_true_from_ms = INT64_MAX}};
};

TEST_F(BatchHeaderTest, RecordsAreFoundByTimeWhateverTheHeaderClaims) {
  for (const Compression compression : {Compression::kNone, Compression::kZstd}) {
    for (const int64_t claim_ms : {int64_t{-1}, NowMs() - 1000, NowMs() * 1000}) {
      Wait(1);
      const int64_t now_ms = NowMs();
      const auto produced = cluster_.Produce(Claiming(claim_ms, now_ms, compression));
      ASSERT_TRUE(produced.ok()) << produced.error();
      for (const int64_t query : {now_ms, server::kMaxTimestampOffset}) {
        const auto found = cluster_.ListOffset(cluster_.Leader(), query);
        ASSERT_TRUE(found.ok()) << found.error();
        EXPECT_EQ(found->offset, produced->base_offset) << claim_ms;
      }
    }
  }
  EXPECT_EQ(cluster_.ReadAll(cluster_.Leader()).value().size(), 12U);  // it checks the CRCs
}

TEST_F(BatchHeaderTest, RecordsExpireByTheirOwnTimestamps) {
  ASSERT_TRUE(cluster_.Produce(Claiming(-1, NowMs())).ok());
  Wait(50);
  EXPECT_EQ(Leader().log_start_offset(), 0);
  Wait(20);
  EXPECT_EQ(Leader().log_start_offset(), 2);
}

TEST_F(BatchHeaderTest, AStoredBatchWithAWrongHeaderStaysForItsRetention) {
  ASSERT_TRUE(cluster_.Produce(BatchOf({"about to expire"}, NowMs() - 55'000)).ok());
  StoreUncorrected(Claiming(-1, NowMs(), Compression::kZstd));
  Wait(50);
  EXPECT_EQ(Leader().log_start_offset(), 1);
  Wait(20);
  EXPECT_EQ(Leader().log_start_offset(), 3);
}

TEST_F(BatchHeaderTest, StoredBatchesWithWrongHeadersAreFoundByTime) {
  StoreUncorrected(Claiming(-1, NowMs()));
  const int64_t since_ms = NowMs();
  for (int i = 0; i < 10; ++i) StoreUncorrected(Claiming(-1, NowMs()));
  EXPECT_EQ(cluster_.ListOffset(cluster_.Leader(), since_ms).value().offset, 2);
  ASSERT_TRUE(cluster_.Produce(Claiming(-1, NowMs())).ok());
  EXPECT_EQ(cluster_.ListOffset(cluster_.Leader(), since_ms).value().offset, 2);
  EXPECT_EQ(cluster_.ListOffset(cluster_.Leader(), NowMs() + 1).value().offset, -1);
}

TEST_F(BatchHeaderTest, AStoredBatchWithAWrongHeaderIsSparedForTheMinimumLag) {
  ASSERT_TRUE(cluster_.Produce(Claiming(-1, NowMs() - 2 * kRetentionMs)).ok());
  for (int i = 0; i < 2; ++i) StoreUncorrected(Claiming(NowMs() - 2 * kRetentionMs, NowMs()));
  server::TopicConfig config;
  config.compacts = true;
  config.deletes_old = false;
  config.min_compaction_lag_ms = kRetentionMs;
  for (const int node : {1, 2, 3}) cluster_.partition(node).UpdateConfig(config);
  int64_t clean_point = -1;
  Leader().Compact([&](const Result<int64_t>& done) { clean_point = done.ok() ? *done : -2; });
  ASSERT_TRUE(cluster_.RunUntil([&] { return clean_point != -1; }));
  EXPECT_EQ(clean_point, 2);
}

TEST(HeadersMayUnderstate, ForOneRetentionPeriodAfterLeadersBeganToCorrectThem) {
  constexpr int64_t kBeganMs = 1'000'000'000;
  constexpr int64_t kEndMs = kBeganMs + server::kBelievedAheadMs + 500;
  EXPECT_TRUE(server::HeadersMayUnderstate(500, kEndMs - 1, kBeganMs));
  EXPECT_FALSE(server::HeadersMayUnderstate(500, kEndMs, kBeganMs));
  EXPECT_TRUE(server::HeadersMayUnderstate(500, kEndMs, INT64_MAX));
}

}  // namespace
}  // namespace jangada::testing
