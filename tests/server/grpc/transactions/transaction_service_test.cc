// The service Transactions at every node, and what transactions mean to groups.
#include <gmock/gmock.h>

#include <future>

#include "tests/server/grpc/transactions/transaction_fixture.h"

namespace jangada::server::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Strings = std::vector<std::string>;

class TransactionServiceTest : public TransactionTest {
 protected:
  Strings Committed(int32_t partition) {
    v1::FetchRequest request;
    request.set_topic("t");
    request.set_partition(partition);
    request.set_isolation(v1::ISOLATION_READ_COMMITTED);
    v1::FetchResponse response;
    EXPECT_TRUE(Node(2).log->Fetch(Context().get(), request, &response).ok());
    Strings values;
    for (const v1::Record& record : response.records()) values.push_back(record.value());
    return values;
  }

  /// The ids, then "..." where the list is cut.
  Strings List(bool include_ended, int32_t limit = 0) {
    v1::ListTransactionsRequest request;
    request.set_include_ended(include_ended);
    request.set_limit(limit);
    listed_.Clear();
    EXPECT_TRUE(Call(1, &Stub::List, request, &listed_).ok());
    Strings ids;
    for (const auto& info : listed_.transactions()) ids.push_back(info.transactional_id());
    if (listed_.truncated()) ids.emplace_back("...");
    return ids;
  }

