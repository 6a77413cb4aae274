// Transactions where they write: what a partition admits and its readers see, and staged offsets.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "server/partition/sequence_errors.h"
#include "tests/seeds.h"
#include "tests/server/partition/test_cluster.h"
#include "tests/server/transactions/transactions_cluster.h"

namespace jangada::server::transactions::testing {
namespace {

using Cluster = TransactionsCluster;
using jangada::testing::BatchFrom;
using jangada::testing::BatchOf;
constexpr GroupId kFirstGroup = Cluster::kFirst;
constexpr int64_t kOneSecondUs = Cluster::kSecondUs;
constexpr int64_t kSettleUs = 20'000;

GroupMembership Outsider() { return {.group = "g"}; }

Result<ProduceResult> Append(Cluster& cluster, const Bytes& batch) {
  return cluster.Await(Cluster::Begin<Result<ProduceResult>>([&](auto done) {
    cluster.partition(kFirstGroup).Append({.batch = batch}, std::move(done));
  }));
}

ListedOffset List(Cluster& cluster, int64_t timestamp_ms) {
  return cluster
      .Await(Cluster::Begin<Result<ListedOffset>>([&](auto done) {
        cluster.partition(kFirstGroup).ListOffset(timestamp_ms, std::move(done));
      }))
      .value();
}

void EndEverywhere(Cluster& cluster, Producer& producer, bool commit) {
  ASSERT_TRUE(cluster.End(producer, commit).ok());
  cluster.RunFor(kSettleUs);
}

void RestartFromCheckpoints(Cluster& cluster) {
  for (int node = 1; node <= Cluster::kNodes; ++node) {
    cluster.MoveLeader(kFirstGroup, node);
    cluster.MoveLeader(Cluster::kGroups, node);
    cluster.partition(kFirstGroup).replica().TakeCheckpoint(nullptr);
    cluster.groups().replica().TakeCheckpoint(nullptr);
    cluster.RunFor(kSettleUs);
  }
  for (int node = 1; node <= Cluster::kNodes; ++node) cluster.Crash(node);
  for (int node = 1; node <= Cluster::kNodes; ++node) cluster.Start(node);
}

// ---- what a partition admits ----

TEST(Participant, ALateBatchOpensNoTransactionThatNobodyWouldEnd) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  cluster.HoldAnswers(true);
  const auto late = cluster.BeginProduce(producer, kFirstGroup, {"late"});
  cluster.RunFor(kSettleUs);
  cluster.HoldAnswers(false);
  EndEverywhere(cluster, producer, false);
  cluster.Release();
  EXPECT_EQ(CodeOf(cluster.Await(late)), ErrorCode::kProducerFenced);
  EXPECT_EQ(cluster.partition(kFirstGroup).high_watermark(), 1) << "the marker alone";
  EXPECT_FALSE(cluster.partition(kFirstGroup).participant().HasOpen(producer.identity.producer_id));
}

TEST(Participant, WhatAnOldClientLeftWaitingFallsIntoNoLaterTransaction) {
  Cluster cluster;
  Producer producer = cluster.Init("x", /*v2=*/false);
  ASSERT_TRUE(cluster.Await(cluster.BeginAdd(producer, Cluster::kGroups)).ok());
  cluster.HoldAnswers(true);
  const auto given_up = cluster.BeginStage(producer, Outsider(), 7);
  cluster.RunFor(kSettleUs);
  cluster.HoldAnswers(false);
  EndEverywhere(cluster, producer, false);
  ASSERT_TRUE(cluster.Await(cluster.BeginAdd(producer, Cluster::kGroups)).ok());
  cluster.Release();
  EXPECT_EQ(CodeOf(cluster.Await(given_up)), ErrorCode::kThrottled);
  EndEverywhere(cluster, producer, true);
  EXPECT_EQ(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset, -1);
}

TEST(Participant, OnlyTheBatchesOfAProducerWhoseCoordinatorIsAskedWait) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  cluster.HoldAnswers(true);
  const auto first = cluster.BeginProduce(producer, kFirstGroup, {"a"});
  const auto second = cluster.BeginProduce(producer, kFirstGroup, {"b"});
  EXPECT_EQ(Append(cluster, BatchOf({"plain"}))->base_offset, 0);
  cluster.RunFor(kSettleUs);
  cluster.Release();
  EXPECT_EQ(cluster.Await(first)->base_offset, 1);
  EXPECT_EQ(cluster.Await(second)->base_offset, 2);
}

