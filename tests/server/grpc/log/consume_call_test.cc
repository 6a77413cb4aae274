// Consume: starts, ends, order, leader changes, slow readers.
#include "server/grpc/log/consume_call.h"

#include <deque>
#include <future>

#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

using std::chrono::milliseconds;

class ConsumeTest : public ServiceTest {
 protected:
  using Received = std::map<int32_t, std::vector<std::string>>;

  struct Stream {
    Stream(TestNode& node, const v1::ConsumeRequest& request) : context(Context()) {
      rpc = node.log->Consume(context.get(), request);
    }
    /// Values by partition, until `count` records came or the stream ended.
    std::map<int32_t, std::vector<std::string>> Take(size_t count) {
      std::map<int32_t, std::vector<std::string>> values;
      v1::ConsumeResponse response;
      size_t taken = 0;
      while (taken < count && rpc->Read(&response)) {
        for (const auto& record : response.records()) {
          auto [next, first] = next_offset.emplace(response.partition(), record.offset());
          EXPECT_EQ(record.offset(), next->second) << "a hole or a repetition";
          ++next->second;
          values[response.partition()].push_back(record.value());
          ++taken;
        }
        if (response.end_reached()) ends[response.partition()] = response.next_offset();
      }
      return values;
    }
    std::map<int32_t, std::vector<std::string>> TakeAll() { return Take(SIZE_MAX); }
    void AwaitPositions(int partitions) const {
      v1::ConsumeResponse response;
      for (int i = 0; i < partitions; ++i) EXPECT_TRUE(rpc->Read(&response));
    }
    std::unique_ptr<grpc::ClientContext> context;
    std::unique_ptr<grpc::ClientReader<v1::ConsumeResponse>> rpc;
    std::map<int32_t, int64_t> next_offset;
    std::map<int32_t, int64_t> ends;
  };

  ConsumeTest() : node_(Node(1)) { CreateTopic("t", 3, NodeId(1)); }

  static v1::ConsumeRequest Everything(bool stop_at_current_end) {
    v1::ConsumeRequest request;
    request.add_partitions()->set_topic("t");
    request.set_stop_at_current_end(stop_at_current_end);
    return request;
  }
  static v1::ConsumeRequest From(int32_t partition, int64_t offset) {
    v1::ConsumeRequest request;
    auto* asked = request.add_partitions();
    asked->set_topic("t");
    asked->set_partition(partition);
    asked->set_offset(offset);
    return request;
  }
  void Fill(int32_t partition, int count, int64_t first_timestamp = 1'000) {
    for (int i = 0; i < count; ++i) {
      v1::ProduceRequest request = One("t", partition, std::to_string(i));
      request.mutable_records(0)->set_timestamp_ms(first_timestamp + i);
      Produce(node_, request);
    }
  }
  grpc::Status EndOf(const v1::ConsumeRequest& request) {
    Stream stream(node_, request);
    stream.TakeAll();
    return stream.rpc->Finish();
  }

  TestNode& node_;
};

TEST_F(ConsumeTest, WholeTopicIsReadToTheEndItHadAtTheStart) {
  Fill(0, 5);
  Fill(2, 3);
  Stream stream(node_, Everything(true));
  auto values = stream.TakeAll();
  EXPECT_TRUE(stream.rpc->Finish().ok());
  EXPECT_EQ(values[0], (std::vector<std::string>{"0", "1", "2", "3", "4"}));
  EXPECT_EQ(values[2], (std::vector<std::string>{"0", "1", "2"}));
  EXPECT_EQ(stream.ends, (std::map<int32_t, int64_t>{{0, 5}, {1, 0}, {2, 3}}));
}

TEST_F(ConsumeTest, RecordsThatComeLaterAreFollowed) {
  Stream stream(node_, Everything(false));
  Fill(1, 1);
  EXPECT_EQ(stream.Take(1)[1], std::vector<std::string>{"0"});
  Fill(1, 2);
  EXPECT_EQ(stream.Take(2)[1], (std::vector<std::string>{"0", "1"}));
}

TEST_F(ConsumeTest, MostIdlePartitionsOfAWideCallWaitLongAndWakeForARecord) {
  constexpr int kLongPolls = 4;
  constexpr int kPartitions = kConsumeShortPolls + kLongPolls;
  CreateTopic("wide", kPartitions, NodeId(1));
  v1::ConsumeRequest request = Everything(false);
  request.mutable_partitions(0)->set_topic("wide");
  Stream stream(node_, request);
  ASSERT_TRUE(Eventually([&] { return node_.broker.long_fetches >= kLongPolls; }));
  Produce(node_, One("wide", kPartitions - 1, "new"));
  EXPECT_EQ(stream.Take(1)[kPartitions - 1], std::vector<std::string>{"new"});
}

