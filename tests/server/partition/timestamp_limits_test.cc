// How far the timestamps of producers may lie from the leader's clock.
#include "server/partition/timestamp_limits.h"

#include <gtest/gtest.h>

#include <limits>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kForEver = std::numeric_limits<int64_t>::max();

class StampLimitsTest : public ::testing::Test {
 protected:
  /// The places of the records that are refused; empty: the batch was taken.
  std::vector<int32_t> Refused(const server::TopicConfig& config, const std::vector<int64_t>& ahead,
                               Compression compression = Compression::kNone) {
    cluster_.partition(1).UpdateConfig(config);
    storage::BatchBuilder builder(compression);
    for (const int64_t ms : ahead) {
      builder.Add({.timestamp_ms = cluster_.executor(1).WallNowMs() + ms, .value = "v"});
    }
    return RefusedOf(builder.Build().value());
  }
  std::vector<int32_t> RefusedOf(const Bytes& batch) {
    cluster_.AwaitLeader();
    const auto places = std::make_shared<std::vector<int32_t>>();
    const auto answer =
        cluster_.Append(1, server::ProduceRequest{.where = {}, .batch = batch, .mistimed = places});
    EXPECT_TRUE(cluster_.RunUntil([&] { return answer->has_value(); }));
    EXPECT_EQ((**answer).ok(), places->empty());
    if (!(**answer).ok()) error_ = (**answer).error();
    return *places;
  }

  using Places = std::vector<int32_t>;
  TestCluster cluster_{{.nodes = 1}};
  Error error_;
};

TEST_F(StampLimitsTest, ByDefaultAnHourAheadIsTheLimitAndThePastHasNone) {
  EXPECT_EQ(Refused({}, {0, kHourMs - 1000, -30 * 365 * 24 * kHourMs}), Places());
  EXPECT_EQ(Refused({}, {0, kHourMs + 1000, 0, 2 * kHourMs}), (Places{1, 3}));
  EXPECT_EQ(error_.code, ErrorCode::kInvalidArgument);
  EXPECT_NE(error_.message.find("record 1 of the batch"), std::string::npos) << error_;
  EXPECT_NE(error_.message.find("message.timestamp.after.max.ms is 3600000"), std::string::npos);
  EXPECT_EQ(cluster_.partition(1).high_watermark(), 3) << "all of a batch or nothing";
}

TEST_F(StampLimitsTest, CompressedRecordsAreLookedAtToo) {
  EXPECT_EQ(Refused({}, {0, 2 * kHourMs}, Compression::kZstd), Places{1});
}

TEST_F(StampLimitsTest, TheTopicSetsBothLimits) {
  const server::TopicConfig strict{.timestamp_after_max_ms = 1000, .timestamp_before_max_ms = 5000};
  EXPECT_EQ(Refused(strict, {900, 2000, -4000, -6000}), (Places{1, 3}));
  EXPECT_EQ(Refused(strict, {-6000}), Places{0});
  EXPECT_NE(error_.message.find("message.timestamp.before.max.ms is 5000"), std::string::npos);
  EXPECT_EQ(Refused({.timestamp_after_max_ms = kForEver}, {50'000 * 365 * 24 * kHourMs}), Places());
}

TEST_F(StampLimitsTest, WhereTheLeaderStampsTheProducersStampsDoNotMatter) {
  EXPECT_EQ(Refused({.timestamp_type = server::TimestampType::kLogAppendTime,
                     .timestamp_before_max_ms = 0},
                    {2 * kHourMs, -2 * kHourMs}),
            Places());
}

TEST_F(StampLimitsTest, ARecordWithoutATimestampHasNoneToBeWrong) {
  cluster_.partition(1).UpdateConfig({.timestamp_before_max_ms = 0});
  EXPECT_EQ(RefusedOf(BatchOf({"v"}, -1)), Places());
}

TEST_F(StampLimitsTest, TheRecordsAreJudgedNotTheHeader) {
  const int64_t now_ms = cluster_.executor(1).WallNowMs();
  const auto claiming = [](int64_t claim_ms, int64_t stamp_ms) {
    return Bytes(storage::WithMaxTimestamp(std::string(BatchOf({"v"}, stamp_ms).view()), claim_ms));
  };
  EXPECT_EQ(RefusedOf(claiming(1000 * now_ms, now_ms)), Places());
  EXPECT_EQ(RefusedOf(claiming(now_ms, 1000 * now_ms)), Places{0});
}

}  // namespace
}  // namespace jangada::testing
