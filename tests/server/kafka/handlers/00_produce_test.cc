// Produce through the dispatcher: what reaches the log, and Kafka's codes for what does not.
#include "server/kafka/protocol/messages/00_produce.h"

#include <atomic>
#include <thread>

#include "server/partition/sequence_errors.h"
#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka {
namespace {

using testing::BatchOf;

class KafkaProduce : public testing::DispatchFixture {
 protected:
  KafkaProduce() { cluster_.CreateTopic("t", 2, NodeId(1)); }
  void FailWith(ErrorCode code) {
    broker_.FailProduce([code](const auto&) { return Error{code, "as the test wants"}; });
  }
};

TEST_F(KafkaProduce, RecordsReachTheLogInEveryVersion) {
  int64_t offset = 0;
  for (int16_t version = 3; version <= 11; ++version) {
    const auto answer = Produce(ProduceOf("t", BatchOf({"a", "b"})), version);
    EXPECT_EQ(answer.error_code, Code::kNone);
    EXPECT_EQ(answer.base_offset, offset);
    offset += 2;
  }
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), static_cast<size_t>(offset));
}

TEST_F(KafkaProduce, ThePartitionsOfOneRequestAreAnsweredEachForItself) {
  ProduceRequest request = ProduceOf("t", BatchOf({"a"}));
  request.topics[0].partitions.push_back({.index = 1, .records = Records{{BatchOf({"b"})}}});
  request.topics[0].partitions.push_back({.index = 2, .records = Records{{BatchOf({"c"})}}});
  request.topics.push_back({.name = "none", .partitions = {{.index = 0, .records = {}}}});
  const auto response = Ask(request, 8);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, Code::kNone);
  EXPECT_EQ(response.topics[0].partitions[1].error_code, Code::kNone);
  EXPECT_EQ(response.topics[0].partitions[2].error_code, Code::kUnknownTopicOrPartition);
  EXPECT_EQ(response.topics[1].partitions[0].error_code, Code::kInvalidRecord);
  EXPECT_EQ(cluster_.Records({"t", 1}).size(), 1u);
}

TEST_F(KafkaProduce, ARecordThatIsKeptKeepsNotTheRequestsOfOthersInMemory) {
  const auto frame_after = [this](const ProduceRequest& request) {
    auto frame = std::make_shared<const std::string>(testing::EncodeRequest(request, 9).substr(4));
    const std::weak_ptr<const std::string> watched = frame;
    std::promise<void> answered;
    const std::string_view view = *frame;
    dispatcher_.Dispatch(Bytes(std::move(frame), view), gone_,
                         [&answered](const Reply&) { answered.set_value(); });
    answered.get_future().get();
    return watched;
  };
  ProduceRequest request = ProduceOf("t", BatchOf({std::string(1000, 'a')}));
  const std::weak_ptr<const std::string> kept = frame_after(request);
  cluster_.Records({"t", 0});  // the thread that answered is through with the request
  EXPECT_FALSE(kept.expired()) << "nothing but the batch is in it: no copy is needed";
  request.topics[0].name = "none";
  request.topics.push_back(
      {.name = "t", .partitions = {{.index = 1, .records = Records{{BatchOf({"b"})}}}}});
  const std::weak_ptr<const std::string> copied = frame_after(request);
  EXPECT_TRUE(testing::Eventually([&] { return copied.expired(); }));
  EXPECT_EQ(cluster_.Records({"t", 1}).size(), 1u);
}

TEST_F(KafkaProduce, OneWithoutAcksIsNotAnsweredAndAnErrorOfItClosesTheConnection) {
  Reply reply = Get(Send(testing::EncodeRequest(ProduceOf("t", BatchOf({"a"}), 0), 9)));
  EXPECT_TRUE(reply.frame.empty());
  EXPECT_FALSE(reply.close.has_value());
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), 1u);
  reply = Get(Send(testing::EncodeRequest(ProduceOf("none", BatchOf({"a"}), 0), 9)));
  EXPECT_TRUE(reply.close.has_value());
}

TEST_F(KafkaProduce, AcksOtherThanThreeAreRefused) {
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"}), 2)).error_code, Code::kInvalidRequiredAcks);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"}), 1)).error_code, Code::kNone);
}

TEST_F(KafkaProduce, WhatIsNotExactlyOneBatchOfFormat2IsRefused) {
  const Bytes batch = BatchOf({"a"});
  std::string old = batch.ToString();
  old[16] = 1;
  for (const Bytes& records : {Bytes(), Bytes::Copy("short"), Bytes::Copy(old),
                               Bytes::Copy(batch.ToString() + batch.ToString())}) {
    EXPECT_EQ(Produce(ProduceOf("t", records)).error_code, Code::kInvalidRecord);
  }
  EXPECT_TRUE(cluster_.Records({"t", 0}).empty());
}

