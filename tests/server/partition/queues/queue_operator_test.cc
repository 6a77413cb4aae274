// What operators see of a queue and do with its dead records, and what its owner may take of the
// node. One partition on three nodes, in virtual time.
#include <gmock/gmock.h>

#include "server/partition/queues/run_budget.h"
#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

using Order = server::QueueOrder;

void Acknowledge(QueueCluster& queue, const server::Acknowledgement& one) {
  const auto settle = [&](auto& queues, auto done) {
    queues.Acknowledge({{"q", "a", {}}, {one}}, done);
  };
  ASSERT_TRUE(queue.Await<server::Acknowledged>(settle).value().not_held.empty());
}

void Reject(QueueCluster& queue, server::OffsetRange offsets, const std::string& reason) {
  Acknowledge(queue,
              {.offsets = offsets, .type = server::AcknowledgeType::kReject, .reason = reason});
}

server::QueueOutcome Resolve(QueueCluster& queue, Order::Kind kind,
                             const std::vector<server::OffsetRange>& chosen) {
  const Order order{.kind = kind, .queue = "q", .where = {}, .chosen = chosen};
  return queue
      .Await<server::QueueOutcome>([&](auto& queues, auto done) { queues.Execute(order, done); })
      .value();
}

/// "0 because, 1 , "
std::string DeadRecords(QueueCluster& queue, int64_t from = 0) {
  std::string text;
  const server::QueueOutcome listed = queue.Order(Order::Kind::kListDead, from).value();
  for (const auto& [offset, reason] : listed.dead)
    text += std::to_string(offset) + " " + reason + ", ";
  return text;
}

TEST(QueueOperator, AReasonOutlastsRestartsWhileItsLetterWaitsAndIsThenInTheLetterAndTheList) {
  QueueCluster queue({{server::kDeadLetterTopicKey, "dead"}, {"share.delivery.count.limit", "1"}},
                     {.checkpoint_every_bytes = 100});
  queue.target_is_down = true;
  queue.Add(3);
  queue.Take("a", 3);
  Reject(queue, {0, 1}, "no address");
  Acknowledge(queue,
              {.offsets = {1, 2}, .type = server::AcknowledgeType::kRelease, .reason = "too slow"});
  Reject(queue, {2, 3}, "");
  queue.Add(50, {}, 100);
  queue.RestartAll();
  queue.target_is_down = false;
  ASSERT_TRUE(queue.RunUntil([&] { return queue.letters.size() == 3; }));
  EXPECT_THAT(queue.letters[0].headers,
              ::testing::Contains(RecordHeader{
                  "__dlq.errors.message", "A worker rejected the record. Reason: no address"}));
  queue.RunFor(TestCluster::kSecond);
  EXPECT_EQ(DeadRecords(queue), "0 no address, 1 too slow, 2 , ");
}

TEST(QueueOperator, OnlyTheChosenDeadRecordsAreRedrivenOrDiscarded) {
  QueueCluster queue;
  queue.Add(6);
  queue.Take("a", 6);
  Reject(queue, {0, 5}, "why");
  EXPECT_EQ(Resolve(queue, Order::Kind::kRedriveChosen, {{1, 2}, {5, 99}}).redriven, 1);
  EXPECT_EQ(Resolve(queue, Order::Kind::kDiscardChosen, {{1, 4}, {5, 6}}).discarded, 2);
  queue.RestartAll();
  EXPECT_EQ(DeadRecords(queue), "0 why, 4 why, ");
  EXPECT_EQ(queue.Drain(), (Offsets{1, 5}));
  EXPECT_EQ(queue.Order(Order::Kind::kRedrive).value().redriven, 2);
}

TEST(QueueOperator, TheListComesInPagesAndOnlyTheNewestReasonsAreKept) {
  constexpr int kDead = 1'010;
  QueueCluster queue;
  queue.Add(kDead);
  ASSERT_EQ(std::ssize(queue.Take("a", kDead)), kDead);
  for (int offset = 0; offset < kDead; ++offset)
    Reject(queue, {offset, offset + 1}, "#" + std::to_string(offset));
  const server::QueueOutcome page = queue.Order(Order::Kind::kListDead, 0).value();
  EXPECT_EQ(page.dead.size(), 100U);
  EXPECT_GT(page.still_dead, 0);
  EXPECT_THAT(DeadRecords(queue, 9), ::testing::StartsWith("9 , 10 #10, "));
  EXPECT_EQ(DeadRecords(queue, kDead - 1), "1009 #1009, ");
}