TEST(Participant, ABatchMustMatchWhatItsCoordinatorKnows) {
  Cluster cluster;
  Producer old = cluster.Init("old", /*v2=*/false);
  EXPECT_EQ(CodeOf(cluster.Await(cluster.BeginProduce(old, kFirstGroup, {"not added"}))),
            ErrorCode::kInvalidTransactionState);

  Producer producer = cluster.Init("x");
  Producer skipping = producer;
  skipping.sequences[kFirstGroup] = 1;
  EXPECT_EQ(CodeOf(cluster.Produce(skipping, kFirstGroup, {"second"})),
            ErrorCode::kOutOfOrderSequence);
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"first"}).ok());
  Producer impostor = producer;
  impostor.id = "old";
  EXPECT_EQ(CodeOf(cluster.Produce(impostor, kFirstGroup, {"another id"})),
            ErrorCode::kProducerFenced);
  EXPECT_EQ(CodeOf(Append(cluster, BatchFrom(producer.identity.producer_id, 0, 1, {"plain"}))),
            ErrorCode::kInvalidTransactionState);
  EXPECT_EQ(cluster.partition(kFirstGroup).high_watermark(), 1);
}

TEST(Participant, AProducerWithAnOpenTransactionIsNeverEvicted) {
  Cluster cluster({.max_producers = 4});
  Producer producer = cluster.Init("x");
  Producer repeating = producer;
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"a"}).ok());
  for (int other = 100; other < 110; ++other) {
    ASSERT_TRUE(Append(cluster, BatchFrom(other, 0, 0, {"other"})).ok());
  }
  EXPECT_TRUE(cluster.Await(cluster.BeginProduce(repeating, kFirstGroup, {"a"}))->duplicate);
  EXPECT_TRUE(cluster.Produce(producer, kFirstGroup, {"b"}).ok());
  EXPECT_EQ(cluster.partition(kFirstGroup).DescribeProducers()->size(), 4U);
}

// As librdkafka does when it aborts after a lost answer.
TEST(Participant, TheSequencesOfAnEndedTransactionAreRefusedAlsoWithEqualRecords) {
  Cluster cluster;
  Producer producer = cluster.Init("x", /*v2=*/false);
  const auto repeat = [&](int32_t sequence, const Values& values) {
    Producer copy = producer;
    copy.sequences[TransactionsCluster::kFirst] = sequence;
    return CodeOf(cluster.Produce(copy, TransactionsCluster::kFirst, values));
  };
  ASSERT_TRUE(cluster.Produce(producer, TransactionsCluster::kFirst, {"a", "b"}).ok());
  EXPECT_EQ(repeat(0, {"a", "b"}), std::nullopt) << "a retry within its transaction";
  ASSERT_TRUE(cluster.End(producer, /*commit=*/false).ok());
  cluster.RunFor(kSettleUs);
  const Bytes plain = BatchFrom(producer.identity.producer_id, 0, 0, {"a", "b"});
  EXPECT_EQ(CodeOf(Append(cluster, plain)), kSequenceReused);
  EXPECT_EQ(repeat(0, {"a", "b"}), kSequenceReused);
  EXPECT_EQ(repeat(0, {"a"}), kSequenceReused);
  EXPECT_EQ(repeat(0, {"a", "b", "c"}), kSequenceReused);

  for (int i = 0; i < 6; ++i)
    ASSERT_TRUE(cluster.Produce(producer, TransactionsCluster::kFirst, {"c"}).ok());
  cluster.MoveLeader(TransactionsCluster::kFirst, 2);
  EXPECT_EQ(repeat(0, {"a", "b"}), kSequenceReused);
  EXPECT_EQ(repeat(1, {"b", "c"}), kSequenceReused);
  EXPECT_EQ(repeat(2, {"c"}), ErrorCode::kDuplicateSequence);
  EXPECT_EQ(repeat(7, {"c"}), std::nullopt);
}

