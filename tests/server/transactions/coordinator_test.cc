// The coordinator of transactions among its participants: what a transaction costs, and that none
// hangs, whoever crashes when.
#include <gtest/gtest.h>

#include <string>

#include "tests/server/transactions/transactions_cluster.h"

namespace jangada::server::transactions::testing {
namespace {

using Cluster = TransactionsCluster;
constexpr GroupId kFirst = Cluster::kFirst;
constexpr GroupId kSecond = Cluster::kSecond;
constexpr int64_t kSecondUs = Cluster::kSecondUs;

GroupMembership NoMember() { return {.group = "g"}; }

Result<TransactionDescription> Describe(Cluster& cluster, const std::string& id) {
  return cluster.Await(Cluster::Begin<Result<TransactionDescription>>(
      [&](auto done) { cluster.coordinator().Describe(id, std::move(done)); }));
}

void ExpectNothingOpen(Cluster& cluster) {
  for (const GroupId group : {kFirst, kSecond}) {
    EXPECT_EQ(cluster.partition(group).last_stable_offset(),
              cluster.partition(group).high_watermark());
    EXPECT_EQ(cluster.partition(group).counters().orphans_aborted, 0U);
  }
  EXPECT_TRUE(cluster.groups().state().transactions().all().empty());
  EXPECT_EQ(cluster.coordinator().vitals().open_transactions, 0U);
}

/// A producer of the id "x" with its last epoch.
Producer WithLastEpoch(Cluster& cluster, bool v2) {
  cluster.Init("x");
  for (int epoch = 0; epoch < kLastEpoch - 1; ++epoch) {
    cluster.coordinator().Init({"x", 60'000}, [](const auto&) {});
    if (epoch % 1000 == 0) cluster.RunFor(10'000);
  }
  return cluster.Init("x", v2);
}

/// Commits "a" in kFirst and "b" in kSecond, which does not get its marker.
Producer CommitWithSecondCutOff(Cluster& cluster, bool v2) {
  Producer producer = cluster.Init("x", v2, 10'000);
  EXPECT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
  EXPECT_TRUE(cluster.Produce(producer, kSecond, {"b"}).ok());
  cluster.CutOff(kSecond);
  EXPECT_TRUE(cluster.End(producer, true).ok());
  return producer;
}

TEST(Transactions, ACommitTakesOneRoundAndAThousandInARowMeetNoRefusal) {
  for (const bool v2 : {true, false}) {
    Cluster cluster;
    cluster.MoveLeader(kFirst, 2);
    Producer producer = cluster.Init("x", v2);
    const int64_t began_us = cluster.now_us();
    for (int i = 0; i < 1000; ++i) {
      ASSERT_EQ(CodeOf(cluster.Produce(producer, kFirst, {"r"})), std::nullopt) << i;
      const int64_t asked_us = cluster.now_us();
      ASSERT_TRUE(cluster.End(producer, true).ok());
      // Now and then it waits for the sync of a note that earlier transactions are complete.
      ASSERT_LT(cluster.now_us() - asked_us, 2 * Cluster::kRoundUs) << i;
    }
    // Add, records and decision; markers run beside the next add.
    const int64_t cycle_us = (cluster.now_us() - began_us) / 1000;
    EXPECT_LT(cycle_us, (v2 ? 4 : 5) * Cluster::kRoundUs);
    cluster.RunFor(kSecondUs);
    EXPECT_EQ(cluster.ReadCommitted(kFirst).size(), 1000U);
    EXPECT_EQ(cluster.coordinator().counters().transactions_committed, 1000U);
    ExpectNothingOpen(cluster);
  }
}

TEST(Transactions, ACrashAtAnyMomentOfACommitLeavesAllOrNothing) {
  int committed = 0;
  int aborted = 0;
  for (int64_t after_us = 0; after_us < 4 * Cluster::kRoundUs; after_us += 200) {
    for (const int crashed : {1, 2}) {
      Cluster cluster;
      cluster.MoveLeader(kSecond, 2);
      Producer producer = cluster.Init("x", true, 3'000);
      ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
      ASSERT_TRUE(cluster.Produce(producer, kSecond, {"b"}).ok());
      ASSERT_TRUE(cluster.Await(cluster.BeginStage(producer, NoMember(), 7)).ok());
      bool answered = false;
      cluster.coordinator().End({"x", producer.identity, true},
                                [&answered](const auto& ended) { answered = ended.ok(); });
      if (after_us > 0) cluster.RunFor(after_us);
      cluster.Crash(crashed);
      cluster.RunFor(10 * kSecondUs);

      const bool all = cluster.ReadCommitted(kFirst) == Values{"a"};
      EXPECT_TRUE(all || !answered);
      EXPECT_EQ(cluster.ReadCommitted(kSecond), all ? Values{"b"} : Values());
      EXPECT_EQ(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset, all ? 7 : -1);
      ExpectNothingOpen(cluster);
      ++(all ? committed : aborted);
    }
  }
  EXPECT_GT(committed, 0);
  EXPECT_GT(aborted, 0);
}

TEST(Transactions, TheNextTransactionWaitsForTheMarkersOfTheLastOne) {
  Cluster cluster;
  Producer producer = cluster.Init("x", /*v2=*/false);
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"committed"}).ok());
  cluster.HoldMarkers(true);
  ASSERT_TRUE(cluster.End(producer, true).ok());
  const TransactionDescription held = Describe(cluster, "x").value();
  EXPECT_EQ(held.state, TransactionState::kPrepareCommit);
  EXPECT_EQ(held.participants, (std::vector<TopicPartition>{{"t", 0}}));
  EXPECT_EQ(CodeOf(cluster.Await(cluster.BeginAdd(producer, kFirst))), ErrorCode::kThrottled);

  const auto added = cluster.BeginAdd(producer, kFirst);
  cluster.RunFor(kSecondUs);
  EXPECT_FALSE(added->has_value());
  cluster.Release();
  ASSERT_TRUE(cluster.Await(added).ok());
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"aborted"}).ok());
  ASSERT_TRUE(cluster.End(producer, false).ok());
  cluster.RunFor(kSecondUs);
  EXPECT_EQ(cluster.ReadCommitted(kFirst), Values{"committed"});
  EXPECT_EQ(Describe(cluster, "x")->state, TransactionState::kCompleteAbort);
}

TEST(Transactions, AMarkerThatComesAgainEndsNoLaterTransaction) {
  Cluster cluster;
  Producer producer = cluster.Init("x", /*v2=*/false);
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"first"}).ok());
  const TransactionNumber first = cluster.Await(cluster.BeginAdd(producer, kFirst))->number;
  ASSERT_TRUE(cluster.End(producer, true).ok());
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"second"}).ok());
  EXPECT_TRUE(cluster
                  .Await(Cluster::Begin<Status>([&](auto done) {
                    cluster.partition(kFirst).participant().End({producer.identity, first, true},
                                                                std::move(done));
                  }))
                  .ok());
  ASSERT_TRUE(cluster.End(producer, false).ok());
  cluster.RunFor(kSecondUs);
  EXPECT_EQ(cluster.ReadCommitted(kFirst), Values{"first"});
}

