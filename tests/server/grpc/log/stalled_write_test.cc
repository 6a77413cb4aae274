// Consume streams whose clients do not read, beside other readers of their address.
#include "server/grpc/log/stalled_write.h"

#include <deque>

#include "server/broker/answer_budget.h"
#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

using grpc_api::StalledWrite;
using StallAction = StalledWrite::Action;

grpc_api::TimePoint AtSecond(int second) {
  return grpc_api::TimePoint(std::chrono::seconds(second));
}

TEST(StalledWriteTest, AClientMayPauseForEverIfNobodyLacksRoom) {
  StalledWrite write(30'000'000);
  write.OnBegun(1 << 20, AtSecond(0));
  EXPECT_EQ(write.Check(0, AtSecond(3'600)), StallAction::kNone);
  EXPECT_EQ(write.Check(1, AtSecond(3'601)), StallAction::kRelease);
  EXPECT_EQ(write.Check(1, AtSecond(7'200)), StallAction::kNone) << "that was enough";
  EXPECT_EQ(write.Check(2, AtSecond(7'201)), StallAction::kCancel);
}

TEST(StalledWriteTest, EachWriteHasItsOwnTimeAndALargeOneMore) {
  StalledWrite write(30'000'000);
  write.OnBegun(1 << 20, AtSecond(0));
  EXPECT_EQ(write.Check(1, AtSecond(0)), StallAction::kNone);
  EXPECT_EQ(write.Check(1, AtSecond(1)), StallAction::kRelease);
  EXPECT_EQ(write.Check(2, AtSecond(59)), StallAction::kNone);
  write.OnDone();
  EXPECT_FALSE(write.has_released());
  write.OnBegun(100, AtSecond(59));
  EXPECT_EQ(write.Check(3, AtSecond(60)), StallAction::kRelease);
  EXPECT_EQ(write.Check(4, AtSecond(88)), StallAction::kNone);
  EXPECT_EQ(write.Check(5, AtSecond(89)), StallAction::kCancel);
}

class PausedConsumeTest : public ServiceTest {
 protected:
  static constexpr size_t kValueBytes = 900 << 10;
  /// So many of those values are more than an address may hold.
  static constexpr int kValues = 44;

  struct Reader {
    Reader(TestNode& node, const std::string& topic) : context(Context()) {
      v1::ConsumeRequest request;
      request.add_partitions()->set_topic(topic);
      request.set_stop_at_current_end(true);
      rpc = node.log->Consume(context.get(), request);
    }
    /// Reads to the end, and returns the number of records.
    int Drain() {
      int records = 0;
      v1::ConsumeResponse response;
      while (rpc->Read(&response)) records += response.records_size();
      code = rpc->Finish().error_code();
      return records;
    }
    std::unique_ptr<grpc::ClientContext> context;
    std::unique_ptr<grpc::ClientReader<v1::ConsumeResponse>> rpc;
    grpc::StatusCode code = grpc::StatusCode::UNKNOWN;
  };

  /// The topic "large" has one value in each partition, and "small" has one short record.
  TestNode& Prepare(int partitions, int64_t reader_pause_us) {
    TestNode& node = Serve(1, {.max_consume_bytes_in_flight = AnswerBudget::kLeastOfAddressBytes,
                               .reader_pause_us = reader_pause_us});
    CreateTopic("large", partitions, NodeId(1));
    CreateTopic("small", 1, NodeId(1));
    for (int i = 0; i < partitions; ++i)
      Produce(node, One("large", i, std::string(kValueBytes, 'x')));
    Produce(node, One("small", 0, "x"));
    grpc::ChannelArguments arguments;  // or the clients' buffers grow until they hold everything
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    node.log = v1::Log::NewStub(
        grpc::CreateCustomChannel("127.0.0.1:" + std::to_string(node.server->port()),
                                  grpc::InsecureChannelCredentials(), arguments));
    return node;
  }
  static uint64_t CancelledCalls(TestNode& node) {
    uint64_t calls = 0;
    for (const auto& method : node.server->stats().methods)
      calls += method.by_code[grpc::StatusCode::CANCELLED];
    return calls;
  }
};

TEST_F(PausedConsumeTest, AWideStreamReleasesWhatItHasFetchedAheadAndLosesNothing) {
  TestNode& node = Prepare(kValues, /*reader_pause_us=*/3'600'000'000);
  Reader paused(node, "large");
  ASSERT_TRUE(Eventually([&] { return node.broker.fetches.load() >= kValues; }));
  ASSERT_TRUE(Eventually([&] { return node.server->stats().consume_bytes < 8 * kValueBytes; }));
  EXPECT_EQ(Reader(node, "small").Drain(), 1);
  EXPECT_EQ(paused.Drain(), kValues);
  EXPECT_EQ(paused.code, grpc::StatusCode::OK);
}

TEST_F(PausedConsumeTest, StreamsWhoseUnreadResponsesKeepOthersWaitingAreCancelled) {
  TestNode& node = Prepare(1, /*reader_pause_us=*/100'000);
  std::deque<Reader> paused;
  for (int i = 0; i < kValues; ++i) paused.emplace_back(node, "large");
  ASSERT_TRUE(Eventually([&] { return CancelledCalls(node) > 0; }));
  EXPECT_EQ(Reader(node, "small").Drain(), 1);
  int cancelled = 0;
  for (Reader& reader : paused) {
    const int records = reader.Drain();
    if (reader.code == grpc::StatusCode::CANCELLED) {
      ++cancelled;
    } else {
      EXPECT_EQ(records, 1);
    }
  }
  EXPECT_GT(cancelled, 0);
  EXPECT_TRUE(Eventually([&] { return node.server->stats().consume_bytes == 0; }));
}

}  // namespace
}  // namespace jangada::server::testing
