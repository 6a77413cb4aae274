// One partition of a queue on three nodes, in virtual time.
#include <algorithm>

#include "server/partition/queues/acquirer.h"
#include "tests/server/partition/queues/queue_cluster.h"

namespace jangada::testing {
namespace {

using enum server::AcknowledgeType;
using Kind = server::QueueOrder::Kind;
constexpr int64_t kSec = TestCluster::kSecond;

Settings WithLetters() {
  return {{server::kDeadLetterTopicKey, "dead"},
          {"errors.deadletterqueue.copy.record.enable", "true"}};
}
Settings WithDates() { return {{"share.deliver.at.enable", "true"}}; }

TEST(Queue, WorkersShareABatchAndEachGetsOnlyItsSlice) {
  QueueCluster queue;
  queue.Add(100, {}, 100);
  EXPECT_EQ(queue.Take("a", 2), Span(0, 2));
  const server::AcquiredRecords one = queue.Acquire("b", 1).value();
  EXPECT_EQ(OffsetsOf(one), Offsets{2});
  EXPECT_LT(one.batches.at(0).bytes.size(), 200U);
  EXPECT_EQ(queue.Take("c", 500), Span(3, 100));
  EXPECT_EQ(queue.Backlog().in_flight, 100);
}

TEST(Queue, AnAcceptedRecordNeverReturnsAndAllOthersDoWithoutACount) {
  QueueCluster queue;
  queue.Add(6);
  queue.Take("a", 6);
  ASSERT_TRUE(queue.Settle("a", {1, 4}, kAccept).ok());
  queue.RestartAll();
  EXPECT_FALSE(queue.Settle("a", {0}, kAccept).value().not_held.empty());
  const server::AcquiredRecords again = queue.Acquire("b", 10).value();
  EXPECT_EQ(OffsetsOf(again), (Offsets{0, 2, 3, 5}));
  EXPECT_EQ(again.ranges.at(0).delivery_count, 1);
}

TEST(Queue, AnAcceptanceIsAnsweredOnlyOnceAMajorityHasIt) {
  QueueCluster queue;
  queue.Add(1);
  queue.Take("a", 1);
  const int leader = queue.AwaitOpen();
  queue.Isolate(leader);
  const auto answer = std::make_shared<std::optional<bool>>();
  queue.partition(leader).queues().Acknowledge({{"q", "a", {}}, {{{0, 1}, kAccept}}},
                                               [answer](const auto& got) { *answer = got.ok(); });
  queue.AwaitLeader(leader);
  EXPECT_EQ(queue.Take("b", 1), Offsets{0});
  queue.Heal();
  ASSERT_TRUE(queue.RunUntil([&] { return answer->has_value(); }, 60 * kSec));
  EXPECT_EQ(*answer, false);
}

TEST(Queue, ALockRunsOutUnlessItIsRenewedAndThenCountsAsADelivery) {
  QueueCluster queue;
  queue.Add(2);
  queue.Take("a", 2);
  queue.RunFor(20 * kSec);
  ASSERT_TRUE(queue.Settle("a", {1}, kRenew).ok());
  queue.RunFor(20 * kSec);
  EXPECT_EQ(queue.Settle("a", {0, 1}, kAccept).value().not_held,
            (std::vector<server::OffsetRange>{{0, 1}}));
  queue.RestartAll();
  const server::AcquiredRecords again = queue.Acquire("b", 10).value();
  EXPECT_EQ(OffsetsOf(again), Offsets{0});
  EXPECT_EQ(again.ranges.at(0).delivery_count, 2);
}

TEST(Queue, OneWaitingWorkerIsWokenForARecordAndAnotherIfItDoesNotCome) {
  QueueCluster queue;
  const auto woken = std::make_shared<int>(0);
  for (int i = 0; i < 10; ++i) {
    queue.partition(queue.AwaitOpen())
        .queues()
        .Watch({{"q", "w", {}}, 50 * kSec},
               [woken](const auto& got) { *woken += got.ok() && *got; });
  }
  queue.Add(1);
  ASSERT_TRUE(queue.RunUntil([&] { return *woken > 0; }));
  EXPECT_EQ(*woken, 1);
  ASSERT_TRUE(queue.RunUntil([&] { return *woken > 1; }, kSec));
  queue.Take("w", 1);
  queue.RunFor(kSec);
  EXPECT_EQ(*woken, 3);
}

TEST(Queue, AHeldAndManyDelayedRecordsHoldUpNoOtherAndNoneIsEarlyAfterARefill) {
  QueueCluster queue(WithDates(), {.checkpoint_every_bytes = 20'000});
  queue.AwaitOpen();
  const int64_t due_ms = queue.DateMs() + 600'000;
  const int absent = queue.Leader() % 3 + 1;
  queue.Crash(absent);
  queue.Add(1);
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 1).ok());
  queue.Add(1);
  ASSERT_EQ(queue.Take("slow", 1), Offsets{1});
  std::map<int, int64_t> dates;
  for (int place = 0; place < 1'000; place += 10) dates[place] = due_ms + place;
  for (int i = 0; i < 20; ++i) queue.Add(1'000, dates);
  EXPECT_EQ(queue.Drain().size(), 18'000U);
  EXPECT_EQ(queue.Backlog().delayed, 2'000);
  queue.RunFor(kSec);
  queue.Start(absent);
  ASSERT_TRUE(queue.RunUntil([&] { return queue.Converged(); }));
  ASSERT_TRUE(queue.partition(queue.Leader()).replica().TransferLeadership(NodeId(absent)).ok());
  ASSERT_TRUE(queue.RunUntil([&] { return queue.Leader() == absent; }));
  EXPECT_EQ(queue.Drain(), Offsets{1});
  queue.RunFor((due_ms - queue.DateMs() - 1) * 1000);
  EXPECT_TRUE(queue.Take("a", 1).empty());
  queue.RunFor(kSec + 1'000);
  EXPECT_EQ(queue.Drain().size(), 2'000U);
}

TEST(Queue, RecordsThatFallDueInNoOrderDoNotEachCostAReadOfTheirBatch) {
  constexpr int kBatches = 20;
  constexpr int kDelayedOfBatch = 50;
  QueueCluster queue(WithDates(), {.cache_bytes = 50'000});  // for commands, and for no batch
  queue.AwaitOpen();
  const int64_t first_ms = queue.DateMs() + 60'000;
  // Every 20 ms one record falls due, of each batch in turn, for twice as long as excerpts reach.
  for (int batch = 0; batch < kBatches; ++batch) {
    std::map<int, int64_t> dates;
    for (int i = 0; i < kDelayedOfBatch; ++i) {
      dates[20 * i] = first_ms + (int64_t{20} * ((i * kBatches) + batch));
    }
    queue.Add(1'000, dates, 100);
  }
  queue.Drain();
  queue.RunFor((first_ms - queue.DateMs()) * 1000);
  const storage::MemLogStore& store = queue.store(queue.Leader());
  const size_t reads_before = store.reads();
  size_t taken = 0;
  while (queue.DateMs() < first_ms + 21'000) {
    queue.RunFor(10'000);
    taken += queue.Drain().size();
  }
  EXPECT_EQ(taken, size_t{kBatches} * kDelayedOfBatch);
  EXPECT_GE(store.reads() - reads_before, size_t{kBatches});
  EXPECT_LE(store.reads() - reads_before, size_t{kBatches} * 3);
}

TEST(Queue, ARecordThatFailsAfterItsBatchWasExcerptedIsNotSkipped) {
  QueueCluster queue;
  for (int batch = 0; batch < 2; ++batch) queue.Add(1'000, {}, 100);
  ASSERT_EQ(queue.Take("a", 2'000), Span(0, 2'000));
  queue.RunFor(3 * kSec);  // so that the leader drops the batches
  ASSERT_TRUE(queue.Settle("a", {10, 1'010}, kReturn).ok());
  ASSERT_TRUE(queue.Settle("a", {20, 40}, kRelease).ok());
  ASSERT_EQ(queue.Take("b", 2), (Offsets{10, 1'010}));
  ASSERT_TRUE(queue.Settle("a", {30}, kRelease).ok());
  EXPECT_EQ(queue.Drain(), (Offsets{20, 30, 40}));
}

TEST(Queue, BackoffDoublesAndOutlastsARestart) {
  QueueCluster queue(Settings{{"share.retry.backoff.ms", "20000"}});
  queue.Add(1);
  for (const int64_t wait_ms : {20'000, 40'000}) {
    ASSERT_EQ(queue.Take("a", 1), Offsets{0});
    const int64_t released_ms = queue.DateMs();
    ASSERT_TRUE(queue.Settle("a", {0}, kRelease).ok());
    queue.RestartAll();
    queue.AwaitOpen();
    queue.RunFor((released_ms + wait_ms - queue.DateMs() - 1) * 1000);
    EXPECT_TRUE(queue.Take("a", 1).empty());
    queue.RunFor(10'000);
  }
  EXPECT_EQ(queue.Take("a", 1), Offsets{0});
}

TEST(Queue, ALeaderWhoseClockIsAMinuteAheadOrUncheckedDeliversNothingEarly) {
  QueueCluster queue(WithDates(), {.cluster_clock = true});
  const int leader = queue.AwaitOpen();
  queue.Add(2, {{0, queue.DateMs() + 30'000}, {1, queue.DateMs() - 1'000}});
  queue.executor(leader).SetWallShift(60'000);
  EXPECT_TRUE(queue.Drain().empty());
  queue.date(leader).Tell(queue.executor(leader), -60'000);
  EXPECT_EQ(queue.Drain(), Offsets{1});
  queue.RunFor(30 * kSec);
  EXPECT_EQ(queue.Drain(), Offsets{0});
}

TEST(Queue, ADelayThatBeginsWhileNoDateIsAgreedIsCountedFromWhenOneIs) {
  for (const int64_t wrong_ms : {-3'600'000, 3'600'000}) {
    QueueCluster queue({{"share.retry.backoff.ms", "5000"}}, {.cluster_clock = true});
    const int leader = queue.AwaitOpen();
    queue.Add(1);
    queue.executor(leader).SetWallShift(wrong_ms);
    ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), server::AcknowledgeType::kRelease).ok());
    queue.date(leader).Tell(queue.executor(leader), -wrong_ms);
    EXPECT_TRUE(queue.Drain().empty());
    queue.RunFor(6 * kSec);
    EXPECT_EQ(queue.Drain(), Offsets{0});
  }
}

TEST(Queue, ARecordThatKillsItsWorkerTakesNoOtherAlong) {
  QueueCluster queue(WithLetters());
  queue.Add(500);
  for (Offsets some = queue.Take("a", 500); !some.empty(); some = queue.Take("a", 500)) {
    if (std::ranges::count(some, 250) > 0) {
      queue.RunFor(31 * kSec);
    } else {
      ASSERT_TRUE(queue.Settle("a", some, kAccept).ok());
    }
  }
  EXPECT_EQ(queue.Backlog().accepted_total, 499);
  ASSERT_EQ(queue.LetterOffsets(), Offsets{250});
  EXPECT_EQ(queue.letters[0].value, "250");
  EXPECT_EQ(queue.letters[0].headers.at(4), (RecordHeader{"__dlq.errors.delivery.count", "5"}));
}

TEST(Queue, ALetterWaitsForItsTargetAndANewLeaderDoesNotDoubleIt) {
  QueueCluster queue(WithLetters());
  queue.Add(3);
  queue.target_is_down = true;
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 3), kReject).ok());
  queue.RunFor(10 * kSec);
  EXPECT_EQ(queue.Backlog().dying, 3);
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kDeadLetters);
  EXPECT_EQ(queue.Order(Kind::kReset, 0).error().code, ErrorCode::kFailedPrecondition);
  queue.target_is_down = false;
  queue.loses_answers = true;
  ASSERT_TRUE(queue.RunUntil([&] { return !queue.letters.empty(); }));
  queue.RestartAll();
  queue.loses_answers = false;
  queue.RunFor(10 * kSec);
  EXPECT_EQ(queue.Backlog().dead, 3);
  EXPECT_EQ(queue.LetterOffsets(), Span(0, 3));
}

TEST(Queue, ALetterIsWrittenThoughItsRecordIsTrimmedMeanwhile) {
  QueueCluster queue(WithLetters());
  queue.Add(2);
  queue.target_is_down = true;
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 2), kReject).ok());
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 1).ok());
  queue.RestartAll();
  queue.target_is_down = false;
  queue.RunFor(10 * kSec);
  ASSERT_EQ(queue.LetterOffsets(), Span(0, 2));
  EXPECT_EQ(queue.letters[0].value, std::nullopt);
  EXPECT_EQ(queue.letters[1].value, "1");
}

TEST(Queue, ARedriveReopensEachDeadRecordOnceAndNamesThoseThatAreGone) {
  QueueCluster queue;
  queue.Add(6);
  queue.Take("a", 6);
  ASSERT_TRUE(queue.Settle("a", {0, 1, 4}, kReject).ok());
  ASSERT_TRUE(queue.Settle("a", {2, 3, 5}, kAccept).ok());
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 2).ok());
  const server::QueueOutcome first = queue.Order(Kind::kRedrive).value();
  EXPECT_EQ(first.redriven, 1);
  EXPECT_EQ(first.gone_offsets, (std::vector<server::OffsetRange>{{0, 2}}));
  queue.RestartAll();
  EXPECT_EQ(queue.Drain(), Offsets{4});
  const server::QueueOutcome second = queue.Order(Kind::kRedrive).value();
  EXPECT_EQ(second.redriven + second.gone, 0);
}

TEST(Queue, ARedriveWhoseCommitTimedOutNeitherBlocksTheNextNorIsRepeated) {
  QueueCluster queue({}, {.proposal_timeout_us = kSec / 10});
  queue.Add(1);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), kReject).ok());
  const int leader = queue.Leader();
  for (int node = 1; node <= 3; ++node) queue.SetSyncDelay(node, kSec / 2);
  ASSERT_EQ(queue.Order(Kind::kRedrive).error().code, ErrorCode::kTimeout);
  ASSERT_EQ(queue.Take("a", 1), Offsets{0});
  // The applied state still has the record as dead. Reopening it again would break the lock.
  EXPECT_EQ(queue.Order(Kind::kRedrive).error().code, ErrorCode::kTimeout);

  for (int node = 1; node <= 3; ++node) queue.SetSyncDelay(node, 1'000);
  queue.RunFor(3 * kSec);
  ASSERT_EQ(queue.Leader(), leader);
  const Result<server::QueueOutcome> outcome = queue.Order(Kind::kRedrive);
  ASSERT_TRUE(outcome.ok()) << outcome.error().message;
  EXPECT_EQ(outcome->redriven, 0);
  EXPECT_TRUE(queue.Settle("a", {0}, kAccept).value().not_held.empty());
}

TEST(Queue, ARedriveNamesWhatCompactionHasRemovedAlsoAfterAReset) {
  QueueCluster queue({}, {.config = {.deletes_old = false, .retention_ms = -1, .compacts = true}});
  for (int i = 0; i < 3; ++i) queue.Add(5, {}, 1);  // all of one key
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 15), kReject).ok());
  ASSERT_TRUE(queue.Order(Kind::kReset, 15).ok());
  queue.partition(queue.Leader()).Compact([](const auto&) {});
  queue.RunFor(40 * kSec);
  const server::QueueOutcome outcome = queue.Order(Kind::kRedrive).value();
  EXPECT_EQ(outcome.redriven, 1);
  EXPECT_EQ(outcome.gone_offsets, (std::vector<server::OffsetRange>{{0, 14}}));
  EXPECT_EQ(queue.Drain(), Offsets{14});
  EXPECT_EQ(queue.Backlog().dead, 0);
}

TEST(Queue, ARecordThatIsTrimmedInFlightAndThenSettledIsNotLost) {
  QueueCluster queue;
  queue.Add(5);
  queue.Take("a", 3);
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 4).ok());
  ASSERT_TRUE(queue.Settle("a", {0}, kAccept).ok());
  ASSERT_TRUE(queue.Settle("a", {1}, kReject).ok());
  EXPECT_EQ(queue.Backlog().lost_total, 2);
}

TEST(Queue, TheTrashEndsItsLocksAndTurningDatesOffFreesTheirRecords) {
  QueueCluster queue(WithDates());
  queue.Add(2, {{1, INT64_MAX}});
  ASSERT_EQ(queue.Take("a", 2), Offsets{0});
  for (const bool in_trash : {true, false}) {
    queue.partition(queue.Leader()).UpdateTopic("topic", in_trash);
  }
  EXPECT_EQ(queue.Drain(), Offsets{0});
  queue.Define({{"share.deliver.at.enable", "false"}});
  EXPECT_EQ(queue.Drain(), Offsets{1});
}

TEST(Queue, DelayedRecordsInTheTrashLeaveRoomForOthersAndComeBack) {
  QueueCluster queue(WithDates());
  std::map<int, int64_t> due_ms;
  for (int place = 0; place < 400; ++place) due_ms[place] = queue.DateMs() + 60'000 + place;
  queue.Add(401, due_ms);
  ASSERT_EQ(queue.Drain(), Offsets{400});
  server::Partition& partition = queue.partition(queue.Leader());
  server::queues::RunBudget& budget = partition.core().options().queue_memory->runs;
  budget.Change("", 0, budget.limit() - 100);
  ASSERT_FALSE(budget.HasRoom(""));
  partition.UpdateTopic("topic", /*in_trash=*/true);
  EXPECT_TRUE(budget.HasRoom(""));
  queue.RunFor(120 * kSec);
  partition.UpdateTopic("topic", /*in_trash=*/false);
  EXPECT_FALSE(budget.HasRoom(""));
  EXPECT_EQ(queue.Drain(), Span(0, 400));
  budget.Change("", budget.limit() - 100, 0);
}

TEST(Queue, ALeaderInTheTrashEndsAndItsLettersFollowAnUndelete) {
  QueueCluster queue(WithLetters());
  queue.Add(2);
  ASSERT_EQ(queue.Take("a", 1), Offsets{0});
  queue.target_is_down = true;
  ASSERT_TRUE(queue.Settle("a", {0}, kReject).ok());
  server::Partition& partition = queue.partition(queue.Leader());
  std::optional<Result<bool>> watched;
  ASSERT_EQ(queue.Drain(), Offsets{1});
  partition.queues().Watch({.worker = {.queue = "q"}, .max_wait_us = 60 * kSec},
                           [&watched](Result<bool> got) { watched.emplace(std::move(got)); });
  partition.UpdateTopic("topic", /*in_trash=*/true);
  queue.RunFor(kSec);
  EXPECT_TRUE(watched && !watched->ok()) << "the leader's end fails its watchers";
  queue.target_is_down = false;
  partition.UpdateTopic("topic", /*in_trash=*/false);
  queue.RunFor(10 * kSec);
  EXPECT_EQ(queue.LetterOffsets(), Offsets{0});
  EXPECT_EQ(queue.Drain(), Offsets{});
}

TEST(Queue, ALetterIsCompressedIfItMustAndNeverGoesToATopicThatTheQueueReads) {
  const char* copies = "errors.deadletterqueue.copy.record.enable";
  QueueCluster queue({{server::kDeadLetterTopicKey, "topic"}, {copies, "true"}});
  const std::string value(3 << 20, 'v');
  storage::BatchBuilder builder(Compression::kGzip);
  builder.Add({.timestamp_ms = queue.DateMs(), .value = value});
  ASSERT_TRUE(queue.Produce(builder.Build().value()).ok());
  ASSERT_EQ(OffsetsOf(queue.Acquire("a", 1).value()), Offsets{0});
  ASSERT_TRUE(queue.Settle("a", {0}, kReject).ok());
  queue.RunFor(10 * kSec);
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kDeadLetters);
  queue.Define({{server::kDeadLetterTopicKey, "dead"}, {copies, "true"}});
  queue.RunFor(10 * kSec);
  ASSERT_EQ(queue.letters.size(), 1U);
  EXPECT_TRUE(queue.letters[0].value == value);
}