TEST(Transactions, ASlowMarkerIsWrittenOnceAndEndsItsTransaction) {
  for (const int64_t sync_us : {1'600'000, 3'000'000, 5'000'000}) {
    Cluster cluster;
    Producer producer = cluster.Init("x");
    ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
    ASSERT_TRUE(cluster.Await(cluster.BeginStage(producer, NoMember(), 7)).ok());
    cluster.HoldMarkers(true);
    ASSERT_TRUE(cluster.End(producer, true).ok());
    for (int node = 1; node <= Cluster::kNodes; ++node) cluster.SetSyncDelay(node, sync_us);
    cluster.Release();
    cluster.RunFor(40 * kSecondUs);
    ExpectNothingOpen(cluster);
    EXPECT_EQ(cluster.partition(kFirst).high_watermark(), 2) << sync_us;
  }
}

TEST(Transactions, ACommandOfAnEarlierTermMayCompleteMarkersThatAreUnderWayAgain) {
  for (const bool begins_next : {false, true}) {
    Cluster cluster;
    Producer producer = WithLastEpoch(cluster, /*v2=*/false);
    ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
    ASSERT_TRUE(cluster.End(producer, true).ok());
    cluster.RunFor(3 * Cluster::kRoundUs);
    ASSERT_EQ(Describe(cluster, "x")->state, TransactionState::kCompleteCommit);
    cluster.HoldProducerIds(true);
    const auto started = Cluster::Begin<Result<ProducerIdentity>>(
        [&](auto done) { cluster.coordinator().Init({"x", 60'000}, std::move(done)); });
    cluster.HoldMarkers(true);
    cluster.MoveLeader(Cluster::kCoordinator, 2);
    cluster.MoveLeader(Cluster::kCoordinator, 1);
    ASSERT_EQ(Describe(cluster, "x")->state, TransactionState::kPrepareCommit);
    if (begins_next) cluster.BeginAdd(producer, kSecond);

    cluster.HoldProducerIds(false);
    cluster.RunFor(3 * kSecondUs);
    cluster.Release();
    EXPECT_TRUE(cluster.Await(started).ok());
    cluster.RunFor(kSecondUs);
    ExpectNothingOpen(cluster);
    EXPECT_EQ(cluster.ReadCommitted(kFirst), Values{"a"});
  }
}

TEST(Transactions, AnInitThatWaitedForAProducerIdDoesNotFenceItsOwnRetry) {
  for (const bool is_new : {true, false}) {
    Cluster cluster;
    if (!is_new) WithLastEpoch(cluster, /*v2=*/true);
    cluster.HoldProducerIds(true);
    const auto abandoned = Cluster::Begin<Result<ProducerIdentity>>(
        [&](auto done) { cluster.coordinator().Init({"x", 60'000}, std::move(done)); });
    cluster.MoveLeader(Cluster::kCoordinator, 2);
    Producer producer = cluster.Init("x");
    ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
    cluster.MoveLeader(Cluster::kCoordinator, 1);

    cluster.HoldProducerIds(false);
    EXPECT_EQ(CodeOf(cluster.Await(abandoned)), ErrorCode::kUnavailable);
    EXPECT_EQ(CodeOf(cluster.End(producer, true)), std::nullopt);
    cluster.RunFor(kSecondUs);
    EXPECT_EQ(cluster.ReadCommitted(kFirst), Values{"a"});
  }
}

TEST(Transactions, ADeletedTopicBlocksNoIdAndGetsItsMarkerWhenItComesBack) {
  for (const bool v2 : {true, false}) {
    Cluster cluster({.id_retention_ms = 30'000});
    Producer producer = CommitWithSecondCutOff(cluster, v2);
    // The producer tries on, until the id has as many decisions as it may.
    for (size_t decided = 1; decided < kMaxDecided; ++decided) {
      ASSERT_EQ(CodeOf(cluster.Await(cluster.BeginAdd(producer, kSecond))), ErrorCode::kThrottled);
      ASSERT_TRUE(cluster.End(producer, false).ok());
    }
    cluster.SetSecondDeleted(true);
    cluster.RunFor(3 * kSecondUs);
    ASSERT_EQ(CodeOf(cluster.Produce(producer, kFirst, {"c"})), std::nullopt);
    ASSERT_TRUE(cluster.End(producer, true).ok());

    cluster.RunFor(60 * kSecondUs);
    EXPECT_EQ(cluster.coordinator().table().Find("x"), nullptr) << "the id has expired";
    cluster.Crash(cluster.LeaderOf(Cluster::kCoordinator));
    cluster.RunFor(30 * kSecondUs);
    cluster.SetSecondDeleted(false);
    cluster.CutOff(std::nullopt);
    cluster.RunFor(5 * kSecondUs);
    EXPECT_EQ(cluster.ReadCommitted(kFirst), (Values{"a", "c"}));
    EXPECT_EQ(cluster.ReadCommitted(kSecond), Values{"b"});
    ExpectNothingOpen(cluster);
    EXPECT_EQ(cluster.coordinator().table().bytes(), 0U);
  }
}

TEST(Transactions, AnUndeletedTopicJoinsNoTransactionBeforeItHasTheLastMarker) {
  Cluster cluster;
  Producer producer = CommitWithSecondCutOff(cluster, /*v2=*/false);
  cluster.SetSecondDeleted(true);
  ASSERT_TRUE(cluster.Await(cluster.BeginAdd(producer, kFirst)).ok());
  cluster.SetSecondDeleted(false);
  EXPECT_EQ(CodeOf(cluster.Produce(producer, kSecond, {"aborted"})), ErrorCode::kThrottled);
  cluster.CutOff(std::nullopt);
  cluster.RunFor(2 * kSecondUs);
  ASSERT_TRUE(cluster.Produce(producer, kSecond, {"aborted"}).ok());
  ASSERT_TRUE(cluster.End(producer, false).ok());
  cluster.RunFor(kSecondUs);
  EXPECT_EQ(cluster.ReadCommitted(kSecond), Values{"b"});
}

TEST(Transactions, NeitherAnElectionNorAWrongDateMovesATimeOut) {
  Cluster cluster;
  Producer producer = cluster.Init("x", true, 10'000);
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"slow"}).ok());
  for (int node = 1; node <= Cluster::kNodes; ++node)
    cluster.executor(node).SetWallShift(3'600'000);
  cluster.RunFor(6 * kSecondUs);
  cluster.MoveLeader(Cluster::kCoordinator, 2);
  cluster.RunFor(3 * kSecondUs);
  EXPECT_EQ(Describe(cluster, "x")->state, TransactionState::kOngoing);
  EXPECT_GT(cluster.coordinator().vitals().oldest_transaction_us, 8 * kSecondUs);
  cluster.RunFor(2 * kSecondUs);
  ExpectNothingOpen(cluster);
  EXPECT_EQ(cluster.coordinator().counters().transactions_timed_out, 1U);

  EXPECT_EQ(CodeOf(cluster.Produce(producer, kFirst, {"late"})), ErrorCode::kTransactionAborted);
  EXPECT_EQ(CodeOf(cluster.End(producer, true)), ErrorCode::kTransactionAborted);
  ASSERT_TRUE(cluster.End(producer, false).ok());
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"again"}).ok());
  ASSERT_TRUE(cluster.End(producer, true).ok());
  cluster.RunFor(kSecondUs);
  EXPECT_EQ(cluster.ReadCommitted(kFirst), Values{"again"});
}

TEST(Transactions, TimeOutsInARowAreListedUntilTheNextCommit) {
  Cluster cluster;
  Producer producer = cluster.Init("x", true, 2'000);
  const auto listed = [&] {
    return cluster.coordinator().List({.include_timed_out = true}).value();
  };
  for (int count = 1; count <= 2; ++count) {
    ASSERT_TRUE(cluster.Produce(producer, kFirst, {"slow"}).ok());
    cluster.RunFor(4 * kSecondUs);
    ASSERT_TRUE(cluster.End(producer, false).ok());
    ASSERT_EQ(listed().size(), 1U);
    EXPECT_EQ(listed()[0].timeouts_in_a_row, count);
  }
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"quick"}).ok());
  ASSERT_TRUE(cluster.End(producer, true).ok());
  cluster.RunFor(kSecondUs);
  EXPECT_TRUE(listed().empty());
}

TEST(Transactions, StreaksOfTimeOutsAreBoundedInNumberAndAge) {
  using Streaks = ::jangada::server::transactions::TimeoutStreaks;
  Streaks streaks;
  int64_t now_us = 0;
  for (size_t i = 0; i <= Streaks::kMaxIds; ++i) streaks.OnTimeout(std::to_string(i), ++now_us);
  EXPECT_EQ(streaks.Ids(now_us).size(), Streaks::kMaxIds);
  EXPECT_EQ(streaks.CountOf("0", now_us), 0);
  EXPECT_EQ(streaks.CountOf("1", now_us), 1);
  EXPECT_EQ(streaks.Ids(now_us + Streaks::kRememberedUs).size(), 1U);
}

TEST(Transactions, AnOperatorAbortsTheTransactionThatWasShownAndNoOther) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  const auto abort = [&](const AbortTransaction& request) {
    return CodeOf(cluster.Await(Cluster::Begin<Status>(
        [&](auto done) { cluster.coordinator().Abort(request, std::move(done)); })));
  };
  EXPECT_EQ(abort({"y"}), ErrorCode::kNotFound);
  EXPECT_EQ(abort({"x"}), ErrorCode::kFailedPrecondition);
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
  const int64_t start_ms = cluster.coordinator().List({}).value().at(0).start_ms;
  EXPECT_EQ(abort({"x", start_ms - 1}), ErrorCode::kFailedPrecondition);
  EXPECT_EQ(abort({"x", start_ms}), std::nullopt);
  cluster.RunFor(kSecondUs);
  ExpectNothingOpen(cluster);
  EXPECT_TRUE(cluster.coordinator().List({})->empty());
  EXPECT_EQ(cluster.coordinator().List({.include_ended = true})->size(), 1U);
}

TEST(Transactions, AnAbortInOnePartitionEndsTheTransactionInAll) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  ASSERT_TRUE(cluster.Produce(producer, kFirst, {"a"}).ok());
  ASSERT_TRUE(cluster.Produce(producer, kSecond, {"b"}).ok());
  EXPECT_EQ(cluster.partition(kSecond).DescribeProducers()->at(0).transaction_first_offset, 0);
  const auto abort = [&](ProducerIdentity identity) {
    return CodeOf(cluster.Await(Cluster::Begin<Status>([&](auto done) {
      cluster.partition(kFirst).participant().Abort(identity, std::move(done));
    })));
  };
  EXPECT_EQ(abort({producer.identity.producer_id, 9}), ErrorCode::kProducerFenced);
  EXPECT_EQ(abort(producer.identity), std::nullopt);
  cluster.RunFor(kSecondUs);
  ExpectNothingOpen(cluster);
  EXPECT_EQ(CodeOf(cluster.End(producer, true)), ErrorCode::kTransactionAborted);
}

TEST(Transactions, AProducerGoesOnUnderANewIdWhenItsEpochsRunOut) {
  Cluster cluster;
  Producer producer = WithLastEpoch(cluster, /*v2=*/true);
  ASSERT_EQ(producer.identity.epoch, kLastEpoch);
  for (const char* value : {"a", "b"}) {
    ASSERT_TRUE(cluster.Produce(producer, kFirst, {value}).ok());
    ASSERT_TRUE(cluster.End(producer, true).ok());
  }
  cluster.RunFor(kSecondUs);
  EXPECT_EQ(producer.identity.epoch, 1);
  EXPECT_EQ(cluster.ReadCommitted(kFirst), (Values{"a", "b"}));
}

TEST(Transactions, IdsThatAreUsedOnceTakeBoundedRoom) {
  constexpr size_t kMaxBytes = 20'000;
  Cluster cluster({.max_bytes = kMaxBytes});
  int ids = 0;
  while (cluster.TryInit({"burst-" + std::to_string(ids), 1'000}).ok()) ++ids;
  const Error full = cluster.TryInit({"one more", 1'000}).error();
  EXPECT_EQ(full.code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(full.message.find("reuse ids"), std::string::npos);
  EXPECT_TRUE(cluster.TryInit({"burst-0", 1'000}).ok()) << "those that are there go on";

  // As Flink does, at a pace at which the ids of an hour fit.
  for (int checkpoint = 0; checkpoint < 3 * ids; ++checkpoint) {
    for (int node = 1; node <= Cluster::kNodes; ++node) {
      cluster.executor(node).SetWallShift(3'600'000 + int64_t{checkpoint} * 2 * 3'600'000 / ids);
    }
    if (checkpoint % 8 == 0) cluster.RunFor(11 * kSecondUs);
    ASSERT_TRUE(cluster.TryInit({"flink-" + std::to_string(checkpoint), 1'000}).ok()) << checkpoint;
    ASSERT_LT(cluster.coordinator().table().bytes(), kMaxBytes + 1'000);
  }
}

TEST(Transactions, ACoordinatorThatIsFullOfOpenTransactionsAsksToTryAgain) {
  Cluster cluster({.max_bytes = 2'000});
  const Producer large = cluster.Init("large");
  Producer small = cluster.Init("small");
  ASSERT_TRUE(cluster
                  .Await(Cluster::Begin<Result<Admission>>([&](auto done) {
                    std::vector<GroupId> many;
                    for (uint64_t group = 100; group < 600; ++group) many.emplace_back(group);
                    cluster.coordinator().Answer(
                        {.transactional_id = large.id, .producer = large.identity}, std::move(many),
                        std::move(done));
                  }))
                  .ok());
  EXPECT_EQ(CodeOf(cluster.Produce(small, kFirst, {"a"})), ErrorCode::kThrottled);
}

TEST(Transactions, AnIdleIdIsForgottenAndAnOpenOneIsNot) {
  Cluster cluster({.id_retention_ms = 30'000});
  Producer idle = cluster.Init("idle");
  Producer busy = cluster.Init("busy", true, 600'000);
  ASSERT_TRUE(cluster.Produce(busy, kFirst, {"a"}).ok());
  cluster.RunFor(60 * kSecondUs);
  EXPECT_EQ(CodeOf(cluster.Produce(idle, kFirst, {"b"})), ErrorCode::kUnknownProducer);
  EXPECT_TRUE(cluster.End(busy, true).ok());
}

TEST(Transactions, IdsAndTimeOutsBeyondTheirLimitsAreRefused) {
  Cluster cluster;
  for (const InitTransactions& request :
       std::vector<InitTransactions>{{"", 1},
                                     {std::string(kMaxTransactionalIdBytes + 1, 'x'), 1},
                                     {"x", 0},
                                     {"x", 900'001}}) {
    EXPECT_EQ(CodeOf(cluster.TryInit(request)), ErrorCode::kInvalidArgument);
  }
  EXPECT_TRUE(cluster.TryInit({std::string(kMaxTransactionalIdBytes, 'x'), 900'000}).ok());
}

}  // namespace
}  // namespace jangada::server::transactions::testing