TEST_F(ConsumeTest, LatestSkipsWhatIsThere) {
  Fill(0, 4);
  v1::ConsumeRequest request = Everything(false);
  request.mutable_partitions(0)->set_at(v1::OFFSET_AT_LATEST);
  Stream stream(node_, request);
  ASSERT_TRUE(Eventually([&] { return node_.broker.fetches.load() >= 3; }));
  Produce(node_, One("t", 0, "new"));
  EXPECT_EQ(stream.Take(1)[0], std::vector<std::string>{"new"});
}

TEST_F(ConsumeTest, AQuietStreamIsToldItsStartAndThenGetsSignsOfLife) {
  Fill(0, 4);
  v1::ConsumeRequest request = Everything(false);
  request.mutable_partitions(0)->set_at(v1::OFFSET_AT_LATEST);
  Stream stream(node_, request);
  std::map<int32_t, int64_t> starts;
  v1::ConsumeResponse response;
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(stream.rpc->Read(&response));
    starts[response.partition()] = response.next_offset();
  }
  EXPECT_EQ(starts, (std::map<int32_t, int64_t>{{0, 4}, {1, 0}, {2, 0}}));
  ASSERT_TRUE(stream.rpc->Read(&response));
  EXPECT_EQ(response.next_offset(), starts.at(response.partition()));
  EXPECT_EQ(response.high_watermark(), response.next_offset());
}

TEST_F(ConsumeTest, AStreamThatEndsBeforeItsFirstRecordTellsTheEndsOfThePartition) {
  Fill(0, 6);
  cluster_.DeleteRecords({"t", 0}, 2);
  v1::ConsumeRequest at_the_end = From(0, 6);
  at_the_end.set_stop_at_current_end(true);
  v1::ConsumeRequest empty_range = From(0, 3);
  empty_range.mutable_partitions(0)->set_end_offset(3);
  for (const int32_t node : {1, 2}) {
    for (const v1::ConsumeRequest& request : {at_the_end, empty_range}) {
      Stream stream(Node(node), request);
      v1::ConsumeResponse response;
      ASSERT_TRUE(stream.rpc->Read(&response));
      EXPECT_TRUE(response.end_reached());
      EXPECT_EQ(response.high_watermark(), 6);
      EXPECT_EQ(response.last_stable_offset(), 6);
      EXPECT_EQ(response.log_start_offset(), 2);
    }
  }
}

TEST_F(ConsumeTest, AWholeTopicIncludesPartitionsThatAreAddedLaterFromTheirBeginning) {
  v1::ConsumeRequest request = Everything(false);
  request.mutable_partitions(0)->set_at(v1::OFFSET_AT_LATEST);
  Stream stream(node_, request);
  stream.AwaitPositions(3);
  for (const int32_t partitions : {5, 6}) {
    cluster_.CreatePartitions("t", partitions);
    Fill(partitions - 1, 2);
    EXPECT_EQ(stream.Take(2), (Received{{partitions - 1, {"0", "1"}}}));
  }
}

TEST_F(ConsumeTest, AWholeTopicIsResumedAtItsPositionsAndStillGrows) {
  Fill(0, 3);
  v1::ConsumeRequest request = Everything(false);
  for (const int32_t partition : {0, 1, 2}) {
    *request.add_partitions() = From(partition, partition == 0 ? 2 : 0).partitions(0);
  }
  Stream stream(node_, request);
  EXPECT_EQ(stream.Take(1), (Received{{0, {"2"}}}));
  cluster_.CreatePartitions("t", 4);
  Fill(3, 1);
  EXPECT_EQ(stream.Take(1), (Received{{3, {"0"}}}));
}

TEST_F(ConsumeTest, AnAddedPartitionIsAwaitedUntilItsLeaderKnowsIt) {
  Stream stream(node_, Everything(false));
  stream.AwaitPositions(3);
  auto metadata = std::make_shared<ClusterMetadata>(*node_.broker.metadata());
  auto topic = std::make_shared<TopicInfo>(*metadata->FindTopic("t"));
  topic->partitions.resize(4, topic->partitions.front());
  metadata->topics["t"] = topic;
  node_.broker.SetMetadata(metadata);
  // Three rounds of polls outlast the grace for an unknown partition.
  const int fetches = node_.broker.fetches;
  ASSERT_TRUE(Eventually([&] { return node_.broker.fetches >= fetches + 9; }));
  cluster_.CreatePartitions("t", 4);
  Fill(3, 1);
  EXPECT_EQ(stream.Take(1), (Received{{3, {"0"}}}));
}

