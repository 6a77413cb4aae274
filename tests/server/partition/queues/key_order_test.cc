// A queue that keeps each key's order. One partition on three nodes, in virtual time.
#include "server/partition/queues/key_order.h"

#include <gmock/gmock.h>

#include <string_view>

#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

using enum server::AcknowledgeType;
using server::queues::KeyOrder;
using Kind = server::QueueOrder::Kind;

Settings Ordered(Settings settings = {}) {
  settings[server::kKeyOrderKey] = "true";
  return settings;
}

/// One batch with a record for each letter, which is its key. "-" has none. A capital has the key
/// of its small letter, and is due in an hour.
void Add(QueueCluster& queue, std::string_view keys) {
  int64_t offset = queue.partition(queue.AwaitLeader()).high_watermark();
  storage::BatchBuilder builder;
  for (const char key : keys) {
    storage::Record record{.timestamp_ms = queue.DateMs(), .value = std::to_string(offset++)};
    if (key != '-') record.key = std::string(1, static_cast<char>(std::tolower(key)));
    if (std::isupper(key) != 0) {
      record.headers.push_back(
          {std::string(server::kDeliverAtHeader), std::to_string(queue.DateMs() + 3'600'000)});
    }
    builder.Add(record);
  }
  ASSERT_TRUE(queue.Produce(builder.Build().value()).ok());
}

/// All that a worker gets, once the leader has had time to read the keys.
Offsets TakeAll(QueueCluster& queue, const std::string& member = "w") {
  queue.AwaitOpen();
  queue.RunFor(TestCluster::kSecond / 10);
  return queue.Take(member, 500);
}

void Settle(QueueCluster& queue, const Offsets& offsets, server::AcknowledgeType type) {
  ASSERT_TRUE(queue.Settle("w", offsets, type).value().not_held.empty());
}

/// Accepts all that there is, and returns what each fetch held.
std::vector<Offsets> Rounds(QueueCluster& queue) {
  std::vector<Offsets> rounds;
  for (Offsets some = TakeAll(queue); !some.empty(); some = TakeAll(queue)) {
    Settle(queue, some, kAccept);
    rounds.push_back(some);
  }
  return rounds;
}

void MoveLeader(QueueCluster& queue) {
  const int leader = queue.AwaitOpen();
  const int successor = (leader % 3) + 1;
  ASSERT_TRUE(queue.partition(leader).replica().TransferLeadership(NodeId(successor)).ok());
  ASSERT_TRUE(queue.RunUntil([&] { return queue.Leader() == successor; }));
}

/// A worker of the gRPC API, whose locks the next leader inherits.
server::QueueWorkerRef GrpcWorker() { return {"q", "grpc", {}, 1}; }

Offsets TakeByGrpc(QueueCluster& queue, int64_t most) {
  const auto acquire = [&](auto& queues, auto done) { queues.Acquire({GrpcWorker(), most}, done); };
  return OffsetsOf(queue.Await<server::AcquiredRecords>(acquire).value());
}

void AcceptByGrpc(QueueCluster& queue, int64_t offset) {
  const auto accept = [&](auto& queues, auto done) {
    queues.Acknowledge({GrpcWorker(), {{{offset, offset + 1}, kAccept}}}, done);
  };
  ASSERT_TRUE(queue.Await<server::Acknowledged>(accept).value().not_held.empty());
}

TEST(KeyOrder, AFetchHasOneRecordOfEachKeyAndAllWithoutOne) {
  QueueCluster queue(Ordered());
  Add(queue, "aab--ab");
  EXPECT_EQ(TakeAll(queue), (Offsets{0, 2, 3, 4}));
  EXPECT_TRUE(TakeAll(queue, "other").empty());
  EXPECT_EQ(queue.Backlog().waiting, 3);
  EXPECT_EQ(queue.Backlog().behind_key, 3);
  Settle(queue, {2, 3, 4}, kAccept);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{6}}));
  Settle(queue, {0}, kAccept);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{1}, {5}}));
  EXPECT_EQ(queue.Backlog().unfinished(), 0);
}