TEST(Participant, AFollowerDescribesItsProducers) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"a"}).ok());
  const Partition& first_leader = cluster.partition(kFirstGroup);
  cluster.MoveLeader(kFirstGroup, 2);
  ASSERT_NE(&cluster.partition(kFirstGroup), &first_leader);
  const auto described = first_leader.DescribeProducers();
  ASSERT_TRUE(described.ok());
  EXPECT_EQ(described->at(0).transaction_first_offset, 0);
}

TEST(Participant, ATransactionThatNoCoordinatorKnowsIsAbortedAndCounted) {
  Cluster cluster;
  Producer producer = cluster.Init("x", true, 1'000);
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"orphan"}).ok());
  cluster.HoldMarkers(true);
  cluster.RunFor(20 * kOneSecondUs);
  EXPECT_EQ(cluster.partition(kFirstGroup).last_stable_offset(), 0) << "its coordinator knows it";
  cluster.ForgetTransactions();
  cluster.RunFor(10 * kOneSecondUs);
  EXPECT_EQ(cluster.partition(kFirstGroup).last_stable_offset(), 2);
  EXPECT_EQ(cluster.partition(kFirstGroup).counters().orphans_aborted, 1U);
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup), Values());
}

TEST(Participant, AnOldClientsTransactionDoesNotFallIntoOneWhoseMarkerWasLost) {
  Cluster cluster;
  Producer producer = cluster.Init("x", /*v2=*/false);
  const BeginTransaction forgotten{"x", producer.identity, {0, 1}, 60'000};
  cluster.partition(TransactionsCluster::kFirst)
      .replica()
      .Append(raft::EntryType::kCommand, server::EncodeCommand(forgotten), 0,
              [](const Result<Proposed>&) {});
  cluster.RunFor(kSettleUs);
  cluster.MoveLeader(TransactionsCluster::kFirst, 2);
  EXPECT_EQ(CodeOf(cluster.Produce(producer, TransactionsCluster::kFirst, {"first"})),
            ErrorCode::kThrottled);
  cluster.RunFor(kSettleUs);
  producer.sequences.clear();
  ASSERT_TRUE(cluster.Produce(producer, TransactionsCluster::kFirst, {"first"}).ok());
  cluster.MoveLeader(TransactionsCluster::kFirst, 3);
  ASSERT_TRUE(cluster.Produce(producer, TransactionsCluster::kFirst, {"second"}).ok());
  ASSERT_TRUE(cluster.End(producer, true).ok());
  cluster.RunFor(TransactionsCluster::kSecondUs);
  EXPECT_EQ(cluster.ReadCommitted(TransactionsCluster::kFirst), (Values{"first", "second"}));
}

// ---- what its readers see ----

TEST(Participant, ReadersOfCommittedRecordsWaitAtTheLastStableOffset) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  ASSERT_TRUE(Append(cluster, BatchOf({"before"})).ok());
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"open"}).ok());
  ASSERT_TRUE(Append(cluster, BatchOf({"behind"}, 2000)).ok());
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup), Values{"before"});
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup, 2), Values());
  EXPECT_EQ(AsCommitted(List(cluster, kLatestOffset), kLatestOffset).offset, 1);
  EXPECT_EQ(AsCommitted(List(cluster, 1500), 1500).offset, -1);
  EXPECT_EQ(cluster.partition(kFirstGroup).View().holding.at(0).transactional_id, "x");

  const auto polled = cluster.BeginFetch(
      kFirstGroup,
      {.offset = 1, .min_bytes = 1, .max_wait_us = 50 * kOneSecondUs, .read_committed = true});
  ASSERT_TRUE(Append(cluster, BatchOf({"further"})).ok());
  cluster.RunFor(kOneSecondUs);
  EXPECT_FALSE(polled->has_value());
  EndEverywhere(cluster, producer, true);
  ASSERT_TRUE(polled->has_value());
  EXPECT_EQ(cluster.Await(polled)->last_stable_offset, 5);
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup, 1), (Values{"open", "behind", "further"}));
}

