// A batch that repeats sequence numbers is a duplicate only if it repeats their records.
#include <gtest/gtest.h>

#include <limits>

#include "base/troubles.h"
#include "server/partition/sequence_errors.h"
#include "tests/server/partition/compacted_cluster.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using server::kSequenceReused;
using server::kSequenceUnverifiable;
using storage::Compression;
using Texts = std::vector<std::string>;
constexpr int64_t kWriter = 5;

Bytes Numbered(int32_t sequence, const Texts& values) {
  return BatchFrom(kWriter, 0, sequence, values);
}

Bytes Encoded(const std::vector<storage::Record>& records, Compression compression) {
  storage::BatchBuilder builder(compression);
  builder.SetProducer(kWriter, 0, 0);
  for (const storage::Record& record : records) builder.Add(record);
  return builder.Build().value();
}

/// nullopt: the batch is acknowledged.
std::optional<ErrorCode> RefusalOf(TestCluster& cluster, const Bytes& batch) {
  const Result<server::ProduceResult> answer = cluster.Produce(batch);
  return answer.ok() ? std::nullopt : std::optional(answer.error().code);
}

TEST(RepeatedBatches, OtherRecordsAreRefusedAndTheFirstProducerGoesOn) {
  TestCluster cluster;
  cluster.Produce(Numbered(0, {"a", "b"})).value();
  const uint64_t reported = troubles::Counts()["sequences_reused"];
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"a", "x"})), kSequenceReused);
  EXPECT_EQ(RefusalOf(cluster, Numbered(1, {"a"})), kSequenceReused) << "shorter";
  EXPECT_EQ(RefusalOf(cluster, Numbered(1, {"x", "c"})), kSequenceReused) << "longer";
  EXPECT_EQ(troubles::Counts()["sequences_reused"], reported + 3);
  EXPECT_EQ(cluster.Produce(Numbered(2, {"c"}))->base_offset, 2);
  EXPECT_EQ(cluster.ReadAll(cluster.Leader()).value(), (Texts{"a", "b", "c"}));
}

TEST(RepeatedBatches, KeysValuesAndHeadersCountButTimestampsAndCompressionDoNot) {
  TestCluster cluster({.nodes = 1});
  const storage::Record first{.timestamp_ms = 1000, .key = "", .value = "", .headers = {{"h", ""}}};
  cluster.Produce(Encoded({first}, Compression::kGzip)).value();
  storage::Record later = first;
  later.timestamp_ms = 2000;
  for (const Compression codec : {Compression::kNone, Compression::kGzip, Compression::kZstd}) {
    EXPECT_TRUE(cluster.Produce(Encoded({later}, codec))->duplicate);
  }
  std::vector<storage::Record> others(7, first);
  others[0].key = "k";
  others[1].key = std::nullopt;
  others[2].value = "v";
  others[3].value = std::nullopt;
  others[4].headers = {};
  others[5].headers = {{"g", ""}};
  others[6].headers = {{"h", std::nullopt}};
  for (const storage::Record& other : others) {
    EXPECT_EQ(RefusalOf(cluster, Encoded({other}, Compression::kGzip)), kSequenceReused);
  }
}

TEST(RepeatedBatches, ABatchThatTheLeaderHasStampedIsRecognized) {
  TestCluster cluster(
      {.config = {.retention_ms = -1, .timestamp_type = server::TimestampType::kLogAppendTime}});
  const server::ProduceResult first = cluster.Produce(Numbered(0, {"a"})).value();
  cluster.RunFor(TestCluster::kSecond);
  EXPECT_EQ(cluster.Produce(Numbered(0, {"a"}))->log_append_time_ms, first.log_append_time_ms);
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"b"})), kSequenceReused);
}

TEST(RepeatedBatches, OtherBordersAreComparedAtANewLeaderThatReadsItsDisk) {
  TestCluster cluster({.cache_bytes = 0});
  cluster.Produce(Numbered(0, {"a", "b"})).value();
  cluster.Produce(BatchFrom(6, 0, 0, {"w", "x", "y"})).value();
  cluster.Produce(Numbered(2, {"c", "d"})).value();
  cluster.Crash(cluster.Leader());
  EXPECT_EQ(cluster.Produce(Numbered(2, {"c", "d"}))->base_offset, 5);
  EXPECT_EQ(RefusalOf(cluster, Numbered(1, {"b", "c"})), ErrorCode::kDuplicateSequence);
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"a", "b", "c", "d"})), ErrorCode::kDuplicateSequence);
  EXPECT_EQ(RefusalOf(cluster, Numbered(3, {"d", "e"})), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(RefusalOf(cluster, Numbered(1, {"b", "y"})), kSequenceReused);
}

