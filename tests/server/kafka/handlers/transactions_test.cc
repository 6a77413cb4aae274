// Transactions as frames, against a real node: both of Kafka's protocols, what readers get, and
// the requests of `kafka-transactions`.
#include <algorithm>
#include <map>
#include <vector>

#include "tests/server/kafka/dispatch_fixture.h"

namespace jangada::server::kafka::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class KafkaTransactions : public DispatchFixture {
 protected:
  KafkaTransactions() : DispatchFixture({}, {.nodes = 1}) {
    cluster_.CreateTopic("t", 2, NodeId(1));
  }

  /// Asks again, as clients do, while the coordinator's shard has no ready leader.
  ProducerIdentity Init(const std::string& id, int32_t timeout_ms = 60'000) {
    InitProducerIdResponse made;
    EXPECT_TRUE(Eventually([&] {
      if (Ask(FindCoordinatorRequest{id, 1}, 2).node_id != 1) return false;
      made = Ask(InitProducerIdRequest{id, timeout_ms}, 5);
      return made.error_code == Code::kNone;
    }));
    return {made.producer_id, made.producer_epoch};
  }
  Code Add(const std::string& id, ProducerIdentity as, const std::string& topic = "t") {
    const AddPartitionsToTxnRequest request{id, as.producer_id, as.epoch, {{topic, {0}}}};
    return Ask(request, 3).topics.at(0).partitions.at(0).error_code;
  }
  static ProduceRequest WriteOf(const std::string& id, ProducerIdentity as, int32_t sequence = 0) {
    storage::BatchBuilder builder;
    builder.SetProducer(as.producer_id, as.epoch, sequence);
    builder.SetTransactional();
    builder.Add({.timestamp_ms = 1000, .key = {}, .value = id, .headers = {}});
    ProduceRequest request = ProduceOf("t", builder.Build().value());
    request.transactional_id = id;
    return request;
  }
  Code Write(const std::string& id, ProducerIdentity as, int16_t version = 12,
             int32_t sequence = 0) {
    return Produce(WriteOf(id, as, sequence), version).error_code;
  }
  EndTxnResponse End(const std::string& id, ProducerIdentity as, bool commit, int16_t version = 5) {
    return Ask(EndTxnRequest{id, as.producer_id, as.epoch, commit}, version);
  }

  static FetchRequest FetchOf(int8_t isolation, int64_t offset = 0, int32_t max_wait_ms = 0) {
    return {
        .max_wait_ms = max_wait_ms,
        .min_bytes = 1,
        .isolation_level = isolation,
        .topics = {{.name = "t",
                    .partitions = {{.index = 0, .fetch_offset = offset, .max_bytes = 1 << 20}}}}};
  }
  FetchResponse::Partition Fetch(const FetchRequest& request) {
    return Ask(request, 12).topics.at(0).partitions.at(0);
  }
  static size_t BatchesOf(const FetchResponse::Partition& fetched) {
    const Bytes all = Bytes::Copy(Join(fetched.records.value_or(Records()).parts));
    return storage::SplitBatches(all).value().size();
  }
  static std::vector<AbortedRecords> AbortedOf(const FetchResponse::Partition& fetched) {
    std::vector<AbortedRecords> aborted;
    if (!fetched.aborted_transactions) return aborted;
    for (const auto& one : *fetched.aborted_transactions) {
      aborted.push_back({one.producer_id, one.first_offset});
    }
    return aborted;
  }
  int64_t OffsetAt(int64_t timestamp, int8_t isolation) {
    const ListOffsetsRequest request{-1, isolation, {{"t", {{.timestamp = timestamp}}}}};
    return Ask(request, 7).topics.at(0).partitions.at(0).offset;
  }
  void AwaitStableOffset(int64_t offset) {
    ASSERT_TRUE(Eventually([&] { return OffsetAt(kLatestOffset, kReadCommitted) == offset; }));
  }

