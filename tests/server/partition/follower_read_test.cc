// Readers at followers: what they get, and when they are sent on.
#include <gtest/gtest.h>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using Fetched = Result<server::FetchResult>;
using FollowerAnswer = std::shared_ptr<std::optional<Fetched>>;

class FollowerReadTest : public ::testing::Test {
 protected:
  FollowerReadTest() {
    cluster_.Produce(BatchOf({"a", "b"})).value();
    leader_ = cluster_.Leader();
    follower_ = leader_ % 3 + 1;
    other_ = follower_ % 3 + 1;
    cluster_.RunFor(kSecond);
  }

  FollowerAnswer Begin(int node, server::FetchRequest request) {
    auto answer = std::make_shared<std::optional<Fetched>>();
    cluster_.partition(node).Read(std::move(request),
                                  [answer](Fetched result) { *answer = std::move(result); });
    return answer;
  }
  Fetched Await(const FollowerAnswer& answer) {
    cluster_.RunUntil([&] { return answer->has_value(); });
    return answer->value_or(Error{ErrorCode::kInternal, "no answer"});
  }
  Fetched AtFollower(int64_t offset) {
    return Await(Begin(follower_, {.offset = offset, .follower_may_serve = true}));
  }
  FollowerAnswer Poll(int64_t offset) {
    return Begin(follower_, {.offset = offset,
                             .min_bytes = 1,
                             .max_wait_us = 15 * kSecond,
                             .follower_may_serve = true});
  }
  Fetched AskToBeSent(int64_t offset = 0) {
    return Await(Begin(leader_, {.offset = offset, .nearer = {NodeId(follower_)}}));
  }

  TestCluster cluster_;
  int leader_ = 0;
  int follower_ = 0;
  int other_ = 0;
};

TEST_F(FollowerReadTest, OnlyAFetchThatAllowsItIsServed) {
  EXPECT_EQ(cluster_.Read(follower_, 0).error().code, ErrorCode::kNotLeader);
  const server::FetchResult fetched = AtFollower(1).value();
  ASSERT_EQ(fetched.batches.size(), 1U);
  EXPECT_EQ(fetched.high_watermark, 2);
  EXPECT_EQ(cluster_.partition(follower_).counters().follower_fetched_bytes,
            fetched.batches[0].bytes.size());
}

TEST_F(FollowerReadTest, WhatItHoldsIsNotServedBeforeItsCommit) {
  cluster_.Isolate(other_);
  cluster_.CutOneWay(follower_, leader_);
  cluster_.Append(leader_, BatchOf({"uncommitted"}));
  cluster_.RunFor(kSecond / 10);
  ASSERT_EQ(cluster_.partition(follower_).replica().log_end_offset(), 3);
  EXPECT_EQ(AtFollower(0)->batches.size(), 1U);
  EXPECT_TRUE(AtFollower(2)->batches.empty());
}

TEST_F(FollowerReadTest, NoOffsetIsOutOfRange) {
  cluster_.DeleteRecords(leader_, 1).value();
  cluster_.RunFor(kSecond);
  for (const int64_t offset : {-1, 0, 3}) {
    EXPECT_EQ(AtFollower(offset).error().code, ErrorCode::kNotLeader) << offset;
    EXPECT_EQ(AskToBeSent(offset).error().code, ErrorCode::kOffsetOutOfRange) << offset;
  }
}

TEST_F(FollowerReadTest, AReaderThatIsAMomentAheadIsWaitedFor) {
  ASSERT_TRUE(AskToBeSent().ok());
  const FollowerAnswer ahead = Begin(follower_, {.offset = 3, .follower_may_serve = true});
  cluster_.Produce(BatchOf({"c", "d"})).value();
  EXPECT_EQ(Await(ahead).value().batches.at(0).base_offset, 2);
}

TEST_F(FollowerReadTest, AFollowerWithReadersLearnsOfCommitsWithoutAHeartbeat) {
  const server::FetchResult sent = AskToBeSent().value();
  EXPECT_EQ(sent.read_from, NodeId(follower_));
  EXPECT_TRUE(sent.batches.empty());
  for (int64_t offset = 2; offset < 10; ++offset) {
    const FollowerAnswer poll = Poll(offset);
    cluster_.Produce(BatchOf({"x"})).value();
    cluster_.RunFor(3'000);
    ASSERT_TRUE(poll->has_value()) << offset;
    EXPECT_EQ(Await(poll).value().batches.size(), 1U);
  }
}

TEST_F(FollowerReadTest, AFollowerThatIsCutOffEndsItsPollsAndGetsNoReaders) {
  const FollowerAnswer poll = Poll(2);
  cluster_.Isolate(follower_);
  cluster_.RunFor(3 * kSecond);
  EXPECT_TRUE(poll->has_value());
  EXPECT_EQ(AtFollower(0).error().code, ErrorCode::kNotLeader);
  EXPECT_EQ(cluster_.Leader(), leader_) << "it had sent no reader there";
  EXPECT_EQ(AskToBeSent()->read_from, std::nullopt);
  EXPECT_EQ(AskToBeSent()->batches.size(), 1U);
  cluster_.Heal();
  cluster_.RunFor(3 * kSecond);
  EXPECT_EQ(AskToBeSent()->read_from, NodeId(follower_));
  EXPECT_TRUE(AtFollower(0).ok());
}

TEST_F(FollowerReadTest, TheLeaderChangesOnceWhenAFollowerWithReadersDies) {
  ASSERT_EQ(AskToBeSent()->read_from, NodeId(follower_));
  const raft::Term term = cluster_.partition(leader_).replica().status().term;
  cluster_.Crash(follower_);
  cluster_.RunFor(20 * kSecond);
  EXPECT_EQ(cluster_.Leader(), other_);
  EXPECT_EQ(cluster_.partition(other_).replica().status().term, term + 1);
}

TEST_F(FollowerReadTest, AFollowerThatAnswersAndFallsBehindGetsNoReaders) {
  cluster_.store(follower_).SetFull(true);
  cluster_.Produce(BatchOf({"c"})).value();
  cluster_.RunFor(4 * kSecond);
  ASSERT_EQ(cluster_.partition(follower_).high_watermark(), 2);
  EXPECT_EQ(AskToBeSent()->read_from, std::nullopt);
}

TEST_F(FollowerReadTest, AFollowerThatIsRepairedSendsReadersOn) {
  cluster_.Crash(follower_);
  cluster_.store(follower_).LoseTail(TestCluster::kGroup, 2);
  cluster_.CutOneWay(follower_, leader_);
  cluster_.Start(follower_);
  const server::Replica& replica = cluster_.partition(follower_).replica();
  ASSERT_TRUE(cluster_.RunUntil([&] { return replica.vitals().has_leader; }));
  ASSERT_TRUE(replica.vitals().repairing);
  EXPECT_EQ(AtFollower(0).error().code, ErrorCode::kNotLeader);
  cluster_.Heal();
  cluster_.RunFor(5 * kSecond);
  EXPECT_EQ(AtFollower(0).value().batches.size(), 1U);
}

TEST_F(FollowerReadTest, ADamagedBatchIsLeftToTheLeader) {
  cluster_.store(follower_).Rot(TestCluster::kGroup, 2);
  EXPECT_EQ(AtFollower(0).error().code, ErrorCode::kNotLeader);
}

}  // namespace
}  // namespace jangada::testing