TEST(Participant, MarkersAndAbortedRecordsAreNoLagAndNoAnswerToATime) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  for (const bool commit : {true, false}) {
    ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"a", "b"}).ok());
    EndEverywhere(cluster, producer, commit);
  }
  RestartFromCheckpoints(cluster);
  EXPECT_EQ(List(cluster, kLatestOffset).offset, 6);
  EXPECT_EQ(List(cluster, kLatestOffset).records_end_offset, 2);
  EXPECT_EQ(List(cluster, 1001).offset, -1);
  EXPECT_EQ(List(cluster, kMaxTimestampOffset).timestamp_ms, 1000);
}

/// What interleaved transactions have written, told without the partition's help.
struct Model {
  struct Aborted {
    AbortedRecords records;
    int64_t marker_offset = 0;
  };
  std::vector<Aborted> aborted;
  std::map<int64_t, std::string> committed;  // by offset
  int64_t end = 0;
};

Model WriteInterleaved(Cluster& cluster) {
  Model model;
  Random random(TestSeed(7));
  std::vector<Producer> producers = {cluster.Init("a"), cluster.Init("b", false), cluster.Init("c"),
                                     cluster.Init("d", false)};
  std::vector<std::vector<int64_t>> open(producers.size());
  const auto end = [&](size_t who, bool commit) {
    Producer& producer = producers[who];
    EXPECT_TRUE(cluster.Await(cluster.BeginAdd(producer, kFirstGroup)).ok());  // it may be empty
    EndEverywhere(cluster, producer, commit);
    const std::vector<int64_t> offsets = std::exchange(open[who], {});
    if (!commit && !offsets.empty()) {
      model.aborted.push_back({{producer.identity.producer_id, offsets.front()}, model.end});
    }
    for (const int64_t offset : offsets) {
      if (commit) model.committed[offset] = std::to_string(offset);
    }
    ++model.end;
  };
  for (int step = 0; step < 150 || model.aborted.size() <= 10; ++step) {
    const size_t who = random.Below(producers.size());
    if (random.Below(3) == 0) {
      end(who, random.Below(2) == 0);
      continue;
    }
    EXPECT_TRUE(cluster.Produce(producers[who], kFirstGroup, {std::to_string(model.end)}).ok());
    open[who].push_back(model.end++);
  }
  for (size_t who = 0; who < producers.size(); ++who) end(who, true);
  return model;
}

TEST(Participant, EveryFetchNamesExactlyTheAbortsThatReachIntoIt) {
  for (const size_t in_memory : {0, 3, 1000}) {
    Cluster cluster({.max_recent_aborts = in_memory});
    const Model model = WriteInterleaved(cluster);
    ASSERT_GT(model.aborted.size(), 10U);
    for (int64_t offset = 0; offset < model.end; ++offset) {
      for (const size_t max_bytes : {1, 400}) {
        const FetchRequest request{
            .offset = offset, .max_bytes = max_bytes, .read_committed = true};
        const FetchResult fetched = cluster.Await(cluster.BeginFetch(kFirstGroup, request)).value();
        std::vector<AbortedRecords> expected;
        for (const Model::Aborted& one : model.aborted) {
          if (one.marker_offset >= offset &&
              one.records.first_offset <= fetched.batches.back().base_offset) {
            expected.push_back(one.records);
          }
        }
        ASSERT_EQ(fetched.aborted, expected) << offset;
      }
      Values expected;
      for (auto at = model.committed.lower_bound(offset); at != model.committed.end(); ++at) {
        expected.push_back(at->second);
      }
      ASSERT_EQ(cluster.ReadCommitted(kFirstGroup, offset, 1000), expected) << offset;
    }
  }
}

