// Any node serves any call: forwarding between real servers, waiting for leaders, and what is
// repeated.
#include "server/grpc/forwarding/forwarding_broker.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <future>

#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/forwarded_produce.h"
#include "tests/server/grpc/cutting_proxy.h"
#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

class ForwardingBrokerTest : public ServiceTest {
 protected:
  ForwardingBrokerTest() : here_(Node(1)), leader_(Node(2)) { CreateTopic("t", 2, NodeId(2)); }

  static v1::ProduceRequest Idempotent(const std::string& value) {
    v1::ProduceRequest request = One("t", 0, value);
    request.set_producer_id(7);
    request.set_producer_epoch(0);
    request.set_base_sequence(0);
    return request;
  }

  const TopicPartition where_{"t", 0};
  TestNode& here_;
  TestNode& leader_;
};

TEST_F(ForwardingBrokerTest, ProduceAtAnyNodeReachesTheLeader) {
  EXPECT_EQ(Produce(here_, One("t", 0, "a")).base_offset(), 0);
  EXPECT_EQ(Produce(here_, One("t", 0, "b")).base_offset(), 1);
  EXPECT_EQ(Values(where_), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(here_.broker.produces.load(), 0);
  EXPECT_EQ(leader_.broker.produces.load(), 2);
}

TEST_F(ForwardingBrokerTest, AProduceKeepsItsTimeOnItsWay) {
  std::atomic<int64_t> time_us = 0;
  leader_.broker.FailProduce([&](const ProduceRequest& request) -> std::optional<Error> {
    time_us = request.timeout_us;
    return std::nullopt;
  });
  v1::ProduceRequest request = One("t", 0, "a");
  request.set_timeout_ms(60'000);
  grpc::ClientContext context;
  v1::ProduceResponse response;
  ASSERT_TRUE(here_.log->Produce(&context, request, &response).ok());
  EXPECT_GT(time_us, 50'000'000);
}

TEST_F(ForwardingBrokerTest, ReadsAtAnyNodeReachTheLeader) {
  Produce(leader_, One("t", 0, "a"));
  v1::FetchRequest fetch;
  fetch.set_topic("t");
  v1::FetchResponse fetched;
  ASSERT_TRUE(here_.log->Fetch(Context().get(), fetch, &fetched).ok());
  ASSERT_EQ(fetched.records_size(), 1);
  EXPECT_EQ(fetched.records(0).value(), "a");
  EXPECT_EQ(fetched.high_watermark(), 1);

  v1::ListOffsetsRequest list;
  list.add_queries()->set_topic("t");
  list.mutable_queries(0)->set_at(v1::OFFSET_AT_LATEST);
  v1::ListOffsetsResponse listed;
  ASSERT_TRUE(here_.log->ListOffsets(Context().get(), list, &listed).ok());
  EXPECT_EQ(listed.answers(0).offset(), 1);
  list.mutable_queries(0)->set_timestamp_ms(9'999'999'999'999);
  ASSERT_TRUE(here_.log->ListOffsets(Context().get(), list, &listed).ok());
  EXPECT_EQ(listed.answers(0).offset(), -1);
}

TEST_F(ForwardingBrokerTest, ErrorOfTheLeaderComesBackAsItIs) {
  v1::FetchRequest fetch;
  fetch.set_topic("t");
  fetch.set_offset(99);
  v1::FetchResponse fetched;
  const grpc::Status status = here_.log->Fetch(Context().get(), fetch, &fetched);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::OUT_OF_RANGE);
  EXPECT_EQ(Detail(status).code(), "OFFSET_OUT_OF_RANGE");
  EXPECT_NE(status.error_message().find("which holds offsets"), std::string::npos);
}

TEST_F(ForwardingBrokerTest, ForwardedCallGoesNoFurther) {
  const auto context = Context();
  context->AddMetadata("jangada-forwarded", "1");
  v1::ProduceResponse response;
  const grpc::Status status = here_.log->Produce(context.get(), One("t", 0, "a"), &response);
  EXPECT_EQ(Detail(status).code(), "NOT_LEADER");
  EXPECT_EQ(leader_.broker.produces.load(), 0);
}

TEST_F(ForwardingBrokerTest, ClientThatRoutesItselfIsToldTheLeader) {
  const auto context = Context();
  context->AddMetadata("jangada-no-forward", "1");
  v1::ProduceResponse response;
  const grpc::Status status = here_.log->Produce(context.get(), One("t", 0, "a"), &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  const v1::ErrorDetail detail = Detail(status);
  EXPECT_EQ(detail.code(), "NOT_LEADER");
  EXPECT_EQ(detail.fate(), v1::FATE_NOT_DONE);
  EXPECT_EQ(detail.leader_node_id(), 2);
  EXPECT_EQ(detail.leader_grpc_address(), "127.0.0.1:" + std::to_string(leader_.server->port()));
  EXPECT_EQ(leader_.broker.produces.load(), 0);
}

TEST_F(ForwardingBrokerTest, ProduceWaitsForALeaderToBeFound) {
  SetLeader(where_, std::nullopt);
  std::thread election([&] {
    EXPECT_TRUE(
        Eventually([&] { return here_.broker.produces.load() >= 2; }));  // it tried, in vain
    SetLeader(where_, NodeId(2));
  });
  EXPECT_TRUE(TryProduce(here_, One("t", 0, "a")).ok());
  election.join();
  EXPECT_EQ(Values(where_), std::vector<std::string>{"a"});
}

TEST_F(ForwardingBrokerTest, WithoutALeaderInTimeTheCallSaysThatNothingWasDone) {
  SetLeader(where_, std::nullopt);
  const grpc::Status status = TryProduce(here_, One("t", 0, "a"), milliseconds(500));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_EQ(Detail(status).fate(), v1::FATE_NOT_DONE);

  v1::ProduceRequest hasty = One("t", 0, "a");
  hasty.set_timeout_ms(100);
  const int tries_before = here_.broker.produces;
  EXPECT_EQ(Detail(TryProduce(here_, hasty)).code(), "NOT_LEADER");
  EXPECT_LE(here_.broker.produces - tries_before, 10) << "more tries than fit into its timeout";
}

TEST_F(ForwardingBrokerTest, LeaderThatRefusesConnectionsIsSurelyNotReached) {
  // Bound, so that no other test gets the port, but not listening.
  boost::asio::io_context io;
  const boost::asio::ip::tcp::socket closed(io, {boost::asio::ip::address_v4::loopback(), 0});
  SetGrpcPort(NodeId(2), closed.local_endpoint().port());
  v1::ProduceRequest request = One("t", 0, "a");
  request.set_timeout_ms(2'000);  // the first attempt to connect must end within it
  const grpc::Status status = TryProduce(here_, request);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE) << status.error_message();
  EXPECT_EQ(Detail(status).fate(), v1::FATE_NOT_DONE);

  // It is tried again until another node leads.
  std::thread election([&] { SetLeader(where_, NodeId(1)); });
  EXPECT_TRUE(TryProduce(here_, One("t", 0, "b")).ok());
  election.join();
}

TEST_F(ForwardingBrokerTest, ConnectionCutBeforeTheAnswerLeavesTheFateUnknown) {
  CuttingProxy proxy(leader_.server->port());
  SetGrpcPort(NodeId(2), proxy.port());
  leader_.broker.HoldAnswers(true);
  std::thread cutter([&] {
    EXPECT_TRUE(Eventually([&] { return leader_.broker.produces.load() == 1; }));
    proxy.Cut();
  });
  const grpc::Status status = TryProduce(here_, One("t", 0, "a"));
  cutter.join();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
  EXPECT_EQ(Detail(status).code(), "TIMEOUT");
  EXPECT_EQ(Detail(status).fate(), v1::FATE_UNKNOWN);
  EXPECT_EQ(leader_.broker.produces.load(), 1);  // not sent again
}

TEST_F(ForwardingBrokerTest, TimeThatEndsBeforeTheAnswerLeavesTheFateUnknown) {
  Produce(here_, One("t", 0, "connects"));
  leader_.broker.HoldAnswers(true);
  v1::ProduceRequest request = One("t", 0, "a");
  request.set_timeout_ms(1'000);
  const grpc::Status status = TryProduce(here_, request);
  EXPECT_TRUE(Eventually([&] { return Values(where_).size() == 2; }));
  EXPECT_EQ(Detail(status).fate(), v1::FATE_UNKNOWN) << status.error_message();
}

TEST_F(ForwardingBrokerTest, ATooLargeBatchLeavesTheFateOfThoseBeforeItOnItsStreamUnknown) {
  constexpr size_t kMaxBytes = 1'000;
  grpc_api::Peers peers(kMaxBytes, nullptr);
  const grpc_api::CallScope scope{.deadline = grpc_api::AfterNow(60'000'000),
                                  .cancellation = std::make_shared<CancellationToken>()};
  grpc_api::ForwardedProduce stream(
      peers.At(NodeId(2), "127.0.0.1:" + std::to_string(leader_.server->port())), scope);
  const auto send = [&](const std::string& value) {
    std::promise<Result<ProduceResult>> promise;
    auto answer = promise.get_future();
    stream.Send({.where = where_, .batch = *grpc_api::BatchFrom(One("t", 0, value), 1)},
                scope.deadline,
                [promise = std::move(promise)](Result<ProduceResult> result) mutable {
                  promise.set_value(std::move(result));
                });
    return answer;
  };
  leader_.broker.HoldAnswers(true);
  auto appended = send("a");
  ASSERT_TRUE(Eventually([&] { return Values(where_).size() == 1; }));
  auto too_large = send(std::string(kMaxBytes, 'x'));
  EXPECT_EQ(appended.get().error().code, ErrorCode::kTimeout);
  EXPECT_FALSE(too_large.get().ok());
}

TEST_F(ForwardingBrokerTest, IdempotentBatchOfUnknownFateIsSentAgainAndAppendedOnce) {
  CuttingProxy proxy(leader_.server->port());
  SetGrpcPort(NodeId(2), proxy.port());
  TestNode& next = Node(3);
  leader_.broker.HoldAnswers(true);
  std::thread cutter([&] {
    EXPECT_TRUE(Eventually([&] { return Values(where_).size() == 1; }));
    SetLeader(where_, NodeId(3));
    proxy.Cut();
  });
  const v1::ProduceResponse response = Produce(here_, Idempotent("once"));
  cutter.join();
  EXPECT_TRUE(response.duplicate());
  EXPECT_EQ(response.base_offset(), 0);
  EXPECT_EQ(next.broker.produces.load(), 1);
  EXPECT_EQ(Values(where_), std::vector<std::string>{"once"});
}

TEST_F(ForwardingBrokerTest, TryAfterAnUnknownFateDoesNotMakeItKnown) {
  CuttingProxy proxy(leader_.server->port());
  SetGrpcPort(NodeId(2), proxy.port());
  leader_.broker.HoldAnswers(true);
  std::thread cutter([&] {
    EXPECT_TRUE(Eventually([&] { return Values(where_).size() == 1; }));
    SetLeader(where_, std::nullopt);
    proxy.Cut();
  });
  v1::ProduceRequest request = Idempotent("once");
  request.set_timeout_ms(600);
  const grpc::Status status = TryProduce(here_, request);
  cutter.join();
  // The last tries found no leader, which is surely not done; the first one was appended.
  EXPECT_EQ(Detail(status).code(), "TIMEOUT");
  EXPECT_EQ(Detail(status).fate(), v1::FATE_UNKNOWN);
}

TEST_F(ForwardingBrokerTest, DeletedTopicMayHoldABatchOfUnknownFate) {
  leader_.broker.FailProduce([first = std::make_shared<std::atomic<bool>>(true)](const auto&) {
    return Error{first->exchange(false) ? ErrorCode::kTimeout : ErrorCode::kUnknownTopic, "no"};
  });
  EXPECT_EQ(Detail(TryProduce(here_, Idempotent("once"))).fate(), v1::FATE_UNKNOWN);
}

TEST_F(ForwardingBrokerTest, LeaderThatAnswersNothingIsLookedForAnewWhenThatIsSafe) {
  TestNode& next = Node(3);
  leader_.broker.HoldAnswers(true);
  std::thread election([&] {
    EXPECT_TRUE(Eventually([&] { return Values(where_).size() == 1; }));
    SetLeader(where_, NodeId(3));
  });
  EXPECT_TRUE(Produce(here_, Idempotent("once")).duplicate());
  election.join();
  EXPECT_EQ(next.broker.produces.load(), 1);
}

TEST_F(ForwardingBrokerTest, ALongPollLeavesALeaderThatHangs) {
  leader_.broker.HoldFetches();
  std::jthread election([&] {
    EXPECT_TRUE(Eventually([&] { return leader_.broker.fetches.load() >= 1; }));
    SetLeader(where_, NodeId(3));
    Produce(Node(3), One("t", 0, "a"));
  });
  v1::FetchRequest fetch;
  fetch.set_topic("t");
  fetch.set_min_bytes(1);
  fetch.set_max_wait_ms(kMaxFetchWaitUs / 1000);
  v1::FetchResponse fetched;
  const grpc::Status status = here_.log->Fetch(Context(kTestDeadline / 2).get(), fetch, &fetched);
  EXPECT_TRUE(status.ok()) << status.error_message();
  EXPECT_EQ(fetched.high_watermark(), 1);
}

TEST_F(ForwardingBrokerTest, ClientThatGoesTakesItsForwardedCallWithIt) {
  constexpr milliseconds kLongestPoll{kMaxFetchWaitUs / 1000};
  const auto poll_ends = steady_clock::now() + kLongestPoll;
  const auto context = Context(2 * kLongestPoll);
  std::thread leaver([&] {
    EXPECT_TRUE(Eventually([&] { return leader_.broker.fetches.load() >= 1; }));
    context->TryCancel();
  });
  v1::FetchRequest fetch;
  fetch.set_topic("t");
  fetch.set_min_bytes(1);
  fetch.set_max_wait_ms(kLongestPoll.count());
  v1::FetchResponse fetched;
  EXPECT_EQ(here_.log->Fetch(context.get(), fetch, &fetched).error_code(),
            grpc::StatusCode::CANCELLED);
  leaver.join();
  // With grace enough for the whole poll: if it were still waiting, this would take as long.
  leader_.server->Shutdown(2 * kMaxFetchWaitUs);
  EXPECT_LT(steady_clock::now(), poll_ends);
}

TEST_F(ForwardingBrokerTest, PartitionCallsOfAdminReachTheLeader) {
  Produce(here_, One("t", 0, "a"));
  Produce(here_, One("t", 0, "b"));
  v1::DeleteRecordsRequest trim;
  trim.set_topic("t");
  trim.set_before_offset(1);
  v1::DeleteRecordsResponse trimmed;
  ASSERT_TRUE(here_.admin->DeleteRecords(Context().get(), trim, &trimmed).ok());
  EXPECT_EQ(trimmed.log_start_offset(), 1);
  trim.set_before_offset(-1);
  ASSERT_TRUE(here_.admin->DeleteRecords(Context().get(), trim, &trimmed).ok());
  EXPECT_EQ(trimmed.log_start_offset(), 2);
  trim.set_before_offset(50);
  EXPECT_EQ(here_.admin->DeleteRecords(Context().get(), trim, &trimmed).error_code(),
            grpc::StatusCode::OUT_OF_RANGE);

  v1::TransferLeadershipRequest transfer;
  transfer.set_topic("t");
  transfer.set_to_node_id(1);
  v1::TransferLeadershipResponse transferred;
  ASSERT_TRUE(here_.admin->TransferLeadership(Context().get(), transfer, &transferred).ok());
  EXPECT_TRUE(Eventually([&] { return cluster_.AwaitLeader(where_).node == NodeId(1); }));
}

}  // namespace
}  // namespace jangada::server::testing