TEST_F(KafkaProduce, ADamagedBatchIsACorruptMessage) {
  std::string damaged = BatchOf({"a"}).ToString();
  damaged.back() = static_cast<char>(damaged.back() ^ 1);
  EXPECT_EQ(Produce(ProduceOf("t", Bytes::Copy(damaged))).error_code, Code::kCorruptMessage);
}

// ---- plain producers, with several batches under way ----

class KafkaProduceOrder : public KafkaProduce {
 protected:
  /// Sends a batch on the same connection as the others.
  std::future<Reply> Begin(const std::string& value, int32_t partition = 0, int16_t acks = -1) {
    ProduceRequest request = ProduceOf("t", BatchOf({value}), acks);
    request.topics[0].partitions[0].index = partition;
    return Send(testing::EncodeRequest(request, 9), order_);
  }
  static Code CodeIn(const Reply& reply) {
    return testing::DecodeResponse<ProduceRequest>(testing::Join(reply.frame), 9)
        .topics.at(0)
        .partitions.at(0)
        .error_code;
  }
  /// The first batch is refused once so many were handed over.
  void RefuseTheFirstOf(int count, ErrorCode code) {
    broker_.FailProduce([this, count, code](const auto&) {
      if (calls_++ > 0) return std::optional<Error>();
      while (broker_.produces < count) std::this_thread::yield();
      return std::optional(Error{code, "as the test wants"});
    });
  }
  std::vector<std::string> Values(int32_t partition) {
    std::vector<std::string> values;
    for (const auto& record : cluster_.Records({"t", partition})) values.push_back(*record.value);
    return values;
  }

  std::shared_ptr<ProduceOrder> order_ = std::make_shared<ProduceOrder>(gone_);
  std::atomic<int> calls_ = 0;
};

TEST_F(KafkaProduceOrder, WithABatchThatComesAgainGoesAllThatCameBeforeItsClientWasTold) {
  RefuseTheFirstOf(4, ErrorCode::kDiskFull);
  std::vector<std::future<Reply>> under_way;
  for (const char* value : {"0", "1", "2"}) under_way.push_back(Begin(value));
  under_way.push_back(Begin("other", 1));
  std::vector<Reply> replies;
  for (auto& reply : under_way) replies.push_back(Get(std::move(reply)));
  EXPECT_EQ(CodeIn(replies[0]), Code::kKafkaStorageError);
  EXPECT_EQ(CodeIn(replies[1]), Code::kNotLeaderOrFollower);
  EXPECT_EQ(CodeIn(replies[2]), Code::kNotLeaderOrFollower);
  EXPECT_EQ(CodeIn(replies[3]), Code::kNone) << "another partition";
  replies.push_back(Get(Begin("3")));
  EXPECT_EQ(CodeIn(replies.back()), Code::kNotLeaderOrFollower) << "the client was not told yet";
  replies.clear();  // the answers have left
  for (const char* value : {"0", "1", "2", "3"}) EXPECT_EQ(CodeIn(Get(Begin(value))), Code::kNone);
  EXPECT_EQ(Values(0), (std::vector<std::string>{"0", "1", "2", "3"}));
}

TEST_F(KafkaProduceOrder, WhatWasWrittenBehindABatchThatMayComeAgainMustComeAgainToo) {
  broker_.FailProduce([this](const auto&) {
    return calls_++ > 0 ? std::nullopt : std::optional(Error{ErrorCode::kTimeout, "Too slow."});
  });
  broker_.HoldAnswers(true);
  auto first = Begin("0");
  auto second = Begin("1");
  while (calls_ < 2) std::this_thread::yield();
  EXPECT_TRUE(testing::Eventually([&] { return Values(0) == std::vector<std::string>{"1"}; }))
      << "its answer is held back by now";
  broker_.ReleaseAnswers();
  EXPECT_EQ(CodeIn(Get(std::move(first))), Code::kRequestTimedOut);
  EXPECT_EQ(CodeIn(Get(std::move(second))), Code::kRequestTimedOut);
}

TEST_F(KafkaProduceOrder, ABatchThatDoesNotComeAgainHoldsUpNobody) {
  RefuseTheFirstOf(2, ErrorCode::kRecordTooLarge);
  auto first = Begin("0");
  auto second = Begin("1");
  EXPECT_EQ(CodeIn(Get(std::move(first))), Code::kMessageTooLarge);
  EXPECT_EQ(CodeIn(Get(std::move(second))), Code::kNone);
}