TEST(Queue, RecordsThatAreTrimmedUnfinishedAreCounted) {
  QueueCluster queue;
  queue.Add(10);
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 2), kAccept).ok());
  ASSERT_TRUE(queue.Settle("a", queue.Take("a", 2), kRelease).ok());
  ASSERT_TRUE(queue.DeleteRecords(queue.Leader(), 7).ok());
  queue.RunFor(kSec);
  EXPECT_EQ(queue.Backlog().lost_total, 5);
  EXPECT_GE(queue.Backlog().lost_ago_ms, 0);
  EXPECT_EQ(queue.Drain(), Span(7, 10));
}

TEST(Queue, WhatCompactionRemovesUnderLocksIsFinished) {
  QueueCluster queue({}, {.config = {.deletes_old = false, .retention_ms = -1, .compacts = true}});
  for (int i = 0; i < 3; ++i) queue.Add(5, {}, 1);  // all of one key
  ASSERT_EQ(queue.Take("a", 7), Span(0, 7));
  queue.partition(queue.Leader()).Compact([](const auto&) {});
  queue.RunFor(40 * kSec);
  queue.RestartAll();
  EXPECT_EQ(queue.Drain(), Offsets{14});
  EXPECT_EQ(queue.Backlog().unfinished(), 0);
}