  static v1::CommitTransactionOffsetsRequest Offsets(const Writer& writer, int64_t offset) {
    v1::CommitTransactionOffsetsRequest request;
    request.set_transactional_id(writer.id);
    *request.mutable_producer() = writer.producer;
    request.set_group("g");
    request.add_offsets()->set_topic("t");
    request.mutable_offsets(0)->set_offset(offset);
    return request;
  }
  void Stage(const Writer& writer, int64_t offset, int32_t node = 1) {
    v1::CommitOffsetsResponse response;
    const auto status = Call(node, &Stub::CommitOffsets, Offsets(writer, offset), &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    EXPECT_EQ(response.failed_size(), 0);
  }
  /// The group's offset in t/0, or the code of the error.
  std::string FetchOffset(int32_t node, std::chrono::milliseconds timeout = kTestDeadline) {
    v1::FetchOffsetsRequest request;
    request.set_group("g");
    v1::FetchOffsetsResponse response;
    const auto status = Node(node).groups->FetchOffsets(Context(timeout).get(), request, &response);
    if (!status.ok()) return Detail(status).code();
    return response.offsets().empty() ? "none" : std::to_string(response.offsets(0).offset());
  }
  void Commit(int64_t offset) {
    v1::CommitOffsetsRequest request;
    request.set_group("g");
    request.add_offsets()->set_topic("t");
    request.mutable_offsets(0)->set_offset(offset);
    v1::CommitOffsetsResponse response;
    EXPECT_TRUE(Node(1).groups->CommitOffsets(Context().get(), request, &response).ok());
  }
  v1::DescribeGroupResponse::Partition Lag() {
    v1::DescribeGroupRequest request;
    request.set_group("g");
    v1::DescribeGroupResponse response;
    EXPECT_TRUE(Node(1).groups->DescribeGroup(Context().get(), request, &response).ok());
    return response.partitions().at(0);
  }

  v1::ListTransactionsResponse listed_;
};

TEST_F(TransactionServiceTest, AnyNodeServesEveryCallOfAProducer) {
  for (const int32_t node : {1, 2, 3}) {
    Writer writer = Init("payments", node);
    for (const bool commit : {false, true}) {
      const std::string value = (commit ? "kept " : "dropped ") + std::to_string(node);
      Produce(Node(node), writer.Next(value, 0));
      Produce(Node(node), writer.Next(value, 1));
      Stage(writer, commit ? node : 99, node);
      End(writer, commit, node);
      EXPECT_NE(FetchOffset(node), "99");
    }
    EXPECT_EQ(FetchOffset(node), std::to_string(node));
    EXPECT_EQ(Describe("payments", node).state(), v1::TRANSACTION_STATE_COMPLETE_COMMIT);
  }
  EXPECT_THAT(Committed(0), ElementsAre("kept 1", "kept 2", "kept 3"));
  EXPECT_EQ(Committed(1), Committed(0));
}

TEST_F(TransactionServiceTest, OneStreamCarriesTransactionAfterTransactionAndNoLateBatch) {
  Writer writer = Init("payments");
  for (const int32_t node : {1, 2}) {
    const auto context = Context();
    const auto stream = Node(node).log->ProduceStream(context.get());
    v1::ProduceStreamRequest request;
    v1::ProduceStreamResponse response;
    for (const bool commit : {true, false, true}) {
      for (const char* value : {"a", "b"}) {
        *request.mutable_produce() = writer.Next(commit ? value : "dropped");
        ASSERT_TRUE(stream->Write(request));
      }
      for (int i = 0; i < 2; ++i) {
        ASSERT_TRUE(stream->Read(&response));
        ASSERT_TRUE(response.has_ack()) << response.error().message();
      }
      *request.mutable_produce() = writer.Next("late");
      End(writer, commit);
      ASSERT_TRUE(stream->Write(request) && stream->Read(&response));
      EXPECT_TRUE(response.has_error());
    }
    stream->WritesDone();
    EXPECT_TRUE(stream->Finish().ok());
  }
  EXPECT_THAT(Committed(0), ElementsAre("a", "b", "a", "b", "a", "b", "a", "b"));
}

TEST_F(TransactionServiceTest, ANewProducerFencesTheOldOneAndAbortsItsTransaction) {
  Writer old = Init("payments");
  Produce(Node(1), old.Next("zombie"));
  Writer next = Init("payments", 3);
  EXPECT_EQ(Detail(TryProduce(Node(1), old.Next("zombie"))).code(), "PRODUCER_FENCED");
  for (const int32_t node : {1, 2, 3}) {
    EXPECT_EQ(Detail(TryEnd(old, true, node)).code(), "PRODUCER_FENCED");
  }
  Write(next, "alive", true);
  EXPECT_THAT(Committed(0), ElementsAre("alive"));
}

TEST_F(TransactionServiceTest, AnOperatorFindsWhoHoldsReadersBackAndAbortsIt) {
  Produce(Node(1), One("t", 0, "plain"));
  Writer writer = Init("slow");
  Produce(Node(1), writer.Next("held"));
  v1::DescribePartitionsRequest partitions;
  partitions.add_topics("t");
  v1::DescribePartitionsResponse states;
  ASSERT_TRUE(Node(3).admin->DescribePartitions(Context().get(), partitions, &states).ok());
  EXPECT_EQ(states.partitions(0).holding_transaction().transactional_id(), "slow");
  EXPECT_EQ(states.partitions(0).holding_transaction().last_stable_offset(), 1);
  EXPECT_FALSE(states.partitions(1).has_holding_transaction());

  const v1::TransactionInfo info = Describe("slow");
  EXPECT_EQ(info.state(), v1::TRANSACTION_STATE_ONGOING);
  EXPECT_EQ(info.transaction_timeout_ms(), 60'000);
  ASSERT_EQ(info.partitions_size(), 1);
  EXPECT_EQ(info.partitions(0).topic(), "t");

  const int32_t elsewhere = info.coordinator_node_id() % 3 + 1;
  v1::AbortTransactionRequest abort;
  abort.set_transactional_id("slow");
  abort.set_start_ms(info.start_ms() - 1);
  v1::AbortTransactionResponse aborted;
  EXPECT_EQ(Detail(Call(elsewhere, &Stub::Abort, abort, &aborted)).code(), "FAILED_PRECONDITION");
  abort.set_start_ms(info.start_ms());
  EXPECT_TRUE(Call(elsewhere, &Stub::Abort, abort, &aborted).ok());
  EXPECT_EQ(Detail(TryEnd(writer, true, elsewhere)).code(), "TRANSACTION_ABORTED");
  End(writer, false);
  Write(writer, "again", true);
  EXPECT_THAT(Committed(0), ElementsAre("plain", "again"));
}

TEST_F(TransactionServiceTest, WhoRoutesItselfIsToldTheCoordinator) {
  for (const char* id : {"a", "b", "c"}) {
    Init(id);
    const int32_t coordinator = Describe(id).coordinator_node_id();
    const auto context = Context();
    context->AddMetadata("jangada-no-forward", "1");
    v1::DescribeTransactionRequest request;
    request.set_transactional_id(id);
    v1::TransactionInfo info;
    const v1::ErrorDetail detail =
        Detail(Stub(Node(coordinator % 3 + 1).channel).Describe(context.get(), request, &info));
    EXPECT_EQ(detail.code(), "NOT_LEADER");
    EXPECT_EQ(detail.leader_node_id(), coordinator);
  }
}

TEST_F(TransactionServiceTest, ListHasTheIdsOfAllNodesTheOpenOnesFirst) {
  EXPECT_THAT(List(true), ElementsAre());
  for (const char* id : {"c", "b", "a"}) Init(id);
  Writer writer = Init("z");
  Produce(Node(1), writer.Next("held"));
  ASSERT_TRUE(
      Eventually([&] { return List(true).size() == 4 && listed_.silent_node_ids().empty(); }));
  EXPECT_THAT(List(true), ElementsAre("z", "a", "b", "c"));
  EXPECT_THAT(List(true, 2), ElementsAre("z", "a", "..."));
  EXPECT_THAT(List(false), ElementsAre("z"));
  Node(3).server->Shutdown(0);
  List(false);
  EXPECT_THAT(listed_.silent_node_ids(), ElementsAre(3));
}

TEST_F(TransactionServiceTest, ListNamesANodeThatAwaitsAnElectionAndHasAllThatIsKnown) {
  Init("a");
  ASSERT_TRUE(
      Eventually([&] { return List(true).size() == 1 && listed_.silent_node_ids().empty(); }));
  Node(2).broker.SetLeaderless({kTransactionsTopic, 0}, true);
  EXPECT_THAT(List(true), ElementsAre("a"));
  EXPECT_THAT(listed_.silent_node_ids(), ElementsAre(2));
}

TEST_F(TransactionServiceTest, WrongArgumentsGetASentenceThatNamesThem) {
  const auto expect_refused = [](const grpc::Status& status, const char* words) {
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT) << words;
    EXPECT_THAT(status.error_message(), HasSubstr(words));
  };
  v1::InitTransactionsRequest init;
  v1::InitTransactionsResponse inited;
  expect_refused(Call(1, &Stub::Init, init, &inited), "transactional_id has 0 bytes");
  init.set_transactional_id("x");
  init.set_transaction_timeout_ms(-1);
  expect_refused(Call(1, &Stub::Init, init, &inited), "transaction_timeout_ms is -1");

  Writer writer{.id = "x", .producer = {}, .sequences = {}};
  v1::CommitTransactionOffsetsRequest offsets = Offsets(writer, 1);
  offsets.set_member_id("m");
  v1::CommitOffsetsResponse staged;
  expect_refused(Call(1, &Stub::CommitOffsets, offsets, &staged), "belong together");
  writer.producer.set_producer_epoch(65'536);
  expect_refused(TryEnd(writer, true), "producer is missing or out of range");

  v1::ListTransactionsRequest list;
  list.set_limit(10'001);
  expect_refused(Call(1, &Stub::List, list, &listed_), "limit is 10001");

  v1::ProduceRequest produce = One("t", 0, "v");
  produce.set_transactional_id("x");
  expect_refused(TryProduce(Node(1), produce), "need producer_id");
  produce.clear_records();
  storage::BatchBuilder builder;
  builder.Add({.value = "v"});
  produce.set_batch(std::string(builder.Build()->view()));
  expect_refused(TryProduce(Node(1), produce), "lacks the transactional bit");

  v1::FetchRequest fetch;
  fetch.set_topic("t");
  fetch.set_isolation(static_cast<v1::Isolation>(9));
  v1::FetchResponse fetched;
  expect_refused(Node(1).log->Fetch(Context().get(), fetch, &fetched), "isolation is 9");
}

TEST_F(TransactionServiceTest, WhoeverAsksForStagedOffsetsWaitsButADescriptionDoesNot) {
  Commit(3);
  Writer writer = Init("payments");
  Stage(writer, 7);
  EXPECT_EQ(Lag().committed_offset(), 3);
  EXPECT_THAT(FetchOffset(1, std::chrono::seconds(2)), ::testing::AnyOf("UNAVAILABLE", "TIMEOUT"));
  auto waiting = std::async(std::launch::async, [this] { return FetchOffset(3); });
  End(writer, true);
  EXPECT_EQ(waiting.get(), "7");
}

TEST_F(TransactionServiceTest, AMemberOfAnotherGenerationStagesNothing) {
  Commit(3);
  Writer writer = Init("payments");
  v1::CommitTransactionOffsetsRequest request = Offsets(writer, 7);
  request.set_member_id("gone");
  request.set_generation(5);
  v1::CommitOffsetsResponse response;
  EXPECT_EQ(Detail(Call(1, &Stub::CommitOffsets, request, &response)).code(),
            "FAILED_PRECONDITION");
  End(writer, true);
  EXPECT_EQ(FetchOffset(1), "3");
}

TEST_F(TransactionServiceTest, AGroupThatHasReadEverythingHasNoLagWhateverFollows) {
  Writer writer = Init("payments");
  Write(writer, "read", true);
  v1::ProduceRequest ancient = writer.Next("dropped");
  ancient.mutable_records(0)->set_timestamp_ms(1);
  Produce(Node(1), ancient);
  End(writer, false);
  for (const int64_t offset : {4, 1}) {  // behind the last marker; behind the last record
    Commit(offset);
    EXPECT_EQ(Lag().lag_records(), 0);
    EXPECT_EQ(Lag().lag_ms(), 0);
  }
  EXPECT_EQ(Lag().log_end_offset(), 4);

  // Its age is that of the next committed record.
  Write(writer, "unread", true);
  EXPECT_EQ(Lag().lag_records(), 4);
  EXPECT_GE(Lag().lag_ms(), 0);
  EXPECT_LT(Lag().lag_ms(), 600'000);
}

TEST_F(TransactionServiceTest, AGroupMissesNothingWhereOnlyAMarkerIsDeletedUnread) {
  Writer writer = Init("payments");
  Write(writer, "read", true);
  cluster_.DeleteRecords({"t", 0}, 2);
  Commit(0);
  EXPECT_EQ(Lag().log_start_offset(), 1);  // one record, and not its marker
  EXPECT_EQ(Lag().lag_records(), 0);
}

}  // namespace
}  // namespace jangada::server::testing
