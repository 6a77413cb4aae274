// A topic's compression.type: what it does to the batches that producers send.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

class CompressionTest : public ::testing::TestWithParam<Compression> {
 protected:
  static constexpr int32_t kRecords = 50;

  CompressionTest() { cluster_.AwaitLeader(); }

  static Bytes Repetitive(Compression sent_as = Compression::kNone, char letter = 'x') {
    storage::BatchBuilder builder(sent_as);
    builder.SetProducer(7, 0, 0);
    for (int32_t i = 0; i < kRecords; ++i) builder.Add({.value = std::string(200, letter)});
    return builder.Build().value();
  }

  storage::BatchHeader Stored() {
    const server::FetchResult read = cluster_.Read(cluster_.Leader(), 0).value();
    return storage::CheckFrame(read.batches.at(0).bytes.view()).value();
  }

  TestCluster cluster_{{.config = {.retention_ms = -1, .compression = GetParam()}}};
};

TEST_P(CompressionTest, APlainBatchIsStoredInTheTopicsCodec) {
  ASSERT_TRUE(cluster_.Produce(Repetitive()).ok());
  EXPECT_EQ(Stored().compression(), GetParam());
  EXPECT_LT(Stored().size(), Repetitive().size() / 5);
  EXPECT_EQ(cluster_.ReadAll(cluster_.Leader()).value(),
            std::vector<std::string>(kRecords, std::string(200, 'x')));
}

TEST_P(CompressionTest, ARetryIsStillADuplicateAndOtherRecordsAreNot) {
  ASSERT_TRUE(cluster_.Produce(Repetitive()).ok());
  EXPECT_TRUE(cluster_.Produce(Repetitive()).value().duplicate);
  EXPECT_FALSE(cluster_.Produce(Repetitive(Compression::kNone, 'y')).ok());
  EXPECT_EQ(cluster_.ReadAll(cluster_.Leader()).value().size(), size_t{kRecords});
}

TEST_P(CompressionTest, ACompressedBatchKeepsItsCodec) {
  const Bytes sent = Repetitive(Compression::kLz4);
  ASSERT_TRUE(cluster_.Produce(sent).ok());
  EXPECT_EQ(Stored().crc, storage::ReadBatchHeader(sent.view()).value().crc);
}

TEST_P(CompressionTest, ABatchThatWouldGrowStaysPlain) {
  ASSERT_TRUE(cluster_.Produce(BatchOf({"short"})).ok());
  EXPECT_EQ(Stored().compression(), Compression::kNone);
}

INSTANTIATE_TEST_SUITE_P(Codecs, CompressionTest,
                         ::testing::Values(Compression::kGzip, Compression::kSnappy,
                                           Compression::kLz4, Compression::kZstd));

}  // namespace
}  // namespace jangada::testing