TEST(Queue, ItBeginsAtTheEndButAnAddedPartitionAtItsBeginning) {
  QueueCluster queue;
  queue.Add(3);
  queue.Define({}, {.id = 2, .partitions = 1, .start_ms = server::kLatestOffset});
  EXPECT_TRUE(queue.Drain().empty());
  queue.Define({}, {.id = 3, .partitions = 0, .start_ms = server::kLatestOffset});
  EXPECT_EQ(queue.Drain(), Span(0, 3));
  EXPECT_EQ(queue.Order(Kind::kReset, 1).value().start_offset, 1);
  EXPECT_EQ(queue.Drain(), Span(1, 3));
}

TEST(Queue, ALeaderWithOldMetadataDoesNotCloseIt) {
  QueueCluster queue;
  queue.Add(3);
  EXPECT_EQ(queue.Drain(), Span(0, 3));
  const auto old = std::make_shared<server::ClusterMetadata>(*queue.metadata);
  old->queues = nullptr;
  for (const int node : {1, 2, 3}) queue.stale[node] = old;
  queue.RestartAll();
  EXPECT_TRUE(queue.Drain().empty());
}

TEST(Queue, AtItsLimitOfRunsItTakesNoNewRecordsAndForgetsNone) {
  constexpr int kRuns = server::queues::Acquirer::kMaxRuns;
  QueueCluster queue(WithDates());
  const int64_t due_ms = queue.DateMs() + 100'000;
  std::map<int, int64_t> dates;
  for (int place = 0; place < 10'000; ++place) dates[place] = due_ms + place;
  for (int i = 0; i < kRuns / 10'000; ++i) queue.Add(10'000, dates);
  queue.Add(1);
  EXPECT_TRUE(queue.Drain().empty());
  EXPECT_EQ(queue.Backlog().stall_reason, server::QueueStallReason::kFull);
  queue.RunFor(kSec);
  const Bytes state = queue.partition(queue.Leader()).replica().machine().EncodeState();
  EXPECT_LT(state.size(), 2U << 20);
  server::PartitionState restored(1);
  ASSERT_TRUE(restored.Restore(state.view(), kRuns + 1, 0).ok());
  EXPECT_EQ(restored.queues().all().at(1).unfinished.size(), size_t{kRuns});
}

TEST(Queue, ItsCheckpointItsRunsAndAStartDoNotGrowWithWhatIsAcknowledged) {
  constexpr size_t kCheckpointEveryBytes = 10'000;
  QueueCluster queue(WithDates(), {.checkpoint_every_bytes = kCheckpointEveryBytes});
  queue.Add(1, {{0, INT64_MAX}});  // so that the queue's start stays where it is
  for (const int records : {1'000, 9'000}) {
    for (int i = 0; i < records; ++i) {
      if (i % 100 == 0) queue.Add(100);
      ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), kAccept).ok());
    }
    queue.RestartAll();
    server::Replica& replica = queue.partition(queue.AwaitOpen()).replica();
    EXPECT_LT(replica.counters().applied_bytes, 2 * kCheckpointEveryBytes);
    const Bytes state = replica.machine().EncodeState();
    EXPECT_LT(state.size(), 2'000U);
    server::PartitionState restored(1);
    ASSERT_TRUE(restored.Restore(state.view(), queue.Backlog().end_offset, 0).ok());
    const server::queues::QueueState& runs = restored.queues().all().at(1);
    EXPECT_EQ(runs.unfinished.size() + runs.dead.size(), 1U);
  }
}