TEST(Participant, ALeaderWithASlowDiskServesNoRecordWithoutItsAbort) {
  Cluster cluster({.max_recent_aborts = 0});
  cluster.MoveLeader(Cluster::kCoordinator, 2);
  cluster.store(1).LetRowsPassWrites();
  Producer producer = cluster.Init("x");
  cluster.SetSyncDelay(1, 200'000);
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"aborted"}).ok());
  EndEverywhere(cluster, producer, false);
  ASSERT_EQ(cluster.partition(kFirstGroup).last_stable_offset(), 2);
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup), Values());
}

TEST(Participant, AFollowerNamesAbortsAndEndsAtTheLastStableOffset) {
  Cluster cluster;
  Partition& follower = cluster.partition(kFirstGroup);
  cluster.MoveLeader(kFirstGroup, 2);
  Producer producer = cluster.Init("x");
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"aborted"}).ok());
  const int64_t producer_id = producer.identity.producer_id;
  EndEverywhere(cluster, producer, false);
  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"open"}).ok());
  cluster.RunFor(kOneSecondUs);
  const auto answer = Cluster::Begin<Result<FetchResult>>([&](auto done) {
    follower.Read({.read_committed = true, .follower_may_serve = true}, std::move(done));
  });
  const FetchResult fetched = cluster.Await(answer).value();
  EXPECT_EQ(fetched.batches.size(), 2U);
  EXPECT_EQ(fetched.high_watermark, 3);
  EXPECT_EQ(fetched.last_stable_offset, 2);
  EXPECT_EQ(fetched.aborted, (std::vector<AbortedRecords>{{producer_id, 0}}));
}

TEST(Participant, CheckpointsKeepWhatIsOpenAndDoNotGrowWithAborts) {
  Cluster cluster;
  Producer producer = cluster.Init("x");
  const auto size_after_aborts = [&](int aborts) {
    for (int i = 0; i < aborts; ++i) {
      EXPECT_TRUE(cluster.Produce(producer, kFirstGroup, {"aborted"}).ok());
      EndEverywhere(cluster, producer, false);
    }
    return cluster.partition(kFirstGroup).replica().machine().EncodeState().size();
  };
  const size_t few = size_after_aborts(130);  // as many as a checkpoint keeps peaks of time
  EXPECT_LT(size_after_aborts(500), few + 10);

  ASSERT_TRUE(cluster.Produce(producer, kFirstGroup, {"open"}).ok());
  ASSERT_TRUE(cluster.Await(cluster.BeginStage(producer, Outsider(), 7)).ok());
  RestartFromCheckpoints(cluster);
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup), Values());
  EXPECT_TRUE(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).unstable);
  EndEverywhere(cluster, producer, true);
  EXPECT_EQ(cluster.ReadCommitted(kFirstGroup), Values{"open"});
  EXPECT_EQ(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset, 7);
}

// ---- offsets ----

TEST(Participant, AStableReadWaitsForTheEndOfTheTransaction) {
  for (const bool commit : {true, false}) {
    Cluster cluster;
    Producer producer = cluster.Init("x");
    ASSERT_TRUE(cluster.Await(cluster.BeginStage(producer, Outsider(), 7)).ok());
    const CommittedOffset impatient = cluster.Await(cluster.BeginFetchOffset(1000)).offsets.at(0);
    EXPECT_TRUE(impatient.unstable);
    EXPECT_EQ(impatient.offset, -1);

    const auto patient = cluster.BeginFetchOffset(50 * kOneSecondUs);
    cluster.RunFor(kOneSecondUs);
    EndEverywhere(cluster, producer, commit);
    ASSERT_TRUE(patient->has_value());
    EXPECT_FALSE(cluster.Await(patient).offsets.at(0).unstable);
    EXPECT_EQ(cluster.Await(patient).offsets.at(0).offset, commit ? 7 : -1);
  }
}