TEST(KeyOrder, ANewLeaderFindsScatteredKeysAlsoBesideRunsThatNoSmallReadHolds) {
  QueueCluster queue(Ordered());
  Offsets of_key;
  for (int round = 0; round < 30; ++round) {
    for (int batch = 0; batch < (round % 10 == 9 ? 3 : 1); ++batch) {
      const int64_t first = queue.partition(queue.AwaitLeader()).high_watermark();
      storage::BatchBuilder builder;
      builder.Add({.timestamp_ms = queue.DateMs(),
                   .key = "a",
                   .value = std::to_string(first),
                   .headers = {{"padding", std::string(10'000, '.')}}});
      ASSERT_TRUE(queue.Produce(builder.Build().value()).ok());
      of_key.push_back(first);
    }
    queue.Add(3, {}, 10'000);
  }
  for (Offsets some = TakeAll(queue); !some.empty(); some = TakeAll(queue)) {
    std::erase(some, 0);
    if (!some.empty()) Settle(queue, some, kAccept);
  }
  MoveLeader(queue);
  Add(queue, "a");
  of_key.push_back(queue.partition(queue.AwaitLeader()).high_watermark() - 1);
  std::vector<Offsets> one_by_one;
  for (const int64_t offset : of_key) one_by_one.push_back({offset});
  EXPECT_EQ(Rounds(queue), one_by_one);
}

TEST(KeyOrder, ARecordKeepsItsKeyThroughItsBackoffAndALostLock) {
  QueueCluster queue(Ordered({{"share.retry.backoff.ms", "5000"}}));
  Add(queue, "aab");
  ASSERT_EQ(TakeAll(queue), (Offsets{0, 2}));
  Settle(queue, {0}, kRelease);
  Settle(queue, {2}, kAccept);
  EXPECT_TRUE(TakeAll(queue).empty());
  queue.RunFor(6 * TestCluster::kSecond);
  EXPECT_EQ(TakeAll(queue, "crashed"), Offsets{0});
  queue.RunFor(50 * TestCluster::kSecond);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{0}, {1}}));
}

TEST(KeyOrder, ARecordWithADueDateBlocksNobodyAndWaitsForNobody) {
  QueueCluster queue(Ordered({{"share.deliver.at.enable", "true"}}));
  Add(queue, "Aa");
  ASSERT_EQ(TakeAll(queue), Offsets{1});
  queue.RestartAll();
  EXPECT_EQ(TakeAll(queue), Offsets{1});
  queue.RunFor(3'601 * TestCluster::kSecond);
  EXPECT_EQ(TakeAll(queue), (Offsets{0, 1}));
}

TEST(KeyOrder, AKeyIsFreeOnlyOnceTheAcceptanceIsCommitted) {
  QueueCluster queue(Ordered());
  Add(queue, "aa");
  ASSERT_EQ(TakeAll(queue), Offsets{0});
  for (int node = 1; node <= 3; ++node) queue.SetSyncDelay(node, TestCluster::kSecond / 2);
  queue.partition(queue.Leader())
      .queues()
      .Acknowledge({{"q", "w", {}}, {{{0, 1}, kAccept}}}, [](const auto&) {});
  EXPECT_TRUE(TakeAll(queue, "other").empty());
  queue.RunFor(2 * TestCluster::kSecond);
  EXPECT_EQ(TakeAll(queue, "other"), Offsets{1});
}

TEST(KeyOrder, ADyingRecordKeepsItsKeyUntilItsLetterIsWritten) {
  QueueCluster queue(Ordered({{server::kDeadLetterTopicKey, "dead"}}));
  Add(queue, "aa");
  queue.target_is_down = true;
  Settle(queue, TakeAll(queue), kReject);
  EXPECT_TRUE(TakeAll(queue).empty());
  queue.RestartAll();
  EXPECT_TRUE(TakeAll(queue).empty());
  queue.target_is_down = false;
  queue.RunFor(10 * TestCluster::kSecond);
  EXPECT_EQ(queue.LetterOffsets(), Offsets{0});
  EXPECT_EQ(TakeAll(queue), Offsets{1});
}

TEST(KeyOrder, ANewLeaderFindsTheLinesInTheLog) {
  QueueCluster queue(Ordered());
  Add(queue, "abab");
  Add(queue, "cab");
  ASSERT_EQ(TakeAll(queue), (Offsets{0, 1, 4}));
  Settle(queue, {1}, kAccept);
  queue.Crash(queue.Leader());
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{0, 3, 4}, {2, 6}, {5}}));
}

TEST(KeyOrder, ALeaderWhoseSettingsAreOldKeepsTheOrder) {
  QueueCluster queue;
  const server::ClusterMetadataPtr unordered = queue.metadata;
  Add(queue, "aa");
  queue.Define(Ordered());
  for (const int node : {1, 2, 3}) queue.stale[node] = unordered;
  queue.RestartAll();
  EXPECT_EQ(TakeAll(queue), Offsets{0});
}

TEST(KeyOrder, AnInheritedLockKeepsItsKey) {
  QueueCluster queue(Ordered());
  Add(queue, "aab");
  ASSERT_EQ(TakeByGrpc(queue, 1), Offsets{0});
  MoveLeader(queue);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{2}}));
  AcceptByGrpc(queue, 0);
  EXPECT_EQ(TakeAll(queue), Offsets{1});
}