TEST(RepeatedBatches, OriginalsInFlightAreComparedOnceTheyAreCommitted) {
  TestCluster cluster;
  const int leader = cluster.AwaitLeader();
  for (const int node : {1, 2, 3}) cluster.SetSyncDelay(node, 50'000);
  cluster.Append(leader, Numbered(0, {"a", "b"}));
  const auto part = cluster.Append(leader, Numbered(1, {"b"}));
  const auto other = cluster.Append(leader, Numbered(0, {"a", "x"}));
  const auto same = cluster.Append(leader, Numbered(0, {"a", "b"}));
  // They push the original out of the window.
  for (int32_t sequence = 2; sequence < 9; ++sequence) {
    cluster.Append(leader, Numbered(sequence, {"later"}));
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return part->has_value(); }));
  EXPECT_GE(cluster.partition(leader).high_watermark(), 2) << "a duplicate is an acknowledgement";
  cluster.RunFor(TestCluster::kSecond);
  EXPECT_EQ(part->value_or(Error()).error().code, ErrorCode::kDuplicateSequence);
  EXPECT_EQ(other->value_or(Error()).error().code, kSequenceReused);
  EXPECT_TRUE(same->value_or(Error())->duplicate);
}

TEST(RepeatedBatches, AnOriginalThatIsNeverCommittedRefusesNothing) {
  TestCluster cluster;
  const int old_leader = cluster.AwaitLeader();
  cluster.Isolate(old_leader);
  cluster.Append(old_leader, Numbered(0, {"lost"}));
  const auto other = cluster.Append(old_leader, Numbered(0, {"kept"}));
  ASSERT_TRUE(cluster.RunUntil([&] { return other->has_value(); }));
  EXPECT_EQ(other->value_or(Error()).error().code, ErrorCode::kTimeout);
  cluster.AwaitLeader(old_leader);
  EXPECT_FALSE(cluster.Produce(Numbered(0, {"kept"}))->duplicate);
}

TEST(RepeatedBatches, EachRangeBeyondTheWindowIsFoundAmongOtherProducersAndAcrossTheWrap) {
  constexpr int32_t kRecords = 40;
  constexpr int32_t kStart = std::numeric_limits<int32_t>::max() - 10;
  const auto range = [](int32_t begin, int32_t end) {
    Texts values;
    for (int32_t i = begin; i < end; ++i) values.push_back(std::to_string(i));
    return values;
  };
  TestCluster cluster({.nodes = 1, .recreated = true});
  while (!cluster.Produce(Numbered(kStart, range(0, 2))).ok()) continue;  // until it is admitted
  for (int32_t i = 2; i < kRecords; i += 2) {
    cluster.Produce(BatchOf(Texts(static_cast<size_t>(1 + i % 7), std::string(30'000, 'x'))))
        .value();
    cluster.Produce(Numbered(server::NextSequence(kStart, i), range(i, i + 2))).value();
  }
  for (int32_t begin = 0; begin + 3 <= kRecords; ++begin) {
    const int32_t sequence = server::NextSequence(kStart, begin);
    Texts values = range(begin, begin + 3);
    EXPECT_EQ(RefusalOf(cluster, Numbered(sequence, values)), ErrorCode::kDuplicateSequence);
    values[static_cast<size_t>(begin % 3)] = "other";
    EXPECT_EQ(RefusalOf(cluster, Numbered(sequence, values)), kSequenceReused) << begin;
  }
  EXPECT_EQ(RefusalOf(cluster, Numbered(kStart - 1, {"never written"})), kSequenceUnverifiable);
}

TEST(RepeatedBatches, TheSearchIsBoundedButSkipsTheProducersOwnRecords) {
  const std::string large(1'000'000, 'x');
  constexpr auto kBeyond = static_cast<int32_t>(server::OriginalSearch::kMaxSearchedBytes >> 19);
  for (const bool own : {true, false}) {
    TestCluster cluster({.nodes = 1, .cache_bytes = 0});
    int32_t sequence = 0;
    cluster.Produce(Numbered(sequence++, {"first"})).value();
    for (int32_t i = 0; i < kBeyond; ++i) {
      cluster.Produce(own ? Numbered(sequence++, {large}) : BatchOf({large})).value();
    }
    for (int i = 0; i < 5; ++i) cluster.Produce(Numbered(sequence++, {"remembered"})).value();
    const size_t reads = cluster.store(1).reads();
    EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"first"})),
              own ? ErrorCode::kDuplicateSequence : kSequenceUnverifiable);
    EXPECT_LE(cluster.store(1).reads() - reads, own ? 1U : 35U);
  }
}