TEST(Participant, OfTwoCommitsOfAnOffsetTheLaterInTheLogWins) {
  Cluster cluster;
  Producer first = cluster.Init("first");
  Producer second = cluster.Init("second");
  const auto offset = [&] {
    return cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset;
  };
  ASSERT_TRUE(cluster.Await(cluster.BeginStage(first, Outsider(), 1)).ok());
  ASSERT_TRUE(cluster.Await(cluster.BeginStage(second, Outsider(), 2)).ok());
  EndEverywhere(cluster, second, true);
  EndEverywhere(cluster, first, true);
  EXPECT_EQ(offset(), 2);

  ASSERT_TRUE(cluster.Await(cluster.BeginStage(first, Outsider(), 3)).ok());
  cluster.groups().Commit({Outsider(), {{.where = {"t", 0}, .offset = 4}}}, [](const auto&) {});
  ASSERT_TRUE(cluster.Await(cluster.BeginStage(second, Outsider(), 5)).ok());
  EndEverywhere(cluster, first, true);
  EXPECT_EQ(offset(), 4);
  EndEverywhere(cluster, second, true);
  EXPECT_EQ(offset(), 5);
  EXPECT_EQ(cluster.groups().state().staged().bytes(), 0U);
}

TEST(Participant, AMemberThatLeavesWhileItsCoordinatorIsAskedStagesNothing) {
  Cluster cluster;
  const JoinedGroup joined = cluster.Await(Cluster::Begin<JoinedGroup>([&](auto done) {
    cluster.groups().Join({.group = "g",
                           .session_timeout_ms = 30'000,
                           .rebalance_timeout_ms = 30'000,
                           .protocol_type = "consumer",
                           .protocols = {{"range", ""}}},
                          std::move(done));
  }));
  const GroupMembership member{"g", joined.generation, joined.member_id};
  Producer producer = cluster.Init("x");
  ASSERT_EQ(cluster.Await(cluster.BeginStage(producer, member, 1))->error, GroupError::kNone);
  EndEverywhere(cluster, producer, true);

  cluster.HoldAnswers(true);
  const auto staged = cluster.BeginStage(producer, member, 2);
  cluster.RunFor(kSettleUs);
  cluster.groups().Leave({"g", {{joined.member_id}}}, [](const auto&) {});
  cluster.Release();
  EXPECT_EQ(cluster.Await(staged)->error, GroupError::kUnknownMember);
  EndEverywhere(cluster, producer, true);
  EXPECT_EQ(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset, 1);
}

TEST(Participant, AMemberThatTheServerAssignsStagesInEachEpochSinceItGotThePartition) {
  Cluster cluster;
  const auto says = [&cluster](const ConsumerHeartbeat& heartbeat) {
    cluster.RunFor(groups::kAssignEveryUs);
    return cluster.Await(Cluster::Begin<ConsumerAnswer>(
        [&](auto done) { cluster.groups().Reconcile(heartbeat, std::move(done)); }));
  };
  ConsumerHeartbeat join{.group = "g", .member_id = "idle", .rebalance_timeout_ms = 30'000};
  join.pattern = "";
  says(join);
  join.member_id = "reader";
  join.pattern = ".*";
  const int32_t first = says(join).epoch;
  says({"g", "idle", kLeaveEpoch});
  ASSERT_GT(says({"g", "reader", first}).epoch, first);
  Producer producer = cluster.Init("x");
  EXPECT_EQ(cluster.Await(cluster.BeginStage(producer, {"g", first - 1, "reader"}, 1))->error,
            GroupError::kIllegalGeneration);
  EXPECT_EQ(cluster.Await(cluster.BeginStage(producer, {"g", first, "reader"}, 2))->error,
            GroupError::kNone);
  EndEverywhere(cluster, producer, true);
  EXPECT_EQ(cluster.Await(cluster.BeginFetchOffset()).offsets.at(0).offset, 2);
}

}  // namespace
}  // namespace jangada::server::transactions::testing
