// Quotas at the gRPC API. A debt here takes minutes to pay, so a call that waits for it goes on
// only because the test lifts the quota.
#include <algorithm>
#include <future>

#include "server/grpc/log/parking_places.h"
#include "tests/server/grpc/service_fixture.h"
#include "tests/server/quotas/load_quotas.h"

namespace jangada::server::testing {
namespace {

constexpr int64_t kSlowRate = 100;
constexpr size_t kValueBytes = 25'000;

class GrpcQuotas : public ServiceTest {
 protected:
  GrpcQuotas() {
    for (const int32_t id : {1, 2}) {
      LoadQuotas(throttles_[id], {{{.client_id = ""}, kSlowRate, kSlowRate}});
      Serve(id, {.throttle = &throttles_[id]});
    }
    CreateTopic("t", 1, NodeId(1));
  }

  static std::unique_ptr<grpc::ClientContext> As(
      const std::string& client_id, std::chrono::milliseconds timeout = kTestDeadline) {
    auto context = Context(timeout);
    context->AddMetadata("jangada-client-id", client_id);
    return context;
  }
  static v1::ProduceRequest Large() { return One("t", 0, std::string(kValueBytes, 'v')); }
  grpc::Status ProduceAs(const std::string& client_id, int32_t node = 1) {
    v1::ProduceResponse response;
    return Node(node).log->Produce(As(client_id).get(), Large(), &response);
  }
  v1::FetchResponse FetchAs(const std::string& client_id, int32_t node = 1) {
    v1::FetchRequest request;
    request.set_topic("t");
    v1::FetchResponse response;
    EXPECT_TRUE(Node(node).log->Fetch(As(client_id).get(), request, &response).ok());
    return response;
  }
  /// "produce client-id=app"
  std::vector<std::string> ThrottledAt(int32_t node) {
    std::vector<std::string> names;
    for (const auto& one : throttles_[node].Stats(0).throttled) {
      names.push_back(std::string(NameOf(one.direction)) + " " + Describe(one.account));
    }
    std::ranges::sort(names);
    return names;
  }
  uint64_t ThrottledRequests(quotas::Direction direction) {
    return throttles_[1].Stats(0).totals.at(static_cast<size_t>(direction)).throttled_requests;
  }
  template <class T>
  static bool Waits(const std::future<T>& call) {
    return call.wait_for(std::chrono::milliseconds(200)) == std::future_status::timeout;
  }

