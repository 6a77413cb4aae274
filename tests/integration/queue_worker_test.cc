// QueueWorker: what each settlement does, its end, and what it outlasts. Races that real nodes
// seldom show are in tests/client/queues.
#include "jangada/queue_worker.h"

#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <set>

#include "client/admin/queues.h"
#include "tests/integration/library_fixture.h"

namespace jangada::integration {
namespace {

using client::QueueDelivery;
using client::QueueWorker;

/// ok is "OK".
std::string CodeOf(const auto& result) {
  return result.ok() ? "OK" : ErrorCodeName(result.error().code);
}

QueueDelivery Take(QueueWorker& worker) {
  auto next = worker.Next(2 * kCallMs);
  EXPECT_TRUE(next.ok() && next->has_value()) << CodeOf(next) << " " << worker.trouble();
  return next.ok() ? next->value_or(QueueDelivery()) : QueueDelivery();
}

/// "a#2": the second delivery of the value a.
std::string Named(const QueueDelivery& one) {
  return one.record.value.value_or("") + "#" + std::to_string(one.delivery_count);
}

class QueueWorkerTest : public LibraryTest {
 protected:
  /// In the test's queue, and its topic unless the options name some.
  std::unique_ptr<QueueWorker> Hire(client::QueueWorkerOptions options = {}) {
    options.queue = name_;
    if (options.topics.empty()) options.topics = {name_};
    return *QueueWorker::Make(*client_, std::move(options));
  }

  void RetryWithoutBackoff() {
    const client::ConfigChanges changes{.set = {{"share.retry.backoff.ms", "0"}}};
    ASSERT_TRUE(client_->AlterQueueConfigs(name_, changes, kCallMs).ok());
  }