TEST_F(ConsumeTest, ATopicThatGrowsBeyondOneCallEndsIt) {
  Stream stream(node_, Everything(false));
  stream.AwaitPositions(3);
  auto metadata = std::make_shared<ClusterMetadata>(*cluster_.metadata());
  auto topic = std::make_shared<TopicInfo>(*metadata->FindTopic("t"));
  topic->partitions.resize(kMaxConsumePartitions + 1, topic->partitions.front());
  metadata->topics["t"] = topic;
  node_.broker.SetMetadata(metadata);
  stream.TakeAll();
  EXPECT_NE(stream.rpc->Finish().error_message().find("at most 1024"), std::string::npos);
}

TEST_F(ConsumeTest, TimestampStartsAtTheFirstRecordThatIsNotEarlier) {
  Fill(0, 10, 5'000);
  v1::ConsumeRequest request = Everything(true);
  request.mutable_partitions(0)->set_timestamp_ms(5'007);
  Stream stream(node_, request);
  EXPECT_EQ(stream.TakeAll()[0], (std::vector<std::string>{"7", "8", "9"}));

  request.mutable_partitions(0)->set_timestamp_ms(9'999);  // later than all: the end
  Stream none(node_, request);
  EXPECT_TRUE(none.TakeAll().empty());
  EXPECT_TRUE(none.rpc->Finish().ok());
}

TEST_F(ConsumeTest, ARecordThatComesWhileItsTimeIsSoughtIsNotLeftOut) {
  node_.broker.on_listed = [this, first = true]() mutable {
    if (!std::exchange(first, false)) return;
    storage::BatchBuilder batch;
    batch.Add({.timestamp_ms = 7'000, .value = "just now"});
    std::promise<void> produced;
    cluster_.broker(NodeId(1)).Produce({.where = {"t", 0}, .batch = *batch.Build()},
                                       [&](const auto&) { produced.set_value(); });
    produced.get_future().wait();
  };
  v1::ConsumeRequest request = Everything(false);
  request.mutable_partitions(0)->set_partition(0);
  request.mutable_partitions(0)->set_timestamp_ms(6'000);
  Stream stream(node_, request);
  EXPECT_EQ(stream.Take(1)[0], std::vector<std::string>{"just now"});
}

TEST_F(ConsumeTest, EndOffsetCutsInsideABatch) {
  v1::ProduceRequest batch = One("t", 0, "0");
  for (const char* value : {"1", "2", "3", "4", "5"}) batch.add_records()->set_value(value);
  Produce(node_, batch);
  v1::ConsumeRequest request = From(0, 1);
  request.mutable_partitions(0)->set_end_offset(4);
  Stream stream(node_, request);
  EXPECT_EQ(stream.TakeAll()[0], (std::vector<std::string>{"1", "2", "3"}));
  EXPECT_TRUE(stream.rpc->Finish().ok());
  EXPECT_EQ(stream.ends[0], 4);
}

TEST_F(ConsumeTest, BatchesComeAsTheyAreStored) {
  Fill(0, 3);
  v1::ConsumeRequest request = From(0, 1);
  request.set_stop_at_current_end(true);
  request.set_format(v1::RECORD_FORMAT_BATCHES);
  Stream stream(node_, request);
  std::vector<storage::Record> records;
  const int32_t epoch = cluster_.AwaitLeader({"t", 0}).epoch;
  v1::ConsumeResponse response;
  while (stream.rpc->Read(&response)) {
    for (const std::string& bytes : response.batches()) {
      const auto header = storage::ReadBatchHeader(bytes).value();
      EXPECT_EQ(header.leader_epoch, epoch);
      auto decoded = storage::DecodeRecords(bytes, header.base_offset).value();
      std::move(decoded.begin(), decoded.end(), std::back_inserter(records));
    }
  }
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0].offset, 1);
  EXPECT_EQ(records[1].value, "2");
}

TEST_F(ConsumeTest, BatchThatExpandsToManyResponsesComesWhole) {
  constexpr int kRecords = 60;
  const std::string value(100 << 10, 'x');  // 6 MB of records in a few KB of batch
  storage::BatchBuilder builder(storage::Compression::kZstd);
  for (int i = 0; i < kRecords; ++i) {
    builder.Add(
        {.offset = 0, .timestamp_ms = 5, .key = std::to_string(i), .value = value, .headers = {}});
  }
  v1::ProduceRequest produce;
  produce.set_topic("t");
  produce.set_partition(0);
  produce.set_batch(builder.Build().value().ToString());
  Produce(node_, produce);

  v1::ConsumeRequest request = From(0, 0);
  request.set_stop_at_current_end(true);
  Stream stream(node_, request);
  EXPECT_EQ(stream.TakeAll()[0], std::vector<std::string>(kRecords, value));
  EXPECT_EQ(stream.ends[0], kRecords);

  int64_t next = 0;
  for (int fetches = 0; next < kRecords && fetches < kRecords; ++fetches) {
    v1::FetchRequest fetch;
    fetch.set_topic("t");
    fetch.set_offset(next);
    v1::FetchResponse response;
    ASSERT_TRUE(node_.log->Fetch(Context().get(), fetch, &response).ok());
    EXPECT_LT(response.ByteSizeLong(), 2u << 20);
    ASSERT_GT(response.records_size(), 0);
    EXPECT_EQ(response.records(0).offset(), next);
    next += response.records_size();
    EXPECT_EQ(response.next_offset(), next);
  }
}

TEST_F(ConsumeTest, ReadingGoesOnWhileLeadersChange) {
  Stream stream(node_, Everything(false));
  std::thread writer([&] {
    for (int i = 0; i < 60; ++i) {
      Produce(node_, One("t", 0, std::to_string(i)));
      if (i % 10 == 3) SetLeader({"t", 0}, std::nullopt);
      if (i % 10 == 3) std::this_thread::sleep_for(milliseconds(10));
      if (i % 10 == 3) SetLeader({"t", 0}, NodeId(i % 20 == 3 ? 2 : 1));
    }
  });
  const auto values = stream.Take(60)[0];
  writer.join();
  ASSERT_EQ(values.size(), 60u);
  for (int i = 0; i < 60; ++i) EXPECT_EQ(values[static_cast<size_t>(i)], std::to_string(i));
}

TEST_F(ConsumeTest, PartitionWithoutALeaderHoldsUpNoOther) {
  Fill(0, 2);
  SetLeader({"t", 1}, std::nullopt);
  Stream stream(node_, Everything(false));
  EXPECT_EQ(stream.Take(2)[0].size(), 2u);
}

TEST_F(ConsumeTest, DeletedRecordsEndTheCallUnlessTheClientSaysWhereToGoOn) {
  Fill(0, 6);
  cluster_.DeleteRecords({"t", 0}, 4);
  v1::ConsumeRequest request = From(0, 1);
  request.set_stop_at_current_end(true);
  const grpc::Status status = EndOf(request);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::OUT_OF_RANGE);
  EXPECT_EQ(Detail(status).topic(), "t");

  request.set_out_of_range(v1::OUT_OF_RANGE_EARLIEST);
  Stream earliest(node_, request);
  EXPECT_EQ(earliest.TakeAll()[0], (std::vector<std::string>{"4", "5"}));

  request.set_out_of_range(v1::OUT_OF_RANGE_LATEST);
  Stream latest(node_, request);
  EXPECT_TRUE(latest.TakeAll().empty());
  EXPECT_TRUE(latest.rpc->Finish().ok());
}

TEST_F(ConsumeTest, DeletedTopicEndsTheCall) {
  Stream stream(node_, Everything(false));
  ASSERT_TRUE(Eventually([&] { return node_.broker.fetches.load() >= 3; }));
  cluster_.DeleteTopic("t");
  stream.TakeAll();
  EXPECT_EQ(Detail(stream.rpc->Finish()).code(), "UNKNOWN_TOPIC");
}

TEST_F(ConsumeTest, WrongRequestsAreRefusedWithASentence) {
  EXPECT_EQ(EndOf(v1::ConsumeRequest()).error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  v1::ConsumeRequest twice = From(0, 0);
  *twice.add_partitions() = From(0, 1).partitions(0);
  EXPECT_NE(EndOf(twice).error_message().find("twice"), std::string::npos);
  twice = Everything(true);
  twice.add_partitions()->set_topic("t");
  EXPECT_NE(EndOf(twice).error_message().find("twice"), std::string::npos);
  EXPECT_EQ(EndOf(From(9, 0)).error_code(), grpc::StatusCode::NOT_FOUND);
  auto metadata = std::make_shared<ClusterMetadata>(*cluster_.metadata());
  auto topic = std::make_shared<TopicInfo>(*metadata->FindTopic("t"));
  topic->partitions.resize(kMaxConsumePartitions + 1, topic->partitions.front());
  metadata->topics["wide"] = topic;
  node_.broker.SetMetadata(metadata);
  v1::ConsumeRequest wide;
  wide.add_partitions()->set_topic("wide");
  EXPECT_NE(EndOf(wide).error_message().find("at most 1024"), std::string::npos);
}

TEST_F(ConsumeTest, ClientThatStopsReadingStopsTheFetching) {
  constexpr int kRecords = 400;
  const std::string value(100 << 10, 'x');
  for (int i = 0; i < kRecords; ++i) Produce(node_, One("t", 0, value));
  Stream stream(node_, From(0, 0));
  int last = -1;
  ASSERT_TRUE(Eventually([&] {  // until it stands still
    const int now = node_.broker.fetches.load();
    const bool still = now == last && now > 0;
    last = now;
    std::this_thread::sleep_for(milliseconds(100));
    return still;
  }));
  EXPECT_LT(node_.broker.fetches.load(), 20);  // of about 40
  EXPECT_EQ(stream.Take(kRecords)[0].size(), static_cast<size_t>(kRecords));
}

TEST_F(ConsumeTest, ClientsThatStopReadingHoldTheirShareOfTheNodeAndNoMore) {
  constexpr size_t kLimit = 2 << 20;
  constexpr int kRecords = 400;
  constexpr int kStreams = 20;
  TestNode& node = Serve(2, {.max_consume_bytes_in_flight = kLimit});
  CreateTopic("u", 1, NodeId(2));
  grpc::ChannelArguments arguments;  // or the clients' buffers grow until they hold everything
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  node.log =
      v1::Log::NewStub(grpc::CreateCustomChannel("127.0.0.1:" + std::to_string(node.server->port()),
                                                 grpc::InsecureChannelCredentials(), arguments));
  const std::string value(20 << 10, 'x');
  for (int i = 0; i < kRecords; ++i) Produce(node, One("u", 0, value));
  v1::ConsumeRequest request = From(0, 0);
  request.mutable_partitions(0)->set_topic("u");
  std::deque<Stream> streams;
  for (int i = 0; i < kStreams; ++i) streams.emplace_back(node, request);
  int last = -1;
  ASSERT_TRUE(Eventually([&] {  // until all stand still
    const int now = node.broker.fetches.load();
    const bool still = now == last && node.server->stats().consume_bytes > 0;
    last = now;
    std::this_thread::sleep_for(milliseconds(100));
    return still;
  }));
  EXPECT_LT(node.server->stats().consume_bytes,
            kLimit + 2 * kStreams * kMinFetchBytes);  // 40 MiB, if each took what it may
  EXPECT_EQ(streams[0].Take(kRecords)[0].size(), static_cast<size_t>(kRecords)) << "served on";
  for (Stream& stream : streams) stream.context->TryCancel();
  EXPECT_TRUE(Eventually([&] { return node.server->stats().consume_bytes == 0; }));
}

TEST_F(ConsumeTest, ClientThatGoesEndsTheFetching) {
  Stream stream(node_, Everything(false));
  ASSERT_TRUE(Eventually([&] { return node_.broker.fetches.load() >= 3; }));
  stream.context->TryCancel();
  stream.TakeAll();
  EXPECT_EQ(stream.rpc->Finish().error_code(), grpc::StatusCode::CANCELLED);
  node_.server->Shutdown(3'600'000'000);  // would last as long if the call were still there
}

TEST_F(ConsumeTest, StoppingNodeEndsTheStreamWithASentence) {
  Stream stream(node_, Everything(false));
  ASSERT_TRUE(Eventually([&] { return node_.broker.fetches.load() >= 3; }));
  node_.server->BeginShutdown(15'000'000);
  stream.TakeAll();
  const grpc::Status status = stream.rpc->Finish();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::ABORTED);
  EXPECT_EQ(Detail(status).code(), "SHUTTING_DOWN");
  node_.server->AwaitShutdown();
}

}  // namespace
}  // namespace jangada::server::testing
