// Batches that a partition does not take at once wait for it, and keep their order.
#include <gtest/gtest.h>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using Values = std::vector<std::string>;
constexpr size_t kBatchBytes = 1000;

Bytes NthLargeBatch(int i) { return BatchOf({std::to_string(i) + std::string(kBatchBytes, '.')}); }

/// The numbers of the records that the leader serves.
std::vector<int> Served(TestCluster* cluster) {
  std::vector<int> numbers;
  for (const std::string& value : cluster->ReadAll(cluster->AwaitLeader()).value()) {
    numbers.push_back(std::stoi(value));
  }
  return numbers;
}

std::vector<int> UpTo(int count) {
  std::vector<int> numbers(static_cast<size_t>(count));
  for (int i = 0; i < count; ++i) numbers[static_cast<size_t>(i)] = i;
  return numbers;
}

server::ProduceRequest Within(int64_t timeout_us, const Bytes& batch) {
  return {.where = {}, .batch = batch, .timeout_us = timeout_us};
}

TEST(PartitionWaitingTest, MoreThanMayWaitForCommitmentIsTakenInItsOrder) {
  TestCluster cluster({.max_uncommitted_bytes = 3 * kBatchBytes});
  const int leader = cluster.AwaitLeader();
  std::vector<TestCluster::Produced> answers;
  for (int i = 0; i < 50; ++i) {
    answers.push_back(cluster.Append(leader, NthLargeBatch(i)));
    if (i % 10 == 9) cluster.RunFor(1'000);  // others come while the first are committed
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return answers.back()->has_value(); }));
  for (size_t i = 0; i < answers.size(); ++i) {
    ASSERT_TRUE((**answers[i]).ok()) << i << ": " << (**answers[i]).error();
    EXPECT_EQ((**answers[i])->base_offset, static_cast<int64_t>(i));
  }
  EXPECT_EQ(Served(&cluster), UpTo(50));
}

TEST(PartitionWaitingTest, WhoseTimeEndsWhileItWaitsIsSurelyNotWritten) {
  TestCluster cluster({.max_uncommitted_bytes = kBatchBytes});
  const int leader = cluster.AwaitLeader();
  cluster.Isolate(leader);
  const auto proposed = cluster.Append(leader, Within(kSecond / 10, NthLargeBatch(0)));
  const auto waits = cluster.Append(leader, Within(kSecond / 10, NthLargeBatch(9)));
  const auto patient = cluster.Append(leader, Within(60 * kSecond, NthLargeBatch(1)));
  ASSERT_TRUE(
      cluster.RunUntil([&] { return waits->has_value() && proposed->has_value(); }, kSecond / 5));
  EXPECT_EQ((**proposed).error().code, ErrorCode::kTimeout);
  EXPECT_EQ((**waits).error().code, ErrorCode::kThrottled);
  EXPECT_FALSE(patient->has_value());
  cluster.Heal();
  ASSERT_TRUE(cluster.RunUntil([&] { return patient->has_value(); }));
  ASSERT_TRUE((**patient).ok()) << (**patient).error();
  EXPECT_EQ(Served(&cluster), UpTo(2));
}

TEST(PartitionWaitingTest, WhatWaitsWhenTheLeadershipIsLostIsSurelyNotWritten) {
  TestCluster cluster({.max_uncommitted_bytes = kBatchBytes});
  const int leader = cluster.AwaitLeader();
  cluster.Isolate(leader);
  const auto proposed = cluster.Append(leader, NthLargeBatch(0));
  const auto waits = cluster.Append(leader, NthLargeBatch(1));
  cluster.AwaitLeader(leader);
  ASSERT_TRUE(cluster.RunUntil([&] { return waits->has_value(); }));
  EXPECT_EQ((**waits).error().code, ErrorCode::kNotLeader);
  cluster.Heal();
  ASSERT_TRUE(cluster.RunUntil([&] { return proposed->has_value() && cluster.Converged(); }));
  EXPECT_EQ(Served(&cluster), std::vector<int>());
}

TEST(PartitionWaitingTest, WhatWaitsIsBounded) {
  TestCluster cluster({.max_uncommitted_bytes = kBatchBytes, .max_waiting_bytes = 3 * kBatchBytes});
  const int leader = cluster.AwaitLeader();
  std::vector<TestCluster::Produced> answers;
  for (int i = 0; i < 5; ++i) answers.push_back(cluster.Append(leader, NthLargeBatch(i)));
  ASSERT_TRUE(answers[4]->has_value());
  EXPECT_EQ((**answers[4]).error().code, ErrorCode::kThrottled);
  ASSERT_TRUE(cluster.RunUntil([&] { return answers[3]->has_value() || answers[2]->has_value(); }));
  cluster.RunFor(kSecond);
  const std::vector<int> served = Served(&cluster);
  EXPECT_EQ(served, UpTo(static_cast<int>(served.size())));
  EXPECT_GE(served.size(), 3u);
}

TEST(PartitionWaitingTest, AbandonedBatchIsNotAppendedAnyMore) {
  TestCluster cluster({.max_uncommitted_bytes = kBatchBytes});
  const int leader = cluster.AwaitLeader();
  const auto abandoned = std::make_shared<CancellationToken>();
  const auto first = cluster.Append(leader, NthLargeBatch(0));
  server::ProduceRequest request = Within(60 * kSecond, NthLargeBatch(9));
  request.abandoned = abandoned;
  const auto waits = cluster.Append(leader, request);
  const auto other = cluster.Append(leader, NthLargeBatch(1));
  abandoned->Cancel();
  ASSERT_TRUE(cluster.RunUntil([&] { return waits->has_value() && other->has_value(); }));
  EXPECT_EQ((**waits).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(Served(&cluster), UpTo(2));
}

TEST(PartitionWaitingTest, DuplicateOfWhatIsInTheLogWaitsForNobody) {
  TestCluster cluster({.max_uncommitted_bytes = kBatchBytes});
  cluster.Produce(BatchFrom(5, 0, 0, {"0"})).value();
  const int leader = cluster.Leader();
  cluster.Isolate(leader);
  const auto proposed = cluster.Append(leader, NthLargeBatch(1));
  const auto waits = cluster.Append(leader, NthLargeBatch(2));
  const auto again = cluster.Append(leader, BatchFrom(5, 0, 0, {"0"}));
  cluster.RunFor(1'000);  // for the comparison
  ASSERT_TRUE(again->has_value());
  EXPECT_TRUE((**again)->duplicate);
  EXPECT_FALSE(waits->has_value());
}

}  // namespace
}  // namespace jangada::testing
