// One record holds up no other: suspects, locks that are cut short, and the age of the oldest. One
// partition of a queue on three nodes, in virtual time.
#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

using server::AcknowledgeType;

Settings WithTwoDeliveries() { return {{"share.delivery.count.limit", "2"}}; }

/// The locks of so many new records run out.
void AddSuspects(QueueCluster& queue, int count) {
  queue.Add(count);
  ASSERT_EQ(std::ssize(queue.Take("crashed", count)), count);
  queue.RunFor(31 * TestCluster::kSecond);
}

TEST(QueueProgress, ARecordThatItsWorkerRetriedIsNoSuspect) {
  QueueCluster queue(WithTwoDeliveries());
  queue.Add(3);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 2), AcknowledgeType::kRelease).ok());
  const server::AcquiredRecords again = queue.Acquire("a", 10).value();
  EXPECT_EQ(OffsetsOf(again), Span(0, 3));
  EXPECT_FALSE(again.is_suspect);
}

TEST(QueueProgress, ARecordThatItsWorkerRetriedIsNoSuspectUnderANewLeader) {
  QueueCluster queue(WithTwoDeliveries(), {.checkpoint_every_bytes = 100});
  queue.Add(2);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 2), AcknowledgeType::kRelease).ok());
  queue.Add(1, {}, 1'000);
  queue.RestartAll();
  EXPECT_EQ(OffsetsOf(queue.Acquire("a", 10).value()), Span(0, 3));
}

TEST(QueueProgress, SuspectsComeAloneAndTakeTurnsWithNewRecords) {
  QueueCluster queue(WithTwoDeliveries());
  AddSuspects(queue, 2);
  queue.Add(6);
  for (const Offsets& expected : {Span(0, 1), Span(2, 4), Span(1, 2), Span(4, 6), Span(6, 8)}) {
    const server::AcquiredRecords acquired = queue.Acquire("a", 2).value();
    EXPECT_EQ(OffsetsOf(acquired), expected);
    EXPECT_EQ(acquired.is_suspect, expected.size() == 1);
  }
}

TEST(QueueProgress, ASuspectStaysOneThroughItsBackoffAndUnderANewLeader) {
  Settings settings = WithTwoDeliveries();
  settings["share.retry.backoff.ms"] = "100";
  QueueCluster queue(settings);
  AddSuspects(queue, 2);
  EXPECT_TRUE(queue.Acquire("a", 2).value().is_suspect);
  queue.RestartAll();
  EXPECT_TRUE(queue.Acquire("a", 2).value().is_suspect);
}

TEST(QueueProgress, ASuspectThatWasReturnedLetsOthersPassAndThenWakesAWorker) {
  QueueCluster queue(WithTwoDeliveries());
  AddSuspects(queue, 1);
  queue.Add(2);
  ASSERT_EQ(queue.Take("busy", 1), Offsets{0});
  ASSERT_TRUE(queue.Settle("busy", {0}, AcknowledgeType::kReturn).ok());
  EXPECT_EQ(queue.Take("busy", 1), Offsets{1});
  EXPECT_EQ(queue.Take("busy", 1), Offsets{2});
  EXPECT_TRUE(queue.Take("busy", 1).empty());
  const int64_t began_ms = queue.DateMs();
  EXPECT_TRUE(queue
                  .Await<bool>([](auto& queues, auto done) {
                    queues.Watch({{"q", "idle", {}}, 5 * TestCluster::kSecond}, done);
                  })
                  .value());
  EXPECT_LT(queue.DateMs() - began_ms, 300);
  EXPECT_EQ(queue.Acquire("idle", 1).value().ranges.at(0).delivery_count, 2);
}