  Code Stage(const std::string& id, ProducerIdentity as, int64_t offset, int16_t version) {
    const TxnOffsetCommitRequest request{.transactional_id = id,
                                         .group_id = "g",
                                         .producer_id = as.producer_id,
                                         .producer_epoch = as.epoch,
                                         .topics = {{"t", {{0, offset, 3, "note"}}}}};
    return Ask(request, version).topics.at(0).partitions.at(0).error_code;
  }
  OffsetFetchResponse Offsets(bool require_stable) {
    return Ask(OffsetFetchRequest{.group_id = "g",
                                  .topics = {{{.name = "t", .partitions = {0}}}},
                                  .require_stable = require_stable},
               7);
  }
  OffsetFetchResponse::Partition Committed(bool require_stable) {
    return Offsets(require_stable).topics.at(0).partitions.at(0);
  }
  void AwaitGroups() {
    cluster_.CreateGroupsTopic();
    ASSERT_TRUE(Eventually([&] { return Offsets(false).error_code == Code::kNone; }));
  }
  std::vector<std::string> List(const ListTransactionsRequest& request) {
    ListTransactionsResponse response;
    EXPECT_TRUE(Eventually([&] {
      response = Ask(request, 1);
      return response.error_code == Code::kNone;
    }));
    std::vector<std::string> ids;
    for (const auto& one : response.transactions) ids.push_back(one.transactional_id);
    std::ranges::sort(ids);
    return ids;
  }
};

TEST_F(KafkaTransactions, TheirVersionIsToldEvenByANodeThatReplaysAnOldLog) {
  const ApiVersionsRequest request{"test", "1"};
  const ApiVersionsResponse told = Ask(request, 3);
  ASSERT_EQ(told.finalized_features.size(), 4U);
  EXPECT_EQ(told.finalized_features[3].name, "share.version");
  EXPECT_EQ(told.finalized_features[2].name, "metadata.version");
  EXPECT_EQ(told.finalized_features[1].name, "group.version");
  EXPECT_EQ(told.finalized_features[0].name, "transaction.version");
  EXPECT_EQ(told.finalized_features[0].max_version_level, 2);
  EXPECT_EQ(told.supported_features.at(0).max_version, 2);
  EXPECT_EQ(told.finalized_features_epoch, kNewestFeatureLevel);

  const auto older = std::make_shared<ClusterMetadata>(*cluster_.metadata());
  older->feature_level = kFirstFeatureLevel;
  broker_.SetMetadata(older);
  EXPECT_EQ(Ask(request, 3).finalized_features.size(), 4U);
  EXPECT_EQ(Ask(request, 3).finalized_features_epoch, kFloorFeatureLevel);
}

TEST_F(KafkaTransactions, TheirTopicIsInternalAndNoClientMakesIt) {
  const MetadataRequest request{{{{.name = kTransactionsTopic}}}, true};
  EXPECT_EQ(Ask(request, 12).topics.at(0).error_code, Code::kUnknownTopicOrPartition);
  EXPECT_THAT(broker_.admin_calls(), IsEmpty());
  const ProducerIdentity a = Init("a");
  EXPECT_TRUE(Ask(request, 12).topics.at(0).is_internal);
  const AddPartitionsToTxnRequest both{
      "a", a.producer_id, a.epoch, {{"t", {0}}, {kTransactionsTopic, {0}}}};
  const auto refused = Ask(both, 3).topics;
  EXPECT_EQ(refused.at(0).partitions.at(0).error_code, Code::kOperationNotAttempted);
  EXPECT_EQ(refused.at(1).partitions.at(0).error_code, Code::kTopicAuthorizationFailed);
}