TEST(RepeatedBatches, ErasedRecordsOfABatchDoNotDifferAndTheRestIsCompared) {
  TestCluster cluster({.nodes = 1});
  cluster.Produce(Numbered(0, {"a", "b", "c"})).value();
  cluster.DeleteRecords(1, 2).value();
  cluster.RunFor(TestCluster::kSecond);
  Status erased = Error();
  cluster.partition(1).replica().DropDeleted([&](const Status& done) { erased = done; });
  ASSERT_TRUE(cluster.RunUntil([&] { return erased.ok(); }));
  EXPECT_TRUE(cluster.Produce(Numbered(0, {"a", "b", "c"}))->duplicate);
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"a", "b", "x"})), kSequenceReused);
  EXPECT_EQ(RefusalOf(cluster, Numbered(1, {"b"})), kSequenceUnverifiable);
}

TEST(RepeatedBatches, TheSurvivorsOfCompactionAreCompared) {
  CompactedCluster cluster;
  const auto numbered = [&cluster](const Texts& lines) {
    return Bytes(storage::WithProducer(cluster.Batch(lines).ToString(), kWriter, 0, 0));
  };
  cluster.Produce(numbered({"a=1", "b=1", "c=1"})).value();
  cluster.Write({"a=2", "c=2"});
  cluster.Compact();
  ASSERT_EQ(cluster.Served(), (Texts{"1 b=1", "3 a=2", "4 c=2"}));
  EXPECT_TRUE(cluster.Produce(numbered({"a=1", "b=1", "c=1"}))->duplicate);
  EXPECT_EQ(RefusalOf(cluster, numbered({"a=1", "b=9", "c=1"})), kSequenceReused);
}

TEST(RepeatedBatches, ADamagedOriginalLeavesTheFateUnknownUntilItIsRepaired) {
  TestCluster cluster({.cache_bytes = 0});
  cluster.Produce(Numbered(0, {"a"})).value();
  cluster.RunFor(TestCluster::kSecond);
  const int leader = cluster.Leader();
  cluster.store(leader).Rot(TestCluster::kGroup, cluster.partition(leader).replica().applied());
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"b"})), ErrorCode::kTimeout);
  ASSERT_TRUE(
      cluster.RunUntil([&] { return cluster.store(leader).rotten(TestCluster::kGroup) == 0; }));
  cluster.RunFor(TestCluster::kSecond);
  EXPECT_EQ(RefusalOf(cluster, Numbered(0, {"b"})), kSequenceReused);
  EXPECT_TRUE(cluster.Produce(Numbered(0, {"a"}))->duplicate);
}

TEST(RepeatedBatches, TheBatchesThatWaitAreBoundedAndLateOnesMakeRoom) {
  TestCluster cluster({.max_waiting_bytes = 10'000});
  const int leader = cluster.AwaitLeader();
  for (const int node : {1, 2, 3}) cluster.SetSyncDelay(node, 50'000);
  const Bytes batch = Numbered(0, {std::string(6'000, 'x')});
  cluster.Append(leader, batch);
  const auto late = cluster.Append(leader, {.batch = batch, .timeout_us = 1'000});
  const auto excess = cluster.Append(leader, batch);
  EXPECT_EQ(excess->value_or(Error()).error().code, ErrorCode::kTimeout);
  ASSERT_TRUE(cluster.RunUntil([&] { return late->has_value(); }));
  EXPECT_TRUE(cluster.Produce(batch)->duplicate);
}

}  // namespace
}  // namespace jangada::testing