TEST(QueueProgress, ALockThatIsCutShortCountsUnlessItsWorkerRenewsOrReturnsItsRecord) {
  QueueCluster queue(WithTwoDeliveries());
  queue.Add(3);
  queue.Take("a", 3);
  const server::AcknowledgeRecords cut{{"q", "a", {}}, {{{0, 3}, AcknowledgeType::kRenew, 1'000}}};
  ASSERT_TRUE(queue
                  .Await<server::Acknowledged>(
                      [&](auto& queues, auto done) { queues.Acknowledge(cut, done); })
                  .ok());
  ASSERT_TRUE(queue.Settle("a", {0}, AcknowledgeType::kRenew).ok());
  ASSERT_TRUE(queue.Settle("a", {1}, AcknowledgeType::kReturn).ok());
  queue.RunFor(2 * TestCluster::kSecond);
  const server::AcquiredRecords expired = queue.Acquire("b", 10).value();
  EXPECT_EQ(OffsetsOf(expired), Offsets{2});
  EXPECT_TRUE(expired.is_suspect);
  const server::AcquiredRecords returned = queue.Acquire("b", 10).value();
  EXPECT_EQ(OffsetsOf(returned), Offsets{1});
  EXPECT_EQ(returned.ranges.at(0).delivery_count, 1);
}

TEST(QueueProgress, ALeaderThatIsCutOffDeliversNothing) {
  QueueCluster queue;
  queue.Add(1);
  const int leader = queue.AwaitOpen();
  queue.Isolate(leader);
  const auto is_delivered = std::make_shared<std::optional<bool>>();
  queue.partition(leader).queues().Acquire(
      {{"q", "a", {}}, 1}, [is_delivered](const auto& got) { *is_delivered = got.ok(); });
  ASSERT_TRUE(queue.RunUntil([&] { return is_delivered->has_value(); }, 60 * TestCluster::kSecond));
  EXPECT_EQ(*is_delivered, false);
}

TEST(QueueProgress, ALockThatRunsOutBeforeTheLeaderIsConfirmedCostsNoDelivery) {
  QueueCluster queue(Settings{{"share.delivery.count.limit", "1"}});
  server::QueueInfo hasty = *server::FindQueue(*queue.metadata, "q");
  hasty.config.lock_ms = 20;  // shorter than an election's time-out, which no setting allows
  const auto all = std::make_shared<server::QueueSet>();
  all->Put(std::make_shared<const server::QueueInfo>(hasty));
  queue.Publish(all);
  queue.Add(1);
  const int leader = queue.AwaitOpen();
  queue.Isolate(leader);
  queue.partition(leader).queues().Acquire({{"q", "a", {}}, 1}, [](const auto&) {});
  queue.RunFor(10'000);
  ASSERT_EQ(queue.Backlog().in_flight, 1);
  queue.RunFor(20'000);
  ASSERT_EQ(queue.Backlog().in_flight, 0);
  queue.Heal();
  queue.RunFor(TestCluster::kSecond / 2);
  ASSERT_EQ(queue.Leader(), leader);
  EXPECT_EQ(queue.Take("b", 1), Offsets{0});
}

TEST(QueueProgress, AWorkerThatLeavesBeforeItIsAnsweredCostsNoDelivery) {
  QueueCluster queue(Settings{{"share.delivery.count.limit", "1"}});
  queue.Add(3);
  ASSERT_EQ(queue.Take("leaving", 1), Offsets{0});
  const int leader = queue.AwaitOpen();
  queue.Isolate(leader);
  const auto answers = std::make_shared<std::map<std::string, Offsets>>();
  for (const char* member : {"leaving", "staying"}) {
    queue.partition(leader).queues().Acquire(
        {.worker = {"q", member, {}}, .max_records = 1, .is_exact = true},
        [answers, member](const auto& got) { (*answers)[member] = OffsetsOf(got.value()); });
  }
  queue.RunFor(10'000);
  ASSERT_EQ(queue.Backlog().in_flight, 3);
  queue.partition(leader).queues().Acknowledge(
      {.worker = {"q", "leaving", {}}, .releases_rest = true}, [](const auto&) {});
  queue.Heal();
  queue.RunFor(TestCluster::kSecond / 2);
  ASSERT_EQ(queue.Leader(), leader);
  EXPECT_EQ(*answers, (std::map<std::string, Offsets>{{"leaving", {}}, {"staying", {2}}}));
  EXPECT_EQ(queue.Take("next", 10), Offsets{1});
}

TEST(QueueProgress, TheAgeOfTheOldestLeavesOutDelaysAndHidesNoRecordThatHadNone) {
  constexpr int64_t kHourMs = 3'600'000;
  QueueCluster queue({{"share.deliver.at.enable", "true"}, {"share.retry.backoff.ms", "100000"}});
  const auto age_after = [&queue](int64_t seconds) {
    queue.RunFor((seconds - 2) * TestCluster::kSecond);
    queue.Backlog();  // which makes due records available
    queue.RunFor(2 * TestCluster::kSecond);
    return (queue.Backlog().oldest_age_ms + 500) / 1000;
  };
  queue.Add(1, {{0, queue.DateMs() + kHourMs}});
  ASSERT_TRUE(queue.Take("a", 1).empty());
  EXPECT_EQ(age_after(3'610), 10);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), AcknowledgeType::kRelease).ok());
  EXPECT_EQ(age_after(105), 5);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), AcknowledgeType::kRelease).ok());
  queue.Add(1);
  EXPECT_EQ(age_after(210), 210);
}

}  // namespace
}  // namespace jangada::testing
