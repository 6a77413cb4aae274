// What readers see of transactions, at the leader (node 2) and through another node.
#include <gmock/gmock.h>

#include "tests/server/grpc/transactions/transaction_fixture.h"

namespace jangada::server::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr auto kCommitted = v1::ISOLATION_READ_COMMITTED;
constexpr auto kUncommitted = v1::ISOLATION_READ_UNCOMMITTED;
constexpr auto kUnset = v1::ISOLATION_UNSPECIFIED;

/// "0 2 ": the offsets of its records, or the first of each batch.
template <class Response>
std::string OffsetsIn(const Response& response) {
  std::string text;
  for (const v1::Record& record : response.records()) text += std::to_string(record.offset()) + " ";
  for (const std::string& batch : response.batches()) {
    text += std::to_string(storage::ReadBatchHeader(batch)->base_offset) + " ";
  }
  return text;
}

class IsolationTest : public TransactionTest {
 protected:
  /// t/0: 0 plain, 1 committed, 2 marker, 3 aborted, 4 marker, 5 open, 6 plain.
  Writer Fill() {
    Writer writer = Init("payments");
    Produce(Node(1), One("t", 0, "plain"));
    Write(writer, "committed", true);
    Write(writer, "aborted", false);
    Produce(Node(1), writer.Next("open"));
    Produce(Node(1), One("t", 0, "plain"));
    return writer;
  }

  /// "0 1 next 5", or the error's code.
  std::string Fetch(int32_t node, v1::Isolation isolation, int64_t offset,
                    v1::RecordFormat format = v1::RECORD_FORMAT_RECORDS) {
    v1::FetchRequest request;
    request.set_topic("t");
    request.set_offset(offset);
    request.set_isolation(isolation);
    request.set_format(format);
    status_ = Node(node).log->Fetch(Context().get(), request, &fetched_);
    if (!status_.ok()) return Detail(status_).code();
    return OffsetsIn(fetched_) + "next " + std::to_string(fetched_.next_offset());
  }

  static v1::ConsumeRequest ToTheEnd(v1::Isolation isolation, const std::string& topic = "t") {
    v1::ConsumeRequest request;
    request.add_partitions()->set_topic(topic);
    request.mutable_partitions(0)->set_partition(0);
    request.set_isolation(isolation);
    request.set_stop_at_current_end(true);
    return request;
  }
  /// "0 1 end 5", or the error's code in place of the end.
  std::string Consume(int32_t node, const v1::ConsumeRequest& request) {
    const auto context = Context();
    const auto stream = Node(node).log->Consume(context.get(), request);
    std::string text;
    for (v1::ConsumeResponse response; stream->Read(&response);) {
      text += OffsetsIn(response);
      if (response.end_reached()) text += "end " + std::to_string(response.next_offset());
    }
    const grpc::Status status = stream->Finish();
    return status.ok() ? text : text + Detail(status).code();
  }

  v1::ListOffsetsResponse::Answer List(int32_t node, v1::Isolation isolation, v1::OffsetAt at) {
    v1::ListOffsetsRequest request;
    request.set_isolation(isolation);
    request.add_queries()->set_topic("t");
    request.mutable_queries(0)->set_at(at);
    v1::ListOffsetsResponse response;
    EXPECT_TRUE(Node(node).log->ListOffsets(Context().get(), request, &response).ok());
    return response.answers().at(0);
  }

  grpc::Status status_;
  v1::FetchResponse fetched_;
};

TEST_F(IsolationTest, FetchLeavesOutWhatItsReaderMustNotSee) {
  Fill();
  for (const int32_t node : {1, 2}) {
    for (const auto format : {v1::RECORD_FORMAT_RECORDS, v1::RECORD_FORMAT_BATCHES}) {
      EXPECT_EQ(Fetch(node, kCommitted, 0, format), "0 1 next 5");
      EXPECT_EQ(fetched_.last_stable_offset(), 5);
      EXPECT_EQ(fetched_.high_watermark(), 7);
      EXPECT_EQ(Fetch(node, kCommitted, 2, format), "next 5");
      EXPECT_EQ(Fetch(node, kCommitted, 6, format), "next 6");
      EXPECT_EQ(Fetch(node, kUncommitted, 0, format), "0 1 3 5 6 next 7");
    }
  }
}

TEST_F(IsolationTest, AnUnsetIsolationIsReadCommitted) {
  Writer writer = Fill();
  for (const int32_t node : {1, 2}) {
    EXPECT_EQ(Fetch(node, kUnset, 0), "0 1 next 5");
    EXPECT_EQ(List(node, kUnset, v1::OFFSET_AT_LATEST).offset(), 5);
  }
  End(writer, false);
  for (const int32_t node : {1, 2}) {
    EXPECT_THAT(Consume(node, ToTheEnd(kUnset)), StartsWith("0 1 6 end"));
  }
}