TEST(QueueOperator, APostponedRecordWaitsThroughARestartAndLosesNoDelivery) {
  QueueCluster queue(Settings{{"share.delivery.count.limit", "1"}});
  queue.Add(1);
  queue.Take("a", 1);
  Acknowledge(queue, {{0, 1}, server::AcknowledgeType::kReturn, 60'000});
  queue.RestartAll();
  EXPECT_TRUE(queue.Take("a", 1).empty());
  queue.RunFor(60 * TestCluster::kSecond);
  EXPECT_EQ(queue.Acquire("a", 1).value().ranges.at(0).delivery_count, 1);
}

TEST(QueueOperator, DeathsCountForTenMinutesAndABacklogGrowsUntilWorkersGainOnIt) {
  QueueCluster queue;
  queue.Add(5);
  queue.Take("a", 5);
  Reject(queue, {0, 3}, "");
  Acknowledge(queue, {{3, 5}});
  for (int step = 0; step < 4; ++step) {
    queue.Add(1);
    queue.RunFor(21 * TestCluster::kSecond);
    EXPECT_EQ(queue.Backlog().growing_ms / 21'000, step);
  }
  EXPECT_EQ(queue.Backlog().recently_dead, 3);
  EXPECT_EQ(queue.Backlog().recently_accepted, 2);
  queue.RunFor(600 * TestCluster::kSecond);
  EXPECT_EQ(queue.Backlog().recently_dead, 0);
  EXPECT_EQ(queue.Backlog().growing_ms, 0);
}

TEST(QueueOperator, ADelayIsReportedOnceTheRetentionIsShortenedBelowIt) {
  constexpr int64_t kRetentionMs = 3'600'000;
  QueueCluster queue({{"share.deliver.at.enable", "true"}},
                     {.config = {.retention_ms = kRetentionMs}});
  queue.Add(1, {{0, queue.DateMs() + kRetentionMs / 2}});
  ASSERT_TRUE(queue.Take("a", 1).empty());
  queue.RunFor(15 * TestCluster::kSecond);
  EXPECT_FALSE(queue.Backlog().delay_exceeds_retention);
  queue.partition(queue.Leader()).UpdateConfig({.retention_ms = kRetentionMs / 4});
  EXPECT_TRUE(queue.Backlog().delay_exceeds_retention);
}

TEST(QueueOperator, AnOwnerThatFillsABudgetOfRunsStopsOnlyItselfAndIsNamed) {
  server::queues::RunBudget budget(100);
  budget.Change("User:greedy", 0, 100);
  budget.Change("User:shop", 0, 10);
  EXPECT_FALSE(budget.HasRoom("User:greedy"));
  EXPECT_TRUE(budget.HasRoom("User:shop"));
  EXPECT_THAT(budget.LargestHolder(), ::testing::HasSubstr("User:greedy"));
  budget.Change("User:greedy", 100, 50);
  EXPECT_TRUE(budget.HasRoom("User:greedy"));
}

TEST(QueueOperator, ARedriveThatFindsNoRoomSaysSo) {
  QueueCluster queue(Settings{{"share.deliver.at.enable", "true"}});
  queue.Add(1);
  queue.Take("a", 1);
  Reject(queue, {0, 1}, "");
  std::map<int, int64_t> dates;
  for (int place = 0; place < 600; ++place) dates[place] = queue.DateMs() + 60'000 + place;
  queue.Add(600, dates);
  ASSERT_TRUE(queue.Take("a", 1).empty());
  server::queues::RunBudget& budget =
      queue.partition(queue.Leader()).core().options().queue_memory->runs;
  budget.Change("User:greedy", 0, budget.limit());
  budget.Change("", 0, budget.limit());
  const server::QueueOutcome stopped = queue.Order(Order::Kind::kRedrive).value();
  EXPECT_EQ(stopped.still_dead, 1);
  EXPECT_THAT(stopped.stop_cause, ::testing::HasSubstr("no room"));
  budget.Change("", budget.limit(), 0);
  EXPECT_EQ(queue.Order(Order::Kind::kRedrive).value().redriven, 1)
      << "another user's runs do not count";
}

}  // namespace
}  // namespace jangada::testing
