// Damaged entries within a log: each is replaced by a peer's copy, nothing else is touched, and
// what has no sound copy costs only itself.
#include <gtest/gtest.h>

#include <algorithm>

#include "server/replication/repair_calls.h"
#include "server/replication/replica.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/partition/test_cluster.h"
#include "tests/server/replication/big_records.h"

namespace jangada::testing {
namespace {

constexpr GroupId kGroup = TestCluster::kGroup;

/// Three replicas of 20 records, of which the caches hold the last two.
class RepairerTest : public ::testing::Test {
 protected:
  explicit RepairerTest(const ClusterOptions& options = {.cache_bytes = 30'000})
      : cluster_(options) {
    ProduceBigs(&cluster_, 0, 20);
    AwaitConvergence(&cluster_);
    leader_ = cluster_.Leader();
    follower_ = OtherThan(leader_);
    third_ = 6 - leader_ - follower_;
    first_record_ = Status(leader_).last.index - 19;
  }

  raft::RaftStatus Status(int node) { return cluster_.partition(node).replica().status(); }
  storage::DamageTable::Totals Totals(int node) { return cluster_.store(node).damage().totals(); }
  void Rot(int node, int offset) { cluster_.store(node).Rot(kGroup, first_record_ + offset); }
  bool BecomesSound(int node) {
    return cluster_.RunUntil([&] { return cluster_.store(node).rotten(kGroup) == 0; });
  }
  /// As a consumer, which tries again while it is told to.
  Result<server::FetchResult> Fetch(int64_t offset) {
    for (int tries = 0; tries < 100; ++tries) {
      auto fetched = cluster_.Read(cluster_.AwaitLeader(), offset, 1);
      if (fetched.ok() || fetched.error().code != ErrorCode::kUnavailable) return fetched;
      cluster_.RunFor(kSecond / 10);
    }
    return Error{ErrorCode::kTimeout, "the records stayed unavailable"};
  }
  void RestartAll() {
    for (int node = 1; node <= 3; ++node) cluster_.Crash(node);
    for (int node = 1; node <= 3; ++node) cluster_.Start(node, {1, 2, 3});
  }

  TestCluster cluster_;
  int leader_ = 0;
  int follower_ = 0;
  int third_ = 0;
  raft::Index first_record_ = 0;
};

TEST_F(RepairerTest, ALeaderRepairsWhatAReadFindsAndGoesOnLeading) {
  const raft::Term term = Status(leader_).term;
  Rot(leader_, 6);
  EXPECT_EQ(cluster_.Read(leader_, 6).error().code, ErrorCode::kUnavailable);
  ASSERT_TRUE(Fetch(6).ok());
  EXPECT_EQ(cluster_.ReadAll(leader_).value(), Bigs(0, 20));
  EXPECT_EQ(Status(leader_).term, term);
  EXPECT_EQ(Totals(leader_).repaired, 1U);
  EXPECT_LT(Totals(leader_).repaired_bytes, 11'000U);
}

TEST_F(RepairerTest, ASearchByTimeFindsDamageToo) {
  Rot(leader_, 6);
  EXPECT_EQ(cluster_.ListOffset(leader_, INT64_MAX).error().code, ErrorCode::kUnavailable);
  EXPECT_TRUE(BecomesSound(leader_));
}

TEST_F(RepairerTest, OneSoundCopyOfEachRecordIsEnough) {
  for (int offset = 0; offset < 20; ++offset) {
    for (int node = 1; node <= 3; ++node) {
      if (offset % 3 + 1 != node) Rot(node, offset);
    }
  }
  RestartAll();
  for (int node = 1; node <= 3; ++node) ASSERT_TRUE(BecomesSound(node)) << node;
  for (int node = 1; node <= 3; ++node) EXPECT_EQ(ReadAllFrom(&cluster_, node, 0), Bigs(0, 20));
}

TEST_F(RepairerTest, ARepairNeedsNoLeader) {
  cluster_.Isolate(leader_);
  cluster_.Crash(leader_);
  Rot(follower_, 6);
  cluster_.Scrub(follower_);
  ASSERT_TRUE(BecomesSound(follower_));
  EXPECT_EQ(cluster_.Leader(), 0);
}

TEST_F(RepairerTest, ASilentPeerDelaysARepairByASecond) {
  cluster_.CutOneWay(std::min(follower_, third_), leader_);  // that one is asked first
  Rot(leader_, 6);
  cluster_.Scrub(leader_);
  const auto is_sound = [this] { return cluster_.store(leader_).rotten(kGroup) == 0; };
  EXPECT_FALSE(cluster_.RunUntil(is_sound, kSecond / 2));
  EXPECT_TRUE(cluster_.RunUntil(is_sound, kSecond));
}

TEST_F(RepairerTest, ADamagedReplicaVotes) {
  cluster_.Crash(leader_);
  for (const int node : {follower_, third_}) {
    Rot(node, 6);
    cluster_.Scrub(node);
  }
  cluster_.AwaitLeader();
  EXPECT_EQ(cluster_.Produce(BatchOf({"more"})).value().base_offset, 20);
}

TEST_F(RepairerTest, NothingIsLostWhileAMemberHasNotAnswered) {
  cluster_.Crash(third_);
  for (const int node : {leader_, follower_}) Rot(node, 6);
  EXPECT_EQ(Fetch(6).error().code, ErrorCode::kTimeout);
  EXPECT_TRUE(Fetch(7).ok());
  EXPECT_EQ(Totals(leader_).lost, 0U);
  cluster_.Start(third_, {1, 2, 3});
  EXPECT_TRUE(Fetch(6).ok());
  EXPECT_TRUE(BecomesSound(follower_));
}

TEST_F(RepairerTest, ARecordWithoutASoundCopyCostsOnlyItself) {
  for (int node = 1; node <= 3; ++node) Rot(node, 6);
  for (const bool restarted : {false, true}) {
    SCOPED_TRACE(restarted);
    const auto lost = Fetch(6);
    ASSERT_EQ(lost.error().code, ErrorCode::kDataCorrupt);
    EXPECT_NE(lost.error().message.find("offsets 6 to 6"), std::string::npos) << lost.error();
    EXPECT_TRUE(Fetch(5).ok());
    EXPECT_EQ(cluster_.ReadAll(cluster_.Leader(), 7).value(), Bigs(7, 20));
    RestartAll();
  }
  EXPECT_EQ(cluster_.Produce(BatchOf({"more"})).value().base_offset, 20);
}

TEST_F(RepairerTest, AnUncommittedEntryThatNobodyElseHoldsIsGivenUp) {
  cluster_.Isolate(leader_);
  const raft::Index index = Status(leader_).last.index + 1;
  const auto append = cluster_.Append(leader_, BatchOf({"never acknowledged"}));
  ASSERT_TRUE(cluster_.RunUntil([&] { return Status(leader_).durable == index; }));
  cluster_.store(leader_).Rot(kGroup, index);
  cluster_.Heal();
  RestartAll();
  cluster_.Scrub(leader_);
  EXPECT_EQ(cluster_.Produce(BatchOf({Big(20)})).value().base_offset, 20);
  AwaitConvergence(&cluster_);
  AwaitWhole(&cluster_, leader_);
  EXPECT_EQ(ReadAllFrom(&cluster_, leader_, 0), Bigs(0, 21));
}

TEST_F(RepairerTest, DamagedUncommittedEntriesOnTwoReplicasCostNeitherItsVote) {
  const auto leave_damaged_entry = [this](int node) {
    cluster_.Isolate(node);
    const raft::Index index = Status(node).last.index + 1;
    const auto append = cluster_.Append(node, BatchOf({"never acknowledged"}));
    ASSERT_TRUE(cluster_.RunUntil([&] { return Status(node).durable == index; }));
    cluster_.Crash(node);
    cluster_.store(node).Rot(kGroup, index);
  };
  leave_damaged_entry(leader_);
  const int second = cluster_.AwaitLeader(leader_);
  leave_damaged_entry(second);
  cluster_.Heal();
  for (const int node : {leader_, second}) {
    cluster_.Start(node, {1, 2, 3});
    cluster_.Scrub(node);
  }
  ASSERT_TRUE(cluster_.RunUntil([&] {
    EXPECT_FALSE(Status(leader_).repairing || Status(second).repairing);
    return cluster_.Leader() != 0 && cluster_.Converged();
  }));
  EXPECT_EQ(cluster_.Produce(BatchOf({Big(20)})).value().base_offset, 20);
  AwaitConvergence(&cluster_);
  for (int node = 1; node <= 3; ++node) EXPECT_EQ(ReadAllFrom(&cluster_, node, 0), Bigs(0, 21));
}

TEST_F(RepairerTest, OnlyLostBatchesAreGivenUpAndEveryReplicaThenGetsPastThem) {
  const auto give_up = [this] {
    std::optional<jangada::Status> answer;
    cluster_.executor(leader_).Post([&] {
      cluster_.partition(leader_).GiveUpLost(0, 20,
                                             [&](jangada::Status status) { answer = status; });
    });
    cluster_.RunUntil([&] { return answer.has_value(); });
    return answer.value_or(Error{ErrorCode::kTimeout, "no answer"});
  };
  for (int node = 1; node <= 3; ++node) {
    for (const int offset : {6, 7, 12}) Rot(node, offset);
  }
  Rot(leader_, 9);
  cluster_.Crash(third_);
  for (int tries = 0; tries < 3; ++tries, cluster_.RunFor(5 * kSecond)) {
    EXPECT_EQ(give_up().error().code, ErrorCode::kUnavailable) << "one member may have copies";
  }
  cluster_.Start(third_, {1, 2, 3});
  for (int tries = 0; tries < 20 && !give_up().ok(); ++tries) cluster_.RunFor(kSecond);
  for (int node = 1; node <= 3; ++node) ASSERT_TRUE(BecomesSound(node)) << node;
  for (int offset = 0; offset < 20; ++offset) {
    const Bytes batch = Fetch(offset).value().batches.at(0).bytes;
    const bool was_lost = offset == 6 || offset == 7 || offset == 12;
    EXPECT_EQ(storage::DecodeRecords(batch.view(), offset)->size(), was_lost ? 0U : 1U) << offset;
  }
  cluster_.Crash(follower_);
  cluster_.store(follower_).LoseTail(kGroup, first_record_ + 2);
  cluster_.Start(follower_, {1, 2, 3});
  AwaitWhole(&cluster_, follower_);
}

TEST_F(RepairerTest, ALeaderRepairsWhatItMustSendToAFollower) {
  cluster_.Crash(follower_);
  cluster_.store(follower_).LoseTail(kGroup, first_record_ + 2);
  Rot(leader_, 6);
  cluster_.Start(follower_, {1, 2, 3});
  AwaitWhole(&cluster_, follower_);
  EXPECT_EQ(cluster_.store(leader_).rotten(kGroup), 0U);
  EXPECT_EQ(ReadAllFrom(&cluster_, follower_, 0), Bigs(0, 20));
}

class RepairerWithCheckpointsTest : public RepairerTest {
 protected:
  RepairerWithCheckpointsTest()
      : RepairerTest({.cache_bytes = 30'000, .checkpoint_every_bytes = 50'000}) {}
};

TEST_F(RepairerWithCheckpointsTest, DamageBelowTheCheckpointOfATrimmedLogCostsNothingElse) {
  cluster_.DeleteRecords(leader_, 8).value();
  cluster_.RunFor(5 * kSecond);
  const raft::Index first = Status(follower_).first_index;
  ASSERT_GT(first, 1U);
  cluster_.Stop(follower_);
  Rot(follower_, 10);
  cluster_.Start(follower_);
  cluster_.Scrub(follower_);
  ASSERT_TRUE(BecomesSound(follower_));
  EXPECT_FALSE(Status(follower_).repairing);
  EXPECT_EQ(Status(follower_).first_index, first);
  EXPECT_EQ(ReadAllFrom(&cluster_, follower_, 8), Bigs(8, 20));
}

TEST_F(RepairerWithCheckpointsTest, ALostRecordEndsWithItsDeletion) {
  for (int node = 1; node <= 3; ++node) Rot(node, 9);
  ASSERT_EQ(Fetch(9).error().code, ErrorCode::kDataCorrupt);
  cluster_.DeleteRecords(leader_, 10).value();
  EXPECT_TRUE(cluster_.RunUntil([&] { return Totals(leader_).damaged == 0; }, 120 * kSecond));
  EXPECT_EQ(cluster_.ReadAll(leader_, 10).value(), Bigs(10, 20));
}

TEST(RepairCalls, ACopyThatChangedOnItsWayIsRefused) {
  const raft::Entry entry{.index = 4,
                          .term = 2,
                          .type = raft::EntryType::kRecords,
                          .base_offset = 3,
                          .record_count = 1,
                          .payload = BatchOf({"payload"})};
  std::string bytes(
      server::EncodeRepairAnswer({server::RepairAnswer::Copy::kSound, {entry}}).view());
  ASSERT_EQ(server::DecodeRepairAnswer(Bytes::Copy(bytes)).value().entries, std::vector{entry});
  bytes[bytes.find("payload")] ^= 1;
  EXPECT_FALSE(server::DecodeRepairAnswer(Bytes::Copy(bytes)).ok());
}

}  // namespace
}  // namespace jangada::testing