  void AwaitWarning(const std::string& words) {
    EXPECT_TRUE(Eventually([&] { return warnings().find(words) != std::string::npos; })) << words;
  }
};

TEST_F(QueueWorkerTest, EachSettlementDecidesWhetherAndWhenItsRecordComesAgain) {
  for (const char* value : {"a", "b", "c"}) Write(name_, 0, value);
  const auto worker = Hire();
  QueueDelivery one = Take(*worker);
  EXPECT_EQ(Named(one), "a#1");
  EXPECT_FALSE(worker->Next(50)->has_value()) << "one record is in flight";
  EXPECT_EQ(CodeOf(worker->Retry(one, -1).get()), "INVALID_ARGUMENT");
  EXPECT_EQ(CodeOf(worker->Ack(one).get()), "OK");
  EXPECT_EQ(CodeOf(worker->Ack(one).get()), "FAILED_PRECONDITION");
  one = Take(*worker);
  EXPECT_EQ(Named(one), "b#1");
  worker->Reject(one);
  worker->Return(Take(*worker));
  one = Take(*worker);
  EXPECT_EQ(Named(one), "c#1");
  const auto failed_at = std::chrono::steady_clock::now();
  worker->Retry(one, 400);
  one = Take(*worker);
  EXPECT_EQ(Named(one), "c#2");
  EXPECT_GE(std::chrono::steady_clock::now() - failed_at, std::chrono::milliseconds(390));
  std::future<Status> accepted = worker->Ack(one);
  EXPECT_EQ(CodeOf(worker->Close(kCallMs)), "OK");
  EXPECT_EQ(CodeOf(accepted.get()), "OK");
  EXPECT_EQ(CodeOf(worker->Next(0)), "SHUTTING_DOWN");
  EXPECT_EQ(warnings(), "");
}

TEST_F(QueueWorkerTest, ItsEndCostsADeliveryOnlyOfTheRecordsThatTheProgramHasSeen) {
  RetryWithoutBackoff();
  for (const char* value : {"seen", "unseen"}) Write(name_, 0, value);
  EXPECT_EQ(Named(Take(*Hire({.max_in_flight = 2}))), "seen#1");
  const auto worker = Hire({.max_in_flight = 2});
  EXPECT_EQ((std::set{Named(Take(*worker)), Named(Take(*worker))}),
            (std::set<std::string>{"seen#2", "unseen#1"}));
}

TEST_F(QueueWorkerTest, ItWarnsOfAMissingTopicAndOfARecordThatItHeldTooLong) {
  RetryWithoutBackoff();
  const auto worker = Hire({.topics = {name_, "later"}, .max_work_ms = 1});
  Write(name_, 0, "slow");
  const QueueDelivery one = Take(*worker);
  AwaitWarning("there is no topic 'later'");
  AwaitWarning("was lost");
  EXPECT_EQ(CodeOf(worker->Renew(one)), "FAILED_PRECONDITION");
  EXPECT_EQ(CodeOf(worker->Ack(one).get()), "FAILED_PRECONDITION");
  EXPECT_GE(Take(*worker).delivery_count, 2);
}

TEST_F(QueueWorkerTest, WakeupAndCloseEndANextThatWaits) {
  const auto worker = Hire();
  auto next = std::async([&] { return worker->Next(INT64_MAX); });
  worker->Wakeup();
  EXPECT_FALSE(next.get()->has_value());
  next = std::async([&] { return worker->Next(INT64_MAX); });
  EXPECT_EQ(CodeOf(worker->Close(kCallMs)), "OK");
  EXPECT_EQ(CodeOf(next.get()), "SHUTTING_DOWN");
  EXPECT_EQ(CodeOf(QueueWorker::Make(*client_, {"q", {name_}, 0})), "INVALID_ARGUMENT");
  EXPECT_EQ(CodeOf(Hire({.topics = {"no name"}})->Next(INT64_MAX)), "INVALID_ARGUMENT");
}

TEST_F(QueueWorkerTest, TheChildOfAForkLeavesItsParentsRecordAlone) {
  Write(name_, 0, "a");
  auto worker = Hire();
  const QueueDelivery one = Take(*worker);
  const pid_t child = fork();
  if (child == 0) {
    alarm(kPatience.count());
    const bool refuses = !worker->Next(INT64_MAX).ok() && !worker->Reject(one).get().ok() &&
                         !worker->Renew(one).ok() && !worker->Close(INT64_MAX).ok();
    worker.reset();
    _exit(refuses ? 0 : 1);
  }
  int status = -1;
  EXPECT_TRUE(waitpid(child, &status, 0) == child && status == 0);
  EXPECT_EQ(CodeOf(worker->Ack(one).get()), "OK");
}

TEST_F(QueueWorkerTest, ARecordThatExpandsBeyondAnyRequestArrivesWithItsKeyAndHeaders) {
  constexpr size_t kBytes = 65 << 20;
  const std::vector<RecordHeader> headers = {{"\xff", "raw"}, {"bare", std::nullopt}};
  ASSERT_TRUE(
      client_
          ->CreateTopic({.name = "large", .configs = {{"max.message.bytes", "8388608"}}}, kCallMs)
          .ok());
  client::Producer producer(*client_, {.compression = Compression::kZstd,
                                       .max_request_bytes = 2 * kBytes,
                                       .try_timeout_ms = kCallMs});
  Record record{
      .timestamp_ms = 0, .key = "", .value = std::string(kBytes, 'x'), .headers = headers};
  ASSERT_TRUE(producer.Send("large", std::move(record)).get().ok());
  const QueueDelivery one = Take(*Hire({.topics = {"large"}}));
  EXPECT_EQ(one.record.value.value_or("").size(), kBytes);
  EXPECT_EQ(one.record.key, "");
  EXPECT_EQ(one.record.headers, headers);
}

// Only node 3 has the records, so their locks outlast the nodes through which the worker goes.
TEST_F(QueueWorkerTest, ItOutlastsALateStartAHungNodeAndAKilledOneAndKeepsItsRecords) {
  TestCluster cluster(3, {"groups.partitions=1"});
  client_ = ClientOf(cluster);
  const auto worker = Hire({.max_in_flight = 2});
  EXPECT_FALSE(worker->Next(0)->has_value());
  EXPECT_TRUE(Eventually([&] { return !worker->trouble().empty(); }));
  ASSERT_TRUE(cluster.StartAndServe());
  ASSERT_TRUE(
      cluster.MakeClient()->CreateTopic({.name = name_, .assignment = {{3}}}, kCallMs).ok());
  for (const char* value : {"a", "b"}) Write(name_, 0, value);
  const QueueDelivery a = Take(*worker);
  const QueueDelivery b = Take(*worker);

  // A new client begins at node 1, whichever node the first one has ended up at.
  EXPECT_EQ(CodeOf(worker->Return(a).get()), "OK");
  EXPECT_EQ(CodeOf(worker->Return(b).get()), "OK");
  EXPECT_EQ(CodeOf(worker->Close(kCallMs)), "OK");
  const auto fresh = cluster.MakeClient();
  const auto second = *QueueWorker::Make(*fresh, {name_, {name_}, 2});
  const QueueDelivery first_held = Take(*second);
  const QueueDelivery second_held = Take(*second);
  cluster.Pause(1);
  EXPECT_EQ(CodeOf(second->Ack(first_held).get()), "OK") << "sent again at node 2";
  cluster.Kill(1);
  cluster.Start(1);
  ASSERT_TRUE(cluster.WaitServing({1, 2, 3}));
  cluster.Kill(2);
  EXPECT_EQ(CodeOf(second->Renew(second_held)), "OK");
  EXPECT_EQ(CodeOf(second->Ack(second_held).get()), "OK");

  Write(name_, 0, "c");
  const QueueDelivery c = Take(*second);
  EXPECT_EQ(Named(c), "c#1");
  cluster.Pause(1);
  cluster.Pause(3);
  std::future<Status> unanswered = second->Ack(c);
  EXPECT_EQ(CodeOf(second->Close(100)), "TIMEOUT");
  EXPECT_EQ(CodeOf(unanswered.get()), "TIMEOUT") << "a node may yet read it";
  for (const int node : {1, 3}) cluster.Kill(node);
}

}  // namespace
}  // namespace jangada::integration
