// Whose a lock is: through a planned move of the leader, and between the streams of one worker. One
// partition of a queue on three nodes, in virtual time.
#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

class QueueHandover : public ::testing::Test {
 protected:
  using Type = server::AcknowledgeType;

  static server::QueueWorkerRef Stream(int64_t stream) { return {"q", "grpc", {}, stream}; }

  Offsets Take(int64_t stream, int64_t most) {
    const auto acquire = [&](auto& queues, auto done) {
      queues.Acquire({Stream(stream), most}, done);
    };
    return OffsetsOf(queue_.Await<server::AcquiredRecords>(acquire).value());
  }
  /// Whether the stream's worker held the records.
  bool Settle(int64_t stream, const server::Acknowledgement& one) {
    const auto settle = [&](auto& queues, auto done) {
      queues.Acknowledge({Stream(stream), {one}}, done);
    };
    return queue_.Await<server::Acknowledged>(settle).value().not_held.empty();
  }
  int Successor() { return (queue_.AwaitOpen() % 3) + 1; }
  void BeginTransfer(int to) {
    ASSERT_TRUE(queue_.partition(queue_.Leader()).replica().TransferLeadership(NodeId(to)).ok());
  }
  void MoveLeader() {
    const int successor = Successor();
    BeginTransfer(successor);
    ASSERT_TRUE(queue_.RunUntil([&] { return queue_.Leader() == successor; }));
  }

  QueueCluster queue_;
};

TEST_F(QueueHandover, AGrpcWorkerKeepsItsLocksThroughPlannedMovesAndAKafkaWorkerDoesNot) {
  queue_.Add(3);
  ASSERT_EQ(Take(1, 2), Span(0, 2));
  ASSERT_EQ(queue_.Take("kafka", 1), Offsets{2});
  MoveLeader();
  EXPECT_EQ(queue_.Drain(), Offsets{2});
  EXPECT_TRUE(Settle(1, {{0, 1}, Type::kAccept}));
  MoveLeader();
  EXPECT_TRUE(queue_.Drain().empty());
  EXPECT_TRUE(Settle(1, {{1, 2}, Type::kAccept}));
}

TEST_F(QueueHandover, AnInheritedLockRunsOutInTimeAndCostsADeliveryOnlyIfItWasRenewed) {
  queue_.Add(2);
  ASSERT_EQ(Take(1, 2), Span(0, 2));
  queue_.RunFor(20 * TestCluster::kSecond);
  MoveLeader();
  ASSERT_TRUE(Settle(1, {{1, 2}, Type::kRenew}));
  queue_.RunFor(11 * TestCluster::kSecond);
  const server::AcquiredRecords unrenewed = queue_.Acquire("other", 2).value();
  ASSERT_EQ(OffsetsOf(unrenewed), Offsets{0});
  EXPECT_EQ(unrenewed.ranges.at(0).delivery_count, 1);
  queue_.RunFor(20 * TestCluster::kSecond);
  EXPECT_EQ(queue_.Acquire("other", 2).value().ranges.at(0).delivery_count, 2);
}

TEST_F(QueueHandover, AfterATransferThatFailsTheLeaderServesOnAndItsLocksInTheLogAreVoid) {
  queue_.Add(2);
  ASSERT_EQ(Take(1, 1), Offsets{0});
  const int leader = queue_.AwaitOpen();
  const int successor = Successor();
  queue_.Crash(successor);
  BeginTransfer(successor);
  queue_.RunFor(10 * TestCluster::kSecond);
  ASSERT_EQ(queue_.Leader(), leader);
  EXPECT_EQ(queue_.Drain(), Offsets{1});
  queue_.RestartAll();
  EXPECT_EQ(queue_.Drain(), Offsets{0});
}

TEST_F(QueueHandover, ANodeThatWakesFromAPauseFailsNoJobThatItsWorkerHasTakenElsewhere) {
  queue_.Add(2);
  ASSERT_EQ(Take(1, 2), Span(0, 2));
  ASSERT_TRUE(Settle(2, {{0, 1}, Type::kRenew}));
  EXPECT_FALSE(Settle(1, {.offsets = {0, 1}, .type = Type::kReturn, .is_by_node = true}));
  EXPECT_TRUE(Settle(1, {.offsets = {1, 2}, .type = Type::kReturn, .is_by_node = true}));
  EXPECT_EQ(queue_.Drain(), Offsets{1});
}

TEST_F(QueueHandover, ASettlementOfAnEarlierDeliveryLeavesTheLaterOneAlone) {
  queue_.Add(1);
  ASSERT_EQ(Take(1, 1), Offsets{0});
  const server::Acknowledgement retry{
      .offsets = {0, 1}, .type = Type::kRelease, .delivery_count = 1};
  ASSERT_TRUE(Settle(1, retry));
  ASSERT_EQ(Take(1, 1), Offsets{0});
  EXPECT_FALSE(Settle(1, retry));
  EXPECT_TRUE(Settle(1, {.offsets = {0, 1}, .type = Type::kAccept, .delivery_count = 2}));
}

}  // namespace
}  // namespace jangada::testing