  std::map<int32_t, quotas::Throttle> throttles_;
};

TEST_F(GrpcQuotas, AProduceThatCannotWaitOutTheDebtIsRefusedUndone) {
  ASSERT_TRUE(ProduceAs("greedy").ok());
  const v1::ErrorDetail refusal = Detail(ProduceAs("greedy"));
  EXPECT_EQ(refusal.code(), "THROTTLED");
  EXPECT_EQ(refusal.fate(), v1::FATE_NOT_DONE);
  EXPECT_TRUE(refusal.retriable());
  EXPECT_EQ(Values({"t", 0}).size(), 1u);
  EXPECT_TRUE(ProduceAs("modest").ok());
}

TEST_F(GrpcQuotas, AProduceWaitsForTheDebtBeforeIt) {
  LoadQuotas(throttles_[1], {{{.client_id = ""}, kValueBytes / 50}});
  ASSERT_TRUE(ProduceAs("greedy").ok());
  v1::ProduceRequest request = Large();
  request.set_timeout_ms(120'000);
  v1::ProduceResponse response;
  auto call = std::async(std::launch::async, [&] {
    return Node(1).log->Produce(As("greedy", std::chrono::minutes(3)).get(), request, &response);
  });
  ASSERT_TRUE(Eventually([this] { return ThrottledRequests(quotas::Direction::kProduce) == 2; }));
  EXPECT_TRUE(Waits(call));
  throttles_[1].Load(nullptr);
  EXPECT_TRUE(call.get().ok());
  EXPECT_GT(response.throttle_time_ms(), 0);
  EXPECT_EQ(response.base_offset(), 1);
}

TEST_F(GrpcQuotas, ForwardedBytesAreChargedOnceWhereTheClientIs) {
  ASSERT_TRUE(ProduceAs("app", 2).ok());
  EXPECT_EQ(FetchAs("app", 2).records_size(), 1);
  EXPECT_EQ(ThrottledAt(2),
            (std::vector<std::string>{"fetch client-id=app", "produce client-id=app"}));
  EXPECT_TRUE(ThrottledAt(1).empty());
}

TEST_F(GrpcQuotas, AStreamIsNotReadDuringThePauseThatItsAckNames) {
  const auto context = As("greedy");
  const auto stream = Node(1).log->ProduceStream(context.get());
  v1::ProduceStreamRequest request;
  *request.mutable_produce() = Large();
  ASSERT_TRUE(stream->Write(request));
  *request.mutable_produce() = One("t", 0, "second");
  ASSERT_TRUE(stream->Write(request));
  v1::ProduceStreamResponse answer;
  ASSERT_TRUE(stream->Read(&answer));
  EXPECT_GT(answer.ack().throttle_time_ms(), 200'000);
  auto next = std::async(std::launch::async, [&] { return stream->Read(&answer); });
  EXPECT_TRUE(Waits(next));
  throttles_[1].Load(nullptr);
  ASSERT_TRUE(next.get());
  EXPECT_EQ(answer.ack().base_offset(), 1);
  EXPECT_EQ(answer.ack().throttle_time_ms(), 0);
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(GrpcQuotas, RequestsThatCameDuringAPauseAreAppendedInOrderAfterTheHalfClose) {
  constexpr int kEarly = 3'000;
  const auto context = As("greedy");
  const auto stream = Node(1).log->ProduceStream(context.get());
  v1::ProduceStreamRequest request;
  *request.mutable_produce() = Large();
  v1::ProduceStreamResponse answer;
  ASSERT_TRUE(stream->Write(request) && stream->Read(&answer));
  for (int number = 1; number <= kEarly; ++number) {
    request.set_number(number);
    *request.mutable_produce() = One("t", 0, "early");
    ASSERT_TRUE(stream->Write(request));
  }
  stream->WritesDone();
  throttles_[1].Load(nullptr);
  for (int number = 1; number <= kEarly; ++number) {
    ASSERT_TRUE(stream->Read(&answer));
    ASSERT_EQ(answer.ack().base_offset(), answer.number());
  }
  EXPECT_TRUE(stream->Finish().ok());
}

TEST(ParkingPlacesTest, AHolderGivesWayOnceForEachStreamOfItsAddressThatWasRefused) {
  grpc_api::ParkingPlaces places(2);
  EXPECT_TRUE(places.TryTake("a") && places.TryTake("a") && places.TryTake("b"));
  EXPECT_FALSE(places.IsWanted("a"));
  EXPECT_FALSE(places.TryTake("a"));
  EXPECT_FALSE(places.IsWanted("b"));
  EXPECT_TRUE(places.IsWanted("a"));
  EXPECT_FALSE(places.IsWanted("a"));
  places.Return("a");
  EXPECT_TRUE(places.TryTake("a"));
}

TEST_F(GrpcQuotas, AFetchIsCutToTheQuotaAndIsEmptyDeepInDebt) {
  ASSERT_TRUE(ProduceAs("a").ok());
  ASSERT_TRUE(ProduceAs("b").ok());
  EXPECT_EQ(FetchAs("reader").records_size(), 1);
  auto call = std::async(std::launch::async, [this] { return FetchAs("reader"); });
  ASSERT_TRUE(Eventually([this] { return ThrottledRequests(quotas::Direction::kFetch) == 2; }));
  LoadQuotas(throttles_[1], {{.entity = {.client_id = ""}, .fetch = kSlowRate}});
  const v1::FetchResponse empty = call.get();
  EXPECT_EQ(empty.records_size(), 0);
  EXPECT_EQ(empty.next_offset(), 0);
  EXPECT_EQ(empty.high_watermark(), 2);
  EXPECT_GT(empty.throttle_time_ms(), 0);
}

TEST_F(GrpcQuotas, AConsumeCallPausesBetweenResponsesAndMissesNothing) {
  ASSERT_TRUE(ProduceAs("a").ok());
  ASSERT_TRUE(ProduceAs("b").ok());
  v1::ConsumeRequest request;
  request.add_partitions()->set_topic("t");
  request.set_stop_at_current_end(true);
  const auto context = As("reader");
  const auto stream = Node(1).log->Consume(context.get(), request);
  v1::ConsumeResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.records_size(), 1);
  auto next = std::async(std::launch::async, [&] { return stream->Read(&response); });
  EXPECT_TRUE(Waits(next));
  throttles_[1].Load(nullptr);
  ASSERT_TRUE(next.get());
  EXPECT_EQ(response.records(0).offset(), 1);
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(GrpcQuotas, PausedStreamsEndWhenTheNodeStops) {
  ASSERT_TRUE(ProduceAs("a").ok());
  const auto produce_context = As("greedy");
  const auto produce = Node(1).log->ProduceStream(produce_context.get());
  v1::ProduceStreamRequest write;
  *write.mutable_produce() = Large();
  v1::ProduceStreamResponse ack;
  ASSERT_TRUE(produce->Write(write) && produce->Read(&ack));
  v1::ConsumeRequest read;
  read.add_partitions()->set_topic("t");
  const auto consume_context = As("greedy");
  const auto consume = Node(1).log->Consume(consume_context.get(), read);
  v1::ConsumeResponse records;
  ASSERT_TRUE(consume->Read(&records));

  Node(1).server->BeginShutdown(60'000'000);
  while (consume->Read(&records)) {
  }
  EXPECT_EQ(Detail(consume->Finish()).code(), "SHUTTING_DOWN");
  EXPECT_EQ(Detail(produce->Finish()).code(), "SHUTTING_DOWN");
  Node(1).server->AwaitShutdown();
}

}  // namespace
}  // namespace jangada::server::testing