TEST(KeyOrder, AnInheritedLockWhoseRecordIsGoneHoldsBackThePartition) {
  QueueCluster queue(Ordered());
  Add(queue, "a");
  Add(queue, "ab");
  ASSERT_EQ(TakeByGrpc(queue, 1), Offsets{0});
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 1).ok());
  MoveLeader(queue);
  EXPECT_TRUE(TakeAll(queue).empty());
  AcceptByGrpc(queue, 0);
  EXPECT_EQ(TakeAll(queue), (Offsets{1, 2}));
}

TEST(KeyOrder, ATrimFreesAKeyUnlessAWorkerHoldsItsRecord) {
  QueueCluster queue(Ordered({{"share.retry.backoff.ms", "100000"}}));
  Add(queue, "abab");
  ASSERT_EQ(TakeAll(queue), (Offsets{0, 1}));
  Settle(queue, {1}, kRelease);
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 2).ok());
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{3}}));
  Settle(queue, {0}, kAccept);
  EXPECT_EQ(TakeAll(queue), Offsets{2});
}

TEST(KeyOrder, RecordsThatCompactionHasRemovedBlockNobody) {
  QueueCluster queue(Ordered(),
                     {.config = {.deletes_old = false, .retention_ms = -1, .compacts = true}});
  for (const char* keys : {"ab", "aa", "ab"}) Add(queue, keys);
  Settle(queue, TakeAll(queue), kRelease);
  queue.partition(queue.Leader()).Compact([](const auto&) {});
  queue.RunFor(40 * TestCluster::kSecond);
  queue.RestartAll();
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{4, 5}}));
  EXPECT_EQ(queue.Backlog().unfinished(), 0);
}

TEST(KeyOrder, ARedrivenRecordComesLateButNotBesideAnotherOfItsKey) {
  QueueCluster queue(Ordered());
  Add(queue, "aaa");
  Settle(queue, TakeAll(queue), kReject);
  ASSERT_EQ(TakeAll(queue), Offsets{1});
  ASSERT_EQ(queue.Order(Kind::kRedrive).value().redriven, 1);
  EXPECT_TRUE(TakeAll(queue, "other").empty());
  Settle(queue, {1}, kAccept);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{0}, {2}}));
}

TEST(KeyOrder, AfterAResetEachKeysRecordsComeAgainInTheirOrder) {
  QueueCluster queue(Ordered());
  Add(queue, "aaba");
  const std::vector<Offsets> rounds{{0, 2}, {1}, {3}};
  ASSERT_EQ(Rounds(queue), rounds);
  ASSERT_TRUE(queue.Order(Kind::kReset, 0).ok());
  EXPECT_EQ(Rounds(queue), rounds);
}

TEST(KeyOrder, TurnedOnItWaitsForTheRecordsInFlightAndTurnedOffItHoldsNone) {
  QueueCluster queue;
  Add(queue, "aaaab");
  ASSERT_EQ(queue.Take("w", 2), (Offsets{0, 1}));
  queue.Define(Ordered());
  Settle(queue, {0}, kRelease);
  EXPECT_EQ(Rounds(queue), (std::vector<Offsets>{{4}}));
  Settle(queue, {1}, kAccept);
  EXPECT_EQ(TakeAll(queue), Offsets{0});
  queue.Define({});
  EXPECT_EQ(TakeAll(queue, "other"), (Offsets{2, 3}));
}

