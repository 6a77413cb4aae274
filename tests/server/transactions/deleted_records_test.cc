// A trim says where the committed records end that it deletes, so that a reader behind them is not
// said to have missed the markers and aborted records.
#include <gtest/gtest.h>

#include <cstdint>
#include <utility>

#include "tests/server/transactions/transactions_cluster.h"

namespace jangada::server::transactions::testing {
namespace {

class DeletedRecordsTest : public ::testing::Test {
 protected:
  static constexpr GroupId kLog = TransactionsCluster::kFirst;
  static constexpr int64_t kMarkerUs = 20'000;

  /// A transaction of two records, which takes three offsets.
  void Write(bool commit) {
    ASSERT_TRUE(cluster_.Produce(producer_, kLog, {"a", "b"}).ok());
    ASSERT_TRUE(cluster_.End(producer_, commit).ok());
    cluster_.RunFor(kMarkerUs);
  }
  int64_t DeletedRecordsEnd() {
    const auto listed = cluster_.Await(TransactionsCluster::Begin<Result<ListedOffset>>(
        [&](auto done) { cluster_.partition(kLog).ListOffset(kEarliestOffset, std::move(done)); }));
    return listed.value().deleted_records_end_offset;
  }
  /// Returns DeletedRecordsEnd.
  int64_t Trim(int64_t offset) {
    const auto start = cluster_.Await(TransactionsCluster::Begin<Result<int64_t>>(
        [&](auto done) { cluster_.partition(kLog).DeleteRecords(offset, std::move(done)); }));
    EXPECT_EQ(start.value(), offset);
    return DeletedRecordsEnd();
  }

  TransactionsCluster cluster_;
  Producer producer_ = cluster_.Init("x");
};

TEST_F(DeletedRecordsTest, TheyEndBeforeTheMarkersAndAbortedRecordsThatFollowThem) {
  Write(true);
  for (int aborts = 0; aborts < 30; ++aborts) Write(false);
  Write(true);  // from offset 93 on
  Write(true);
  EXPECT_EQ(Trim(1), 1);  // inside a batch
  EXPECT_EQ(Trim(90), 2);
  EXPECT_EQ(Trim(93), 2);
  EXPECT_EQ(Trim(96), 95);
  EXPECT_EQ(Trim(99), 98);
}

TEST_F(DeletedRecordsTest, EveryReplicaKnowsItAlsoFromACheckpoint) {
  Write(true);
  Write(false);
  EXPECT_EQ(Trim(6), 2);
  Write(true);
  for (int node = 1; node <= TransactionsCluster::kNodes; ++node) {
    cluster_.MoveLeader(kLog, node);
    EXPECT_EQ(DeletedRecordsEnd(), 2);
    cluster_.partition(kLog).replica().TakeCheckpoint(nullptr);
    cluster_.RunFor(kMarkerUs);
  }
  for (int node = 1; node <= TransactionsCluster::kNodes; ++node) cluster_.Crash(node);
  for (int node = 1; node <= TransactionsCluster::kNodes; ++node) cluster_.Start(node);
  EXPECT_EQ(DeletedRecordsEnd(), 2);
}

TEST_F(DeletedRecordsTest, ThoseOfAnOpenTransactionCount) {
  Write(true);
  ASSERT_TRUE(cluster_.Produce(producer_, kLog, {"open"}).ok());
  EXPECT_EQ(Trim(4), 4);
}

}  // namespace
}  // namespace jangada::server::transactions::testing
