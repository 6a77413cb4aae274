// Fetch through the dispatcher: what comes out, in what amounts, and when.
#include "server/kafka/protocol/messages/01_fetch.h"

#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka {
namespace {

using testing::BatchOf;
using testing::EncodeRequest;
using testing::Join;
constexpr int32_t kPlenty = 1 << 20;

class KafkaFetch : public testing::DispatchFixture {
 protected:
  KafkaFetch() { cluster_.CreateTopic("t", 3, NodeId(1)); }

  FetchRequest FetchOf(const std::vector<int32_t>& partitions, int32_t max_wait_ms = 0,
                       const std::string& topic = "t") {
    FetchRequest request{.max_wait_ms = max_wait_ms, .min_bytes = 1, .max_bytes = 50 << 20};
    request.topics.push_back({.name = topic, .id = cluster_.metadata()->FindTopic(topic)->id});
    for (const int32_t index : partitions) {
      request.topics[0].partitions.push_back({.index = index, .max_bytes = kPlenty});
    }
    return request;
  }
  void Append(int32_t partition, const std::vector<std::string>& values) {
    ProduceRequest request = ProduceOf("t", BatchOf(values));
    request.topics[0].partitions[0].index = partition;
    ASSERT_EQ(Produce(request).error_code, Code::kNone);
  }
  /// Returns once the shards have been given its wait.
  std::future<Reply> StartPoll(const FetchRequest& request) {
    const int before = broker_.watches;
    std::future<Reply> reply = Send(EncodeRequest(request, 11));
    EXPECT_TRUE(testing::Eventually([&] { return broker_.watches > before; }));
    return reply;
  }
  static std::vector<FetchResponse::Partition> PartitionsOf(std::future<Reply> reply) {
    return testing::DecodeResponse<FetchRequest>(Join(Get(std::move(reply)).frame), 11)
        .topics.at(0)
        .partitions;
  }
  static std::vector<std::string> Values(const FetchResponse::Partition& partition) {
    std::vector<std::string> values;
    const Bytes all = Bytes::Copy(Join(partition.records->parts));
    const std::vector<Bytes> batches = storage::SplitBatches(all).value();
    for (const Bytes& batch : batches) {
      const auto header = storage::ReadBatchHeader(batch.view()).value();
      const std::vector<storage::Record> records =
          storage::DecodeRecords(batch.view(), header.base_offset).value();
      for (const storage::Record& record : records) {
        values.push_back(std::to_string(record.offset) + "=" + *record.value);
      }
    }
    return values;
  }
};

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(KafkaFetch, RecordsComeWithTheirOffsetsAndEpochInEveryVersion) {
  Append(0, {"a", "b"});
  Append(0, {"c"});
  const int32_t epoch = cluster_.AwaitLeader({"t", 0}).epoch;
  for (int16_t version = 4; version <= 18; ++version) {
    const auto response = Ask(FetchOf({0}), version);
    const auto& partition = response.topics.at(0).partitions.at(0);
    EXPECT_THAT(Values(partition), ElementsAre("0=a", "1=b", "2=c")) << version;
    EXPECT_EQ(partition.high_watermark, 3);
    EXPECT_EQ(partition.last_stable_offset, 3);
    EXPECT_EQ(response.session_id, 0);
    EXPECT_EQ(storage::ReadBatchHeader(Join(partition.records->parts))->leader_epoch, epoch);
  }
}

TEST_F(KafkaFetch, ReadCommittedGetsAnEmptyListOfAbortedTransactions) {
  FetchRequest request = FetchOf({0});
  EXPECT_FALSE(Ask(request, 11).topics[0].partitions[0].aborted_transactions.has_value());
  request.isolation_level = 1;
  EXPECT_TRUE(Ask(request, 11).topics[0].partitions[0].aborted_transactions.has_value());
}

TEST_F(KafkaFetch, TheFirstBatchComesHoweverLargeItIs) {
  Append(0, {std::string(5000, 'x')});
  Append(1, {std::string(5000, 'y')});
  FetchRequest request = FetchOf({2, 0, 1});
  request.max_bytes = 100;
  for (auto& partition : request.topics[0].partitions) partition.max_bytes = 100;
  const auto response = Ask(request, 11);
  EXPECT_THAT(Values(response.topics[0].partitions[0]), IsEmpty());
  EXPECT_EQ(Values(response.topics[0].partitions[1]).size(), 1u);
  EXPECT_THAT(Values(response.topics[0].partitions[2]), IsEmpty());
  EXPECT_EQ(response.topics[0].partitions[2].high_watermark, 1) << "told all the same";
}

TEST_F(KafkaFetch, MaxBytesBoundsAllPartitionsTogether) {
  for (int i = 0; i < 10; ++i) {
    for (int32_t partition = 0; partition < 3; ++partition) {
      Append(partition, {std::string(1000, 'x')});
    }
  }
  FetchRequest request = FetchOf({0, 1, 2});
  request.max_bytes = 15'000;
  const auto response = Ask(request, 11);
  size_t bytes = 0;
  for (const auto& partition : response.topics[0].partitions) bytes += partition.records->size();
  EXPECT_LE(bytes, 15'000u);
  EXPECT_GT(bytes, 12'000u);
  EXPECT_EQ(Values(response.topics[0].partitions[0]).size(), 10u) << "in the order asked for";
}

TEST_F(KafkaFetch, BytesThatEarlierPartitionsLeaveGoToLaterOnes) {
  Append(0, {"a"});
  Append(2, {"c"});
  FetchRequest request = FetchOf({0, 1, 2});
  request.max_bytes = kPlenty;
  const auto response = Ask(request, 11);
  EXPECT_THAT(Values(response.topics[0].partitions[0]), ElementsAre("0=a"));
  EXPECT_EQ(response.topics[0].partitions[1].high_watermark, 0);
  EXPECT_THAT(Values(response.topics[0].partitions[2]), ElementsAre("0=c"));
}

TEST_F(KafkaFetch, SmallLimitsOnLargeBatchesReadAboutWhatIsServed) {
  constexpr int32_t kPartitions = 24;
  constexpr size_t kBatchBytes = 200'000;
  cluster_.CreateTopic("wide", kPartitions, NodeId(1));
  FetchRequest request = FetchOf({}, 0, "wide");
  for (int32_t index = 0; index < kPartitions; ++index) {
    ProduceRequest produce = ProduceOf("wide", BatchOf({std::string(kBatchBytes, 'x')}));
    produce.topics[0].partitions[0].index = index;
    ASSERT_EQ(Produce(produce).error_code, Code::kNone);
    request.topics[0].partitions.push_back({.index = index, .max_bytes = 32 << 10});
  }
  const auto read = std::make_shared<std::atomic<size_t>>();
  broker_.AlterFetched([read](const server::FetchRequest&, FetchResult& result) {
    for (const FetchedBatch& batch : result.batches) *read += batch.bytes.size();
  });
  const FetchResponse response = Ask(request, 11);
  size_t served = 0;
  for (const auto& partition : response.topics[0].partitions) {
    served += partition.records->size();
    EXPECT_EQ(partition.high_watermark, 1);
  }
  EXPECT_GT(served, 3 * kBatchBytes);
  EXPECT_LT(*read, served + 2 * kBatchBytes);
}

TEST_F(KafkaFetch, OnlyAReplyThatIsCutForWantOfRoomIsAShortage) {
  const AnswerBudget& budget = dispatcher_.shared().fetch_bytes;
  AnswerBudget::Share paused = budget.ShareOf("");
  paused.GrowTo(kMaxKafkaFetchBytesInFlight / 2);
  Append(0, {"little"});
  Ask(FetchOf({0}), 11);
  EXPECT_EQ(budget.LastShortageBy(""), 0u);
  for (int i = 0; i < 2; ++i) Append(0, {std::string(100'000, 'x')});
  FetchRequest backlog = FetchOf({0});
  backlog.topics[0].partitions[0].fetch_offset = 1;
  Ask(backlog, 11);
  EXPECT_GT(budget.LastShortageBy(""), 0u);
  EXPECT_EQ(budget.LastShortageBy("10.0.0.1"), 0u) << "it is not in the way";
}

TEST_F(KafkaFetch, APollWakesForARecordAndReadsNoIdlePartition) {
  Append(2, {"old", "read"});
  cluster_.DeleteRecords({"t", 2}, 1);
  FetchRequest request = FetchOf({0, 1, 2}, 60'000);
  request.topics[0].partitions[2].fetch_offset = 2;
  request.topics[0].partitions[2].current_leader_epoch = cluster_.AwaitLeader({"t", 2}).epoch;
  for (int64_t offset = 0; offset < 3; ++offset) {
    request.topics[0].partitions[1].fetch_offset = offset;
    auto reply = StartPoll(request);
    Append(1, {"a"});
    const auto partitions = PartitionsOf(std::move(reply));
    EXPECT_THAT(Values(partitions[1]), ElementsAre(std::to_string(offset) + "=a"));
    EXPECT_EQ(partitions[2].log_start_offset, 1);
    EXPECT_EQ(partitions[2].last_stable_offset, 2);
    EXPECT_EQ(partitions[2].high_watermark, 2);
  }
  EXPECT_EQ(broker_.fetches, 3);
}

TEST_F(KafkaFetch, APollWakesInARequestThatTakesSeveralTasksOfAShard) {
  std::vector<int32_t> partitions(5'000, 0);
  partitions.push_back(1);
  auto reply = StartPoll(FetchOf(partitions, 60'000));
  Append(1, {"a"});
  EXPECT_THAT(Values(PartitionsOf(std::move(reply)).back()), ElementsAre("0=a"));
}

TEST_F(KafkaFetch, APollWakesWhenItsRecordsAreTrimmed) {
  FetchRequest request = FetchOf({0, 1}, 60'000);
  request.min_bytes = 10'000;
  auto reply = StartPoll(request);
  Append(1, {"too little"});
  cluster_.DeleteRecords({"t", 1}, 1);
  const FetchResponse::Partition trimmed = PartitionsOf(std::move(reply))[1];
  EXPECT_EQ(trimmed.error_code, Code::kOffsetOutOfRange);
  EXPECT_EQ(trimmed.log_start_offset, -1) << "not the one from before the wait";
}

TEST_F(KafkaFetch, APollWakesWhenItsTopicIsDeleted) {
  auto reply = StartPoll(FetchOf({0}, 60'000));
  cluster_.DeleteTopic("t");
  EXPECT_THAT(PartitionsOf(std::move(reply))[0].error_code,
              ::testing::AnyOf(Code::kUnknownTopicOrPartition, Code::kNotLeaderOrFollower));
}

TEST_F(KafkaFetch, RecordsBelowMinBytesDoNotBeginTheWaitAgain) {
  FetchRequest request = FetchOf({0, 1, 2}, 60'000);
  request.min_bytes = 3'000;
  auto reply = StartPoll(request);
  Append(0, {"a"});
  Append(1, {"b"});
  Append(2, {std::string(3'000, 'x')});
  EXPECT_EQ(Values(PartitionsOf(std::move(reply))[2]).size(), 1U);
  EXPECT_EQ(broker_.watches, 1);
}

TEST_F(KafkaFetch, ThePollOfAClosedConnectionEndsWhenAnotherComes) {
  auto left = StartPoll(FetchOf({0}, 60'000));
  std::exchange(gone_, std::make_shared<CancellationToken>())->Cancel();
  const auto next = StartPoll(FetchOf({0}, 60'000));
  EXPECT_THAT(Values(PartitionsOf(std::move(left))[0]), IsEmpty());
}

TEST_F(KafkaFetch, APollWaitsUntilMinBytesAreThereInAllPartitionsTogether) {
  FetchRequest request = FetchOf({0, 1, 2}, 60'000);
  request.min_bytes = 3'000;
  auto reply = Send(EncodeRequest(request, 11));
  Append(0, {std::string(1'200, 'x')});
  Append(1, {std::string(1'200, 'x')});
  EXPECT_EQ(reply.wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
  Append(2, {std::string(1'200, 'x')});
  const auto response =
      testing::DecodeResponse<FetchRequest>(Join(Get(std::move(reply)).frame), 11);
  size_t bytes = 0;
  for (const auto& partition : response.topics[0].partitions) bytes += partition.records->size();
  EXPECT_GE(bytes, 3'000u);
}

TEST_F(KafkaFetch, APollDoesNotWaitForMoreThanFits) {
  for (int i = 0; i < 3; ++i) Append(0, {std::string(700'000, 'x')});
  FetchRequest request = FetchOf({0}, /*max_wait_ms=*/19'000);
  request.min_bytes = kPlenty;
  const int before = broker_.fetches;
  EXPECT_EQ(Values(Ask(request, 11).topics[0].partitions[0]).size(), 1u);
  EXPECT_EQ(broker_.fetches, before + 2);
}

TEST_F(KafkaFetch, APollEndsWhenItsTimeIsUp) {
  EXPECT_THAT(Values(Ask(FetchOf({0, 1}, 30), 11).topics[0].partitions[0]), IsEmpty());
}

TEST_F(KafkaFetch, APartitionInTroubleIsAnsweredAtOnce) {
  cluster_.CreateTopic("u", {{NodeId(1)}, {NodeId(2)}});
  const FetchRequest request = FetchOf({0, 1, 7}, 60'000, "u");
  const auto response = Ask(request, 16);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, Code::kNone);
  EXPECT_EQ(response.topics[0].partitions[1].error_code, Code::kNotLeaderOrFollower);
  EXPECT_EQ(response.topics[0].partitions[1].current_leader->leader_id, 2);
  EXPECT_EQ(response.topics[0].partitions[2].error_code, Code::kUnknownTopicOrPartition);
  EXPECT_EQ(response.node_endpoints.at(0).port, 9093);
}

TEST_F(KafkaFetch, ALeaderThatChangesEndsThePoll) {
  const std::vector<NodeId> all = {NodeId(1), NodeId(2), NodeId(3)};
  cluster_.CreateTopic("u", {all, all});
  auto reply = StartPoll(FetchOf({0, 1}, 60'000, "u"));
  cluster_.MoveLeadership({"u", 0}, NodeId(2));
  const auto response =
      testing::DecodeResponse<FetchRequest>(Join(Get(std::move(reply)).frame), 11);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, Code::kNotLeaderOrFollower);
}

TEST_F(KafkaFetch, OffsetsOutsideTheLogAreOutOfRange) {
  FetchRequest request = FetchOf({0});
  request.topics[0].partitions[0].fetch_offset = 5;
  EXPECT_EQ(Ask(request, 11).topics[0].partitions[0].error_code, Code::kOffsetOutOfRange);
}

TEST_F(KafkaFetch, AnotherLeaderEpochThanOursIsFencedOrUnknown) {
  FetchRequest request = FetchOf({0});
  const int32_t present = cluster_.AwaitLeader({"t", 0}).epoch;
  const std::pair<int32_t, Code> cases[] = {{present, Code::kNone},
                                            {present - 1, Code::kFencedLeaderEpoch},
                                            {present + 1, Code::kUnknownLeaderEpoch}};
  for (const auto& [epoch, code] : cases) {
    request.topics[0].partitions[0].current_leader_epoch = epoch;
    EXPECT_EQ(Ask(request, 11).topics[0].partitions[0].error_code, code);
  }
}

TEST_F(KafkaFetch, AnUnknownTopicIdIsSaidSo) {
  FetchRequest request = FetchOf({0});
  request.topics[0].id = Uuid();
  EXPECT_EQ(Ask(request, 13).topics[0].partitions[0].error_code, Code::kUnknownTopicId);
}

TEST_F(KafkaFetch, ASessionThatWasNeverGivenIsNotFound) {
  FetchRequest request = FetchOf({0});
  request.session_id = 12;
  request.session_epoch = 3;
  EXPECT_EQ(Ask(request, 11).error_code, Code::kFetchSessionIdNotFound);
}

TEST_F(KafkaFetch, ThousandsOfUnknownPartitionsAreAnsweredOnAnOrdinaryStack) {
  FetchRequest request = FetchOf({});
  for (int32_t i = 0; i < 50'000; ++i) {
    request.topics[0].partitions.push_back({.index = i + 100, .max_bytes = kPlenty});
  }
  EXPECT_EQ(Ask(request, 11).topics[0].partitions.size(), 50'000u);
}

TEST_F(KafkaFetch, WhereOthersHoldTheNodesBudgetAReplyIsSmallAndComes) {
  for (int i = 0; i < 4; ++i) Append(0, {std::string(100'000, 'x')});
  const size_t whole = Ask(FetchOf({0}), 11).topics[0].partitions[0].records->size();
  EXPECT_GE(whole, 400'000u);
  AnswerBudget::Share first = dispatcher_.shared().fetch_bytes.ShareOf("10.0.0.1");
  AnswerBudget::Share second = dispatcher_.shared().fetch_bytes.ShareOf("10.0.0.2");
  first.GrowTo(kMaxKafkaFetchBytesInFlight);
  second.GrowTo(kMaxKafkaFetchBytesInFlight / 2);
  const size_t little = Ask(FetchOf({0}), 11).topics[0].partitions[0].records->size();
  EXPECT_GE(little, 100'000u) << "one batch comes in any case";
  EXPECT_LE(little, 200'000u);
  second = {};
  EXPECT_EQ(Ask(FetchOf({0}), 11).topics[0].partitions[0].records->size(), whole);
}

TEST_F(KafkaFetch, AnAddressThatHoldsTheWholeBudgetGetsNoRecordsAndIsAskedToWait) {
  Append(0, {"x"});
  AnswerBudget::Share own = dispatcher_.shared().fetch_bytes.ShareOf("");
  own.GrowTo(kMaxKafkaFetchBytesInFlight);
  const FetchResponse response = Ask(FetchOf({0}), 11);
  EXPECT_GT(response.throttle_time_ms, 0);
  EXPECT_TRUE(response.topics.empty()) << "an empty partition could be taken for a gap";
  own = {};
  EXPECT_GT(Ask(FetchOf({0}), 11).topics[0].partitions[0].records->size(), 0U);
}

TEST_F(KafkaFetch, NothingIsHeldOfABudgetOnceTheReplyIsGone) {
  Append(0, {std::string(100'000, 'x')});
  {
    const Reply reply = Get(Send(EncodeRequest(FetchOf({0}), 11)));
    EXPECT_GE(dispatcher_.shared().fetch_bytes.used(), 100'000u);
  }
  EXPECT_EQ(dispatcher_.shared().fetch_bytes.used(), 0u);
}

}  // namespace
}  // namespace jangada::server::kafka