TEST(Queue, ACheckpointThatIsCutIsRefused) {
  QueueCluster queue;
  queue.Add(10);
  queue.Take("a", 10);
  ASSERT_TRUE(queue.Settle("a", {1, 3}, kReject).ok());
  const Bytes state = queue.partition(queue.Leader()).replica().machine().EncodeState();
  for (size_t size = 1; size < state.size(); ++size) {
    EXPECT_FALSE(server::PartitionState(1).Restore(state.view().substr(0, size), 10, 0).ok());
  }
}

TEST(Queue, AcknowledgementsDoNotMakeRetentionDeleteRecordsEarlier) {
  QueueCluster queue({}, {.config = {.retention_ms = -1, .retention_bytes = 200'000}});
  for (int i = 0; i < 50; ++i) queue.Add(100, {}, 20);
  for (int i = 0; i < 5'000; ++i) ASSERT_TRUE(queue.Settle("a", queue.Take("a", 1), kAccept).ok());
  queue.Add(1);
  queue.RunFor(20 * kSec);
  EXPECT_EQ(queue.partition(queue.Leader()).log_start_offset(), 0);
  for (int i = 0; i < 200; ++i) queue.Add(100, {}, 20);
  queue.RunFor(20 * kSec);
  EXPECT_GT(queue.partition(queue.Leader()).log_start_offset(), 10'000);
}

}  // namespace
}  // namespace jangada::testing