TEST_F(IsolationTest, TheEndOfAPartitionDependsOnTheReader) {
  Fill();
  for (const int32_t node : {1, 2}) {
    EXPECT_EQ(List(node, kCommitted, v1::OFFSET_AT_LATEST).offset(), 5);
    EXPECT_EQ(List(node, kUncommitted, v1::OFFSET_AT_LATEST).offset(), 7);
    const auto start = List(node, kUnset, v1::OFFSET_AT_EARLIEST);
    EXPECT_EQ(start.last_stable_offset(), 5);
    EXPECT_EQ(start.records_end_offset(), 7);

    EXPECT_EQ(Consume(node, ToTheEnd(kUncommitted)), "0 1 3 5 6 end 7");
    v1::ConsumeRequest request = ToTheEnd(kCommitted);
    request.mutable_partitions(0)->set_end_offset(4);  // in a hole
    EXPECT_EQ(Consume(node, request), "0 1 end 4");
    request = ToTheEnd(kCommitted);
    request.mutable_partitions(0)->set_timestamp_ms(INT64_MAX);
    EXPECT_EQ(Consume(node, request), "end 7");
  }
}

TEST_F(IsolationTest, AReadToTheEndWaitsForTheTransactionsThatWereOpenAtItsStartAndNoOthers) {
  Writer writer = Fill();
  const auto context = Context();
  const auto stream = Node(1).log->Consume(context.get(), ToTheEnd(kCommitted));
  v1::ConsumeResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(OffsetsIn(response), "0 1 ");
  EXPECT_EQ(response.high_watermark(), 7);
  Writer later = Init("later");
  Produce(Node(1), later.Next("stays open"));
  End(writer, true);
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(OffsetsIn(response), "5 6 ");
  EXPECT_TRUE(response.end_reached());
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(IsolationTest, AReadToTheEndNamesTheTransactionThatOutlastsItsDeadline) {
  Fill();
  for (const int32_t node : {1, 2}) {
    // A slow machine may miss the moment before the deadline in which the node answers.
    ASSERT_TRUE(Eventually([&] {
      const auto context = Context(std::chrono::seconds(2));
      const auto stream = Node(node).log->Consume(context.get(), ToTheEnd(kCommitted));
      for (v1::ConsumeResponse response; stream->Read(&response);) {
      }
      status_ = stream->Finish();
      return status_.ok() || status_.error_message().find("payments") != std::string::npos;
    }));
    EXPECT_EQ(Detail(status_).code(), "TIMEOUT");
    EXPECT_THAT(status_.error_message(),
                HasSubstr(R"("payments" holds back partition 0 of topic "t" at offset 5)"));
  }
}

TEST_F(IsolationTest, AStreamIsToldOfHolesAndGoesOnWhenTheTransactionCommits) {
  Writer writer = Fill();
  v1::ConsumeRequest request = ToTheEnd(kCommitted);
  request.set_stop_at_current_end(false);
  request.mutable_partitions(0)->set_offset(2);
  const auto context = Context();
  const auto stream = Node(1).log->Consume(context.get(), request);
  v1::ConsumeResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(OffsetsIn(response), "");
  EXPECT_EQ(response.next_offset(), 5);
  EXPECT_EQ(response.last_stable_offset(), 5);
  End(writer, true);
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(OffsetsIn(response), "5 6 ");
  EXPECT_EQ(response.next_offset(), 8);
  context->TryCancel();
  stream->Finish();
}

TEST_F(IsolationTest, AResponseThatIsFullSkipsNoRecordForTheMarkerBehindIt) {
  Writer writer = Init("payments");
  for (int i = 0; i < 3; ++i) Produce(Node(2), writer.Next(std::string(600'000, 'x')));
  End(writer, true);
  v1::FetchRequest request;
  request.set_topic("t");
  request.set_isolation(kCommitted);
  request.set_max_bytes(4 << 20);
  ASSERT_TRUE(Node(1).log->Fetch(Context().get(), request, &fetched_).ok());
  EXPECT_EQ(OffsetsIn(fetched_), "0 ");
  EXPECT_EQ(fetched_.next_offset(), 1);
  v1::ConsumeRequest all = ToTheEnd(kCommitted);
  all.set_max_response_bytes(4 << 20);
  EXPECT_EQ(Consume(1, all), "0 1 2 end 4");

  // The same where the node has room for one batch only.
  request.set_format(v1::RECORD_FORMAT_BATCHES);
  TestNode& tight = Serve(2, {.max_consume_bytes_in_flight = 700'000});
  ASSERT_TRUE(tight.log->Fetch(Context().get(), request, &fetched_).ok());
  EXPECT_EQ(OffsetsIn(fetched_), "0 ");
  EXPECT_EQ(fetched_.next_offset(), 1);
}

TEST_F(IsolationTest, AHundredMebibytesOfAbortedRecordsNeitherEndNorStallAReader) {
  cluster_.CreateTopic("big", 1, NodeId(2));
  Writer writer = Init("payments");
  const std::string value(512 << 10, 'x');
  for (int i = 0; i < 200; ++i) Produce(Node(2), writer.Next(value, 0, "big"));
  End(writer, false);
  Produce(Node(2), writer.Next("committed", 0, "big"));
  End(writer, true);
  for (const int32_t node : {1, 2}) {
    EXPECT_EQ(Consume(node, ToTheEnd(kCommitted, "big")), "201 end 203");
  }
  v1::FetchRequest request;
  request.set_topic("big");
  request.set_isolation(kCommitted);
  request.set_min_bytes(1);
  request.set_max_wait_ms(60'000);
  while (fetched_.records().empty()) {
    ASSERT_TRUE(Node(1).log->Fetch(Context().get(), request, &fetched_).ok());
    ASSERT_GT(fetched_.next_offset(), request.offset());
    request.set_offset(fetched_.next_offset());
  }
  EXPECT_EQ(fetched_.records(0).value(), "committed");
}

}  // namespace
}  // namespace jangada::server::testing