TEST_F(KafkaProduceOrder, WithoutAcksNothingComesAgainAndNoMoreIsRefused) {
  RefuseTheFirstOf(2, ErrorCode::kDiskFull);
  auto first = Begin("0", 0, 0);
  auto second = Begin("1", 0, 0);
  EXPECT_TRUE(Get(std::move(first)).close.has_value());
  EXPECT_FALSE(Get(std::move(second)).close.has_value());
  EXPECT_EQ(Values(0), std::vector<std::string>{"1"});
}

TEST_F(KafkaProduceOrder, NothingIsRememberedOfAConnectionThatIsAtRest) {
  {
    const Reply reply = Get(Begin("0"));
    EXPECT_EQ(order_->size(), 1u);
  }
  EXPECT_EQ(order_->size(), 0u);
}

// ---- idempotent producers, with several batches under way ----

Bytes NthBatch(int32_t sequence, int16_t epoch = 0) {
  storage::BatchBuilder builder;
  builder.SetProducer(/*id=*/5, epoch, sequence);
  builder.Add({.value = std::to_string(sequence)});
  return builder.Build().value();
}

TEST_F(KafkaProduce, ABatchAheadOfItsPredecessorIsRefusedLikeOneThatCameToAnotherNode) {
  ASSERT_EQ(Produce(ProduceOf("t", NthBatch(0))).error_code, Code::kNone);
  // The next one waits at the leader before, and those behind it come here.
  for (const int32_t sequence : {2, 3, 4, 5}) {
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(sequence))).error_code, Code::kNotLeaderOrFollower);
  }
  for (const int32_t sequence : {1, 2, 3, 4, 5}) {
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(sequence))).error_code, Code::kNone) << sequence;
  }
  // It comes before the leader is ready, the others after that.
  FailWith(ErrorCode::kUnavailable);
  EXPECT_EQ(Produce(ProduceOf("t", NthBatch(6))).error_code, Code::kNotLeaderOrFollower);
  broker_.FailProduce({});
  for (const int32_t sequence : {7, 8, 9, 10}) {
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(sequence))).error_code, Code::kNotLeaderOrFollower);
  }
  for (const int32_t sequence : {6, 7, 8, 9, 10}) {
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(sequence))).error_code, Code::kNone) << sequence;
  }
}

TEST_F(KafkaProduce, AsLongAsTheFirstIsRefusedThoseBehindItAreNotToldOfTheGap) {
  ASSERT_EQ(Produce(ProduceOf("t", NthBatch(0))).error_code, Code::kNone);
  for (int round = 0; round < 20; ++round) {
    FailWith(ErrorCode::kDiskFull);
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(1))).error_code, Code::kKafkaStorageError);
    broker_.FailProduce({});
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(2))).error_code, Code::kNotLeaderOrFollower);
  }
}

TEST_F(KafkaProduce, AForgottenProducerIsToldSoAtOnce) {
  FailWith(ErrorCode::kUnknownProducer);
  EXPECT_EQ(Produce(ProduceOf("t", NthBatch(7))).error_code, Code::kUnknownProducerId);
}

TEST_F(KafkaProduce, ARepeatedSequenceThatIsNoDuplicateIsReportedAtOnce) {
  FailWith(kSequenceReused);
  EXPECT_EQ(Produce(ProduceOf("t", NthBatch(7))).error_code, Code::kUnknownProducerId);
  FailWith(kSequenceUnverifiable);
  EXPECT_EQ(Produce(ProduceOf("t", NthBatch(7))).error_code, Code::kOutOfOrderSequence);
}

TEST_F(KafkaProduce, WhoLostABatchIsToldOfTheGapInTheEnd) {
  ASSERT_EQ(Produce(ProduceOf("t", NthBatch(0))).error_code, Code::kNone);
  for (const int16_t epoch : {0, 1}) {
    int tries = 1;
    while (Produce(ProduceOf("t", NthBatch(3, epoch))).error_code == Code::kNotLeaderOrFollower) {
      ASSERT_LT(++tries, 20);
    }
    EXPECT_EQ(Produce(ProduceOf("t", NthBatch(3, epoch))).error_code, Code::kNotLeaderOrFollower)
        << "it begins anew";
    EXPECT_EQ(tries, 3) << "nothing else came in between";
  }
}

TEST_F(KafkaProduce, ZstdNeedsVersion7) {
  storage::BatchBuilder builder(storage::Compression::kZstd);
  builder.Add({.value = "v"});
  const ProduceRequest request = ProduceOf("t", builder.Build().value());
  EXPECT_EQ(Produce(request, 6).error_code, Code::kUnsupportedCompressionType);
  EXPECT_EQ(Produce(request, 7).error_code, Code::kNone);
}