TEST_F(KafkaTransactions, ABadStartIsRefused) {
  const ProducerIdentity a = Init("a");
  const auto code_of = [&](const InitProducerIdRequest& request) {
    return Ask(request, 4).error_code;
  };
  EXPECT_EQ(code_of({"", 1000}), Code::kInvalidRequest);
  EXPECT_EQ(code_of({"a", 1000, a.producer_id, -1}), Code::kInvalidRequest);
  EXPECT_EQ(code_of({"a", 2'000'000'000}), Code::kInvalidTransactionTimeout);
  const auto found = Ask(FindCoordinatorRequest{std::string(2000, 'a'), 1}, 2);
  EXPECT_EQ(found.error_code, Code::kClusterAuthorizationFailed);
  EXPECT_NE(found.error_message.value_or(""), "");
}

TEST_F(KafkaTransactions, AnOldClientAddsItsPartitionsAndKeepsItsEpoch) {
  const ProducerIdentity a = Init("a");
  EXPECT_EQ(Write("a", a, 10), Code::kInvalidTxnState);
  EXPECT_EQ(Write("a", a, 11), Code::kTransactionAbortable);
  EXPECT_EQ(Add("a", a, "none"), Code::kUnknownTopicOrPartition);
  EXPECT_EQ(Add("a", a, "no name"), Code::kInvalidTopic);
  for (int32_t sequence = 0; sequence < 3; ++sequence) {
    ASSERT_EQ(Add("a", a), Code::kNone);
    ASSERT_EQ(Write("a", a, 11, sequence), Code::kNone);
    ASSERT_EQ(End("a", a, true, 4).error_code, Code::kNone);
  }
  AwaitStableOffset(6);
}

TEST_F(KafkaTransactions, ANewClientSendsOnWhileItsFirstBatchWaitsAndGetsANewEpochEachTime) {
  ProducerIdentity a = Init("a");
  const auto order = std::make_shared<ProduceOrder>(gone_);
  for (int64_t turn = 0; turn < 20; ++turn) {
    std::vector<std::future<Reply>> replies;
    replies.reserve(3);
    for (int32_t sequence = 0; sequence < 3; ++sequence) {
      replies.push_back(Send(EncodeRequest(WriteOf("a", a, sequence), 12), order));
    }
    int64_t offset = 4 * turn;
    for (std::future<Reply>& reply : replies) {
      const auto response = DecodeResponse<ProduceRequest>(Join(Get(std::move(reply)).frame), 12);
      ASSERT_EQ(response.topics.at(0).partitions.at(0).base_offset, offset++);
    }
    const EndTxnResponse next = End("a", a, turn % 2 == 0);
    ASSERT_EQ(next.producer_id, a.producer_id);
    ASSERT_EQ(next.producer_epoch, ++a.epoch);
  }
}

TEST_F(KafkaTransactions, ANewClientMayAbortButNotCommitWhatHasNotBegun) {
  const ProducerIdentity a = Init("a");
  EXPECT_EQ(End("a", a, true).error_code, Code::kInvalidTxnState);
  ASSERT_EQ(Write("a", a), Code::kNone);
  ASSERT_EQ(End("a", a, true).error_code, Code::kNone);
  const EndTxnResponse repeated = End("a", a, true);
  ASSERT_EQ(repeated.error_code, Code::kNone);
  const ProducerIdentity next{repeated.producer_id, repeated.producer_epoch};
  EXPECT_EQ(End("a", next, true).error_code, Code::kInvalidTxnState);
  EXPECT_EQ(End("a", next, false).error_code, Code::kNone);
}

TEST_F(KafkaTransactions, ABatchOfATransactionNeedsItsId) {
  ProduceRequest request = WriteOf("a", Init("a"));
  for (const auto& id : std::vector<std::optional<std::string>>{std::nullopt, ""}) {
    request.transactional_id = id;
    EXPECT_EQ(Produce(request, 12).error_code, Code::kInvalidRecord);
  }
  request.transactional_id = std::string(2000, 'a');
  EXPECT_EQ(Produce(request, 12).error_code, Code::kInvalidRequest);
}

TEST_F(KafkaTransactions, AnOpenOneHoldsBackReadersOfCommittedRecordsOnly) {
  Produce(ProduceOf("t", BatchOf({"before"})));
  const ProducerIdentity a = Init("a");
  ASSERT_EQ(Write("a", a), Code::kNone);
  for (const int8_t isolation : {int8_t{0}, kReadCommitted}) {
    const auto fetched = Fetch(FetchOf(isolation));
    EXPECT_EQ(fetched.high_watermark, 2);
    EXPECT_EQ(fetched.last_stable_offset, 1);
    EXPECT_EQ(BatchesOf(fetched), isolation == kReadCommitted ? 1U : 2U);
    EXPECT_EQ(OffsetAt(kLatestOffset, isolation), isolation == kReadCommitted ? 1 : 2);
  }

  const int asked = broker_.watches;
  auto waiting = Send(EncodeRequest(FetchOf(kReadCommitted, 1, 60'000), 12));
  ASSERT_TRUE(Eventually([&] { return broker_.watches > asked; }));
  ASSERT_EQ(End("a", a, false).error_code, Code::kNone);
  const auto response = DecodeResponse<FetchRequest>(Join(Get(std::move(waiting)).frame), 12);
  const FetchResponse::Partition& woken = response.topics.at(0).partitions.at(0);
  EXPECT_EQ(BatchesOf(woken), 2U);
  EXPECT_EQ(woken.last_stable_offset, 3);
  EXPECT_THAT(AbortedOf(woken), ElementsAre(AbortedRecords{a.producer_id, 1}));
}

TEST_F(KafkaTransactions, APollOfCommittedRecordsSleepsThroughAWriteAndWakesForItsCommit) {
  const ProducerIdentity a = Init("a");
  auto waiting = Send(EncodeRequest(FetchOf(kReadCommitted, 0, 60'000), 12));
  ASSERT_TRUE(Eventually([&] { return broker_.watches > 0; }));
  ASSERT_EQ(Write("a", a), Code::kNone);
  ASSERT_EQ(End("a", a, true).error_code, Code::kNone);
  const auto response = DecodeResponse<FetchRequest>(Join(Get(std::move(waiting)).frame), 12);
  const FetchResponse::Partition& woken = response.topics.at(0).partitions.at(0);
  EXPECT_EQ(BatchesOf(woken), 2U);
  EXPECT_EQ(woken.last_stable_offset, 2);
}

TEST_F(KafkaTransactions, AResponseThatIsCutNamesTheAbortsOfItsBatchesOnly) {
  const ProducerIdentity a = Init("a");
  const ProducerIdentity b = Init("b");
  ASSERT_EQ(Write("a", a), Code::kNone);
  ASSERT_EQ(Write("b", b), Code::kNone);
  End("b", b, false);
  End("a", a, false);
  AwaitStableOffset(4);
  const AbortedRecords first{a.producer_id, 0};
  FetchRequest request = FetchOf(kReadCommitted);
  EXPECT_THAT(AbortedOf(Fetch(request)), ElementsAre(first, AbortedRecords{b.producer_id, 1}));
  request.max_bytes = 1;
  EXPECT_THAT(AbortedOf(Fetch(request)), ElementsAre(first));
  EXPECT_FALSE(Fetch(FetchOf(0)).aborted_transactions);
}

TEST_F(KafkaTransactions, AReplacedProducerIsFenced) {
  const ProducerIdentity old = Init("a");
  ASSERT_EQ(Write("a", old), Code::kNone);
  Init("a");
  EXPECT_EQ(Write("a", old, 12, 1), Code::kInvalidProducerEpoch);
  EXPECT_EQ(Add("a", old), Code::kProducerFenced);
  EXPECT_EQ(End("a", old, true, 1).error_code, Code::kInvalidProducerEpoch);
  EXPECT_EQ(Ask(InitProducerIdRequest{"a", 1000, old.producer_id, old.epoch}, 4).error_code,
            Code::kProducerFenced);
}

TEST_F(KafkaTransactions, OffsetsAreUnstableUntilTheirTransactionEnds) {
  AwaitGroups();
  const ProducerIdentity a = Init("a");
  EXPECT_EQ(Stage("a", a, 7, 3), Code::kInvalidTxnState) << "the group was not added";
  ASSERT_EQ(Ask(AddOffsetsToTxnRequest{"a", a.producer_id, a.epoch, "g"}, 4).error_code,
            Code::kNone);
  ASSERT_EQ(Stage("a", a, 7, 3), Code::kNone);
  EXPECT_EQ(Committed(true).error_code, Code::kUnstableOffsetCommit);
  EXPECT_EQ(Committed(false).error_code, Code::kNone);
  EXPECT_EQ(Committed(false).committed_offset, -1);
  ASSERT_EQ(End("a", a, true, 4).error_code, Code::kNone);
  ASSERT_TRUE(Eventually([&] { return Committed(true).committed_offset == 7; }));
  EXPECT_EQ(Committed(true).committed_leader_epoch, 3);
  EXPECT_EQ(Committed(true).metadata, "note");

  const ProducerIdentity b = Init("b");
  ASSERT_EQ(Stage("b", b, 9, 5), Code::kNone) << "version 5 adds the group";
  EXPECT_EQ(Committed(true).committed_offset, -1) << "an old offset is no answer";
  ASSERT_EQ(End("b", b, false).error_code, Code::kNone);
  EXPECT_TRUE(Eventually([&] { return Committed(true).committed_offset == 7; }));
}

TEST_F(KafkaTransactions, OffsetsCarryTheirMemberAndGetCodesThatProducersKnow) {
  auto& stage = broker_.fake_groups().stage;
  const TxnOffsetCommitRequest request{"a", "g", 1, 2, 3, "m", "i", {{"t", {{.index = 0}}}}};
  const std::map<GroupError, Code> codes = {
      {GroupError::kIllegalGeneration, Code::kIllegalGeneration},
      {GroupError::kRebalanceInProgress, Code::kCoordinatorLoadInProgress},
      {GroupError::kTimeout, Code::kCoordinatorNotAvailable}};
  for (const auto& [error, code] : codes) {
    stage.answer.error = error;
    EXPECT_EQ(Ask(request, 3).topics.at(0).partitions.at(0).error_code, code);
  }
  const GroupMembership& member = stage.asked.at(0).commit.member;
  EXPECT_EQ(member.generation, 3);
  EXPECT_EQ(member.member_id, "m");
  EXPECT_EQ(member.instance_id, "i");
}

TEST_F(KafkaTransactions, TheyAreListedAndDescribed) {
  EXPECT_THAT(List({}), IsEmpty());
  const ProducerIdentity a = Init("a");
  const ProducerIdentity b = Init("b");
  ASSERT_EQ(Write("a", a), Code::kNone);
  EXPECT_THAT(List({}), ElementsAre("a", "b"));
  EXPECT_THAT(List({.state_filters = {"Ongoing"}}), ElementsAre("a"));
  EXPECT_THAT(List({.producer_id_filters = {b.producer_id}}), ElementsAre("b"));
  EXPECT_THAT(List({.duration_filter_ms = 3'600'000}), IsEmpty());
  EXPECT_TRUE(
      Eventually([&] { return List({.duration_filter_ms = 0}) == std::vector<std::string>{"a"}; }));
  const auto odd = Ask(ListTransactionsRequest{{"Dead", "Odd"}}, 0);
  EXPECT_THAT(odd.unknown_state_filters, ElementsAre("Odd"));
  EXPECT_THAT(odd.transactions, IsEmpty());

  const auto described = Ask(DescribeTransactionsRequest{{"a", "c", "a"}}, 0).transactions;
  ASSERT_EQ(described.size(), 2U);
  EXPECT_EQ(described[0].state, "Ongoing");
  EXPECT_EQ(described[0].timeout_ms, 60'000);
  EXPECT_GT(described[0].start_ms, 0);
  EXPECT_EQ(described[0].producer_id, a.producer_id);
  EXPECT_EQ(described[0].topics.at(0).name, "t");
  EXPECT_THAT(described[0].topics.at(0).partitions, ElementsAre(0));
  EXPECT_EQ(described[1].error_code, Code::kTransactionalIdNotFound);
}

TEST_F(KafkaTransactions, AnOperatorFindsAnOpenOneAndMayAbortButNotCommitIt) {
  const ProducerIdentity a = Init("a");
  ASSERT_EQ(Write("a", a), Code::kNone);
  const auto topics =
      Ask(DescribeProducersRequest{{{"t", {0, 9}}, {kTransactionsTopic, {0}}}}, 0).topics;
  const DescribeProducersResponse::Producer& found = topics.at(0).partitions.at(0).producers.at(0);
  EXPECT_EQ(found.producer_id, a.producer_id);
  EXPECT_EQ(found.transaction_first_offset, 0);
  EXPECT_EQ(topics.at(0).partitions.at(1).error_code, Code::kUnknownTopicOrPartition);
  EXPECT_EQ(topics.at(1).partitions.at(0).error_code, Code::kNone);

  const auto mark = [&](int epoch, bool commit) {
    const WriteTxnMarkersRequest request{
        {{a.producer_id, static_cast<int16_t>(epoch), commit, {{"t", {0}}}}}};
    return Ask(request, 1).markers.at(0).topics.at(0).partitions.at(0).error_code;
  };
  EXPECT_EQ(mark(a.epoch, true), Code::kInvalidRequest);
  EXPECT_EQ(mark(a.epoch + 1, false), Code::kInvalidProducerEpoch);
  EXPECT_EQ(mark(a.epoch, false), Code::kNone);
  AwaitStableOffset(2);
  EXPECT_EQ(Write("a", a, 12, 1), Code::kInvalidProducerEpoch);
  EXPECT_EQ(End("a", a, true).error_code, Code::kProducerFenced);
  EXPECT_EQ(End("a", a, false).error_code, Code::kNone);
}

using KafkaTransactionsOfThreeNodes = DispatchFixture;

TEST_F(KafkaTransactionsOfThreeNodes, TheFirstProducerOutlastsANodeThatIsDown) {
  cluster_.CreateTopic("t", 1, NodeId(1));
  cluster_.Stop(NodeId(3));
  ASSERT_TRUE(Eventually([&] { return broker_.LiveNodes().size() == 2; }));
  const auto find = [&] { return Ask(FindCoordinatorRequest{"a", 1}, 2).error_code; };
  EXPECT_THAT(find(), ::testing::AnyOf(Code::kNone, Code::kCoordinatorNotAvailable));
  cluster_.Start(NodeId(3));
  EXPECT_TRUE(Eventually([&] { return find() == Code::kNone; }));
}

}  // namespace
}  // namespace jangada::server::kafka::testing
