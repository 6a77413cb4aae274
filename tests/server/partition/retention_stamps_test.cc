// Retention by time where records are stamped far ahead: in microseconds, say. They are refused by
// default; those that are in the log already, or that the topic wants, must hold back no others.
#include <gtest/gtest.h>

#include <limits>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

class RetentionStampsTest : public ::testing::Test {
 protected:
  static server::TopicConfig AnyStampForAMinute() {
    server::TopicConfig config;
    config.retention_ms = 60'000;
    config.timestamp_after_max_ms = std::numeric_limits<int64_t>::max();
    return config;
  }
  /// Records of 10 KB, so that several sparse rows come of them.
  void Produce(int count, int64_t stamp_factor = 1) {
    for (int i = 0; i < count; ++i) {
      const int64_t now_ms = cluster_.executor(1).WallNowMs();
      cluster_.Produce(BatchOf({std::string(10'000, 'x')}, now_ms * stamp_factor)).value();
    }
  }
  int64_t LogStart() { return cluster_.partition(cluster_.AwaitLeader()).log_start_offset(); }

  TestCluster cluster_{{.config = AnyStampForAMinute()}};
};

TEST_F(RetentionStampsTest, ARecordStampedFarAheadHoldsBackNothingBehindIt) {
  Produce(3);
  Produce(1, 1000);
  Produce(16);
  cluster_.RunFor(30 * kSecond);
  Produce(20);
  cluster_.RunFor(25 * kSecond);
  EXPECT_EQ(LogStart(), 0);
  cluster_.RunFor(15 * kSecond);  // the first are 70 s old, the others 40 s
  EXPECT_EQ(LogStart(), 20);
  cluster_.RunFor(30 * kSecond);
  EXPECT_EQ(LogStart(), 40);
  for (const int node : {1, 2, 3}) EXPECT_EQ(cluster_.partition(node).log_start_offset(), 40);
  // It is gone, but every later row still tells its time as the newest.
  Produce(20);
  cluster_.RunFor(50 * kSecond);
  EXPECT_EQ(LogStart(), 40);
  cluster_.RunFor(20 * kSecond);
  EXPECT_EQ(LogStart(), 60);
}

TEST_F(RetentionStampsTest, ALaterLeaderGoesOnWithIt) {
  Produce(1, 1000);
  Produce(10);
  cluster_.RunFor(30 * kSecond);
  cluster_.Crash(cluster_.Leader());
  cluster_.RunFor(20 * kSecond);
  EXPECT_EQ(LogStart(), 0);
  cluster_.RunFor(20 * kSecond);
  EXPECT_EQ(LogStart(), 11);
}

TEST_F(RetentionStampsTest, RecordsThatSayNothingOfTheirAgeGoWithTheNextThatDoes) {
  Produce(10, 1000);
  cluster_.RunFor(100 * kSecond);
  EXPECT_EQ(LogStart(), 0);
  Produce(1);
  Produce(2, 1000);
  cluster_.RunFor(50 * kSecond);
  EXPECT_EQ(LogStart(), 0);
  cluster_.RunFor(20 * kSecond);
  EXPECT_EQ(LogStart(), 11);
}

}  // namespace
}  // namespace jangada::testing