TEST_F(KafkaProduce, RecordsThatAreRefusedForTheirTimestampsAreNamed) {
  broker_.FailProduce([](const auto& request) {
    *request.mistimed = {1, 3};
    return Error{ErrorCode::kInvalidArgument, "record 1 is of the future"};
  });
  const auto answer = Produce(ProduceOf("t", BatchOf({"a", "b", "c", "d"})), 8);
  EXPECT_EQ(static_cast<int>(answer.error_code), 32);
  EXPECT_EQ(answer.error_message, "record 1 is of the future");
  ASSERT_EQ(answer.record_errors.size(), 2u);
  EXPECT_EQ(answer.record_errors[0].batch_index, 1);
  EXPECT_EQ(answer.record_errors[1].batch_index, 3);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"})), 7).error_code, Code::kInvalidTimestamp);
}

TEST_F(KafkaProduce, ACompactedTopicNamesTheRecordsWithoutAKey) {
  cluster_.CreateTopic("state", {{NodeId(1)}}, {{"cleanup.policy", "compact"}});
  storage::BatchBuilder batch;
  batch.Add({.key = "a", .value = "1"});
  batch.Add({.value = "2"});
  batch.Add({.key = "", .value = "3"});
  batch.Add({});
  const auto answer = Produce(ProduceOf("state", batch.Build().value()), 8);
  EXPECT_EQ(answer.error_code, Code::kInvalidRecord);
  ASSERT_EQ(answer.record_errors.size(), 2u);
  EXPECT_EQ(answer.record_errors[0].batch_index, 1);
  EXPECT_EQ(answer.record_errors[1].batch_index, 3);
  EXPECT_TRUE(cluster_.Records({"state", 0}).empty());
}

TEST_F(KafkaProduce, AnUnknownFateIsATimeoutAndNeverNotLeader) {
  FailWith(ErrorCode::kTimeout);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"}))).error_code, Code::kRequestTimedOut);
  FailWith(ErrorCode::kShuttingDown);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"}))).error_code, Code::kRequestTimedOut);
}

TEST_F(KafkaProduce, IdempotentProducersGetTheCodesThatTheyActBy) {
  const std::pair<ErrorCode, int> codes[] = {{ErrorCode::kOutOfOrderSequence, 45},
                                             {ErrorCode::kDuplicateSequence, 46},
                                             {ErrorCode::kProducerFenced, 47},
                                             {ErrorCode::kUnknownProducer, 59}};
  for (const auto& [code, number] : codes) {
    FailWith(code);
    EXPECT_EQ(static_cast<int>(Produce(ProduceOf("t", BatchOf({"a"}))).error_code), number);
  }
}

TEST_F(KafkaProduce, AnUnknownProducerIsToldWhereTheLogBegins) {
  for (int i = 0; i < 5; ++i) Produce(ProduceOf("t", BatchOf({"a"})));
  cluster_.DeleteRecords({"t", 0}, 3);
  FailWith(ErrorCode::kUnknownProducer);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"a"}))).log_start_offset, 3)
      << "without it Java's client repeats the batch as it was until its time is up";
}

TEST_F(KafkaProduce, ARepeatedBatchIsAnsweredWithItsFirstOffset) {
  storage::BatchBuilder builder;
  builder.SetProducer(100, 0, 0);
  builder.Add({.value = "v"});
  const ProduceRequest request = ProduceOf("t", builder.Build().value());
  EXPECT_EQ(Produce(request).base_offset, 0);
  EXPECT_EQ(Produce(ProduceOf("t", BatchOf({"between"}))).base_offset, 1);
  EXPECT_EQ(Produce(request).base_offset, 0);
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), 2u);
}

TEST_F(KafkaProduce, NotLeaderNamesTheLeaderFromVersion10On) {
  cluster_.CreateTopic("elsewhere", 1, NodeId(2));
  const ProduceRequest request = ProduceOf("elsewhere", BatchOf({"a"}));
  EXPECT_EQ(Produce(request).error_code, Code::kNotLeaderOrFollower);
  const auto response = Ask(request, 10);
  const auto& answer = response.topics[0].partitions[0];
  ASSERT_TRUE(answer.current_leader.has_value());
  EXPECT_EQ(answer.current_leader->leader_id, 2);
  ASSERT_EQ(response.node_endpoints.size(), 1u);
  EXPECT_EQ(response.node_endpoints[0].port, 9093);
}

}  // namespace
}  // namespace jangada::server::kafka