TEST(KeyOrder, AtItsLimitThePartitionTakesNoNewRecordsAndNamesTheKeysOffset) {
  QueueCluster queue(Ordered());
  Add(queue, "-");
  for (size_t added = 0; added < KeyOrder::kMaxRecords; added += 10'000) {
    Add(queue, std::string(10'000, 'a'));
  }
  Add(queue, "b");
  ASSERT_EQ(TakeAll(queue), (Offsets{0, 1}));
  EXPECT_TRUE(TakeAll(queue).empty());
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kFull);
  EXPECT_THAT(queue.Backlog().stall_detail, ::testing::HasSubstr("99999 behind offset 1 of"));
  Settle(queue, {0, 1}, kAccept);
  EXPECT_EQ(TakeAll(queue), (Offsets{2, KeyOrder::kMaxRecords + 1}));
}

TEST(KeyOrder, ItBeginsNoMoreRecordsThanTheNextLeaderTakesOver) {
  QueueCluster queue(Ordered());
  constexpr auto kLast = static_cast<int64_t>(KeyOrder::kMaxRecords) - 1;
  for (int64_t added = 0; added < kLast; added += 11'111) Add(queue, std::string(11'111, 'a'));
  Add(queue, "bc-");
  EXPECT_EQ(TakeAll(queue), (Offsets{0, kLast}));
  Settle(queue, {0, kLast}, kRelease);
  MoveLeader(queue);
  EXPECT_EQ(TakeAll(queue), (Offsets{0, kLast}));
}

TEST(KeyOrder, ANewLeaderWithoutRoomForTheKeysSaysSo) {
  QueueCluster queue(Ordered());
  for (int batch = 0; batch < 3; ++batch) Add(queue, std::string(10'000, 'a'));
  ASSERT_EQ(TakeAll(queue), Offsets{0});
  Add(queue, "b");
  ASSERT_EQ(TakeAll(queue), Offsets{30'000});
  Settle(queue, {30'000}, kRelease);
  for (const int32_t node : {1, 2, 3}) {
    server::queues::RunBudget& budget = queue.partition(node).core().options().queue_memory->runs;
    budget.Change("", 0, budget.limit());
  }
  MoveLeader(queue);
  EXPECT_THAT(TakeAll(queue), ::testing::Not(::testing::Contains(30'000)));
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kFull);
}

TEST(KeyOrder, ATopicInTheTrashFreesItsLinesAndKeepsItsOrder) {
  QueueCluster queue(Ordered());
  Add(queue, std::string(1'000, 'a') + "b");
  ASSERT_EQ(TakeAll(queue), (Offsets{0, 1'000}));
  server::queues::RunBudget& budget =
      queue.partition(queue.Leader()).core().options().queue_memory->runs;
  budget.Change("", 0, budget.limit() - 500);
  ASSERT_FALSE(budget.HasRoom(""));
  queue.partition(queue.Leader()).UpdateTopic("topic", /*in_trash=*/true);
  queue.RunFor(TestCluster::kSecond);
  EXPECT_TRUE(budget.HasRoom(""));
  budget.Change("", budget.limit() - 500, 0);
  queue.partition(queue.Leader()).UpdateTopic("topic", /*in_trash=*/false);
  EXPECT_EQ(TakeAll(queue), (Offsets{0, 1'000}));
}

TEST(KeyOrder, ItsLinesCountAgainstTheNodesBudget) {
  QueueCluster queue(Ordered());
  server::queues::RunBudget& budget =
      queue.partition(queue.AwaitOpen()).core().options().queue_memory->runs;
  budget.Change("", 0, budget.limit());
  Add(queue, std::string(KeyOrder::kGuaranteedRecords, 'a') + "b");
  EXPECT_EQ(TakeAll(queue), Offsets{0});
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kFull);
  budget.Change("", budget.limit(), 0);
  EXPECT_EQ(TakeAll(queue), Offsets{KeyOrder::kGuaranteedRecords});
}

}  // namespace
}  // namespace jangada::testing
