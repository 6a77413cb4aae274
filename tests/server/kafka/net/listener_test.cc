// The listener with real sockets over loopback: order, garbage, the end. Its limits are in
// listener_limits_test.cc.
#include "server/kafka/net/listener.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <thread>
#include <utility>

#include "tests/server/kafka/net/listener_fixture.h"

namespace jangada::server::kafka {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;
using testing::BatchOf;
using testing::Client;
using testing::EncodeRequest;
using testing::KafkaListener;

TEST_F(KafkaListener, AnswersRequestsOverASocket) {
  Start();
  Client client(port());
  ASSERT_TRUE(client.Send(EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9)));
  const auto response = testing::DecodeResponse<ProduceRequest>(client.Receive(), 9);
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, Code::kNone);
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), 1u);
}

TEST_F(KafkaListener, WhoComesBeforeItOpensWaitsAndIsServedThen) {
  Start({.starts_closed = true});
  Client early(port());
  ASSERT_TRUE(early.Send(Versions(1)));
  EXPECT_TRUE(early.IsQuiet(milliseconds(50)));
  listener_->Open();
  EXPECT_EQ(testing::CorrelationIdOf(early.Receive()), 1);
  listener_->Open();
  Client later(port());
  Greet(later);
}

TEST_F(KafkaListener, EndsThoughItNeverOpened) {
  Start({.starts_closed = true});
  Client early(port());
  listener_->BeginShutdown();
  listener_->AwaitShutdown(20'000'000);
  EXPECT_TRUE(early.Ended());
}

TEST_F(KafkaListener, RepliesLeaveInTheOrderOfTheirRequests) {
  Start();
  Client client(port());
  FetchRequest poll{.max_wait_ms = 10'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  std::string stream = EncodeRequest(poll, 11, 100);
  for (int32_t id = 101; id < 200; ++id) stream += Versions(id);
  ASSERT_TRUE(client.Send(stream));
  EXPECT_TRUE(client.IsQuiet(milliseconds(100))) << "all wait behind the poll";
  Produce(ProduceOf("t", BatchOf({"a"})));
  for (int32_t id = 100; id < 200; ++id) {
    ASSERT_EQ(testing::CorrelationIdOf(client.Receive()), id);
  }
}

TEST_F(KafkaListener, AnAbortDoesNotOvertakeWhatBeginsItsTransaction) {
  Start();
  InitProducerIdResponse made;
  std::string id;
  int tries = 0;
  ASSERT_TRUE(testing::Eventually([&] {
    id = std::to_string(++tries);  // until this node coordinates it
    if (Ask(FindCoordinatorRequest{id, 1}, 2).node_id != 1) return false;
    made = Ask(InitProducerIdRequest{id, 60'000}, 4);
    return made.error_code == Code::kNone;
  }));
  Client client(port());
  // The first request is slow: it has to create the topic of the groups.
  ASSERT_TRUE(client.Send(
      EncodeRequest(AddOffsetsToTxnRequest{id, made.producer_id, made.producer_epoch, "g"}, 2) +
      EncodeRequest(EndTxnRequest{id, made.producer_id, made.producer_epoch, false}, 2)));
  EXPECT_EQ(testing::DecodeResponse<AddOffsetsToTxnRequest>(client.Receive(), 2).error_code,
            Code::kNone);
  EXPECT_EQ(testing::DecodeResponse<EndTxnRequest>(client.Receive(), 2).error_code, Code::kNone);
  EXPECT_THAT(Ask(DescribeTransactionsRequest{{id}}, 0).transactions.at(0).state,
              ::testing::EndsWith("Abort"));
}

TEST_F(KafkaListener, ProducesRunTogetherAndAReadWaitsForThem) {
  Start();
  Client client(port());
  broker_.HoldAnswers(true);
  const std::string produce = EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9);
  const ListOffsetsRequest end{-1, 0, {{"t", {{.timestamp = kLatestOffset}}}}};
  ASSERT_TRUE(client.Send(EncodeRequest(MetadataRequest{}, 9) + produce + produce +
                          EncodeRequest(end, 7) + produce));
  client.EndSending();
  ASSERT_TRUE(testing::Eventually([&] { return broker_.held() >= 2; }));
  ASSERT_FALSE(client.Receive().empty());
  EXPECT_TRUE(client.IsQuiet(milliseconds(50)));
  EXPECT_EQ(broker_.produces, 2);
  broker_.HoldAnswers(false);
  broker_.ReleaseAnswers();
  for (int reply = 0; reply < 2; ++reply) ASSERT_FALSE(client.Receive().empty());
  const auto listed = testing::DecodeResponse<ListOffsetsRequest>(client.Receive(), 7);
  EXPECT_EQ(listed.topics.at(0).partitions.at(0).offset, 2);
  EXPECT_TRUE(testing::Eventually([&] { return broker_.produces == 3; }));
}

TEST_F(KafkaListener, MetadataBehindALongPollIsOfTheMomentWhenItLeaves) {
  Start();
  Client client(port());
  FetchRequest poll{.max_wait_ms = 60'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  ASSERT_TRUE(client.Send(EncodeRequest(poll, 11) + EncodeRequest(MetadataRequest{}, 9)));
  ASSERT_TRUE(client.IsQuiet(milliseconds(100)));
  const CreateTopicsRequest create{
      .topics = {{.name = "younger", .num_partitions = 1, .replication_factor = 1}},
      .timeout_ms = 60'000};
  ASSERT_EQ(Ask(create, 7).topics.at(0).error_code, Code::kNone);
  Produce(ProduceOf("t", BatchOf({"a"})));
  ASSERT_FALSE(client.Receive().empty());
  const auto metadata = testing::DecodeResponse<MetadataRequest>(client.Receive(), 9);
  EXPECT_TRUE(std::ranges::any_of(metadata.topics,
                                  [](const auto& topic) { return topic.name == "younger"; }));
}

TEST_F(KafkaListener, ALongPollHoldsBackNoProduce) {
  Start();
  Client client(port());
  FetchRequest poll{.max_wait_ms = 60'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  ASSERT_TRUE(client.Send(EncodeRequest(poll, 11, 1) +
                          EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9, 2)));
  EXPECT_EQ(testing::CorrelationIdOf(client.Receive()), 1);
  EXPECT_EQ(testing::CorrelationIdOf(client.Receive()), 2);
}

TEST_F(KafkaListener, AReplyThatIsReadyLeavesThoughTheClientSendsNoMore) {
  Start();
  for (int32_t id = 1; id <= 50; ++id) {
    Client client(port());
    ASSERT_TRUE(client.Send(Versions(id)));
    client.EndSending();
    const std::string reply = client.Receive();
    ASSERT_FALSE(reply.empty()) << id;
    EXPECT_EQ(testing::CorrelationIdOf(reply), id);
  }
}

TEST_F(KafkaListener, OneByteAtATimeIsARequestToo) {
  Start();
  Client client(port());
  for (const char byte : Versions(5)) ASSERT_TRUE(client.Send(std::string(1, byte)));
  EXPECT_EQ(testing::CorrelationIdOf(client.Receive()), 5);
}

TEST_F(KafkaListener, LargeRequestsAndRepliesComeWhole) {
  Start({.max_request_bytes = 16 << 20});
  Client client(port());
  const std::string value(900'000, 'v');
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(client.Send(EncodeRequest(ProduceOf("t", BatchOf({value})), 9)));
    ASSERT_FALSE(client.Receive().empty());
  }
  FetchRequest fetch{.max_bytes = 50 << 20};
  fetch.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 50 << 20}}}};
  ASSERT_TRUE(client.Send(EncodeRequest(fetch, 11)));
  const auto response = testing::DecodeResponse<FetchRequest>(client.Receive(), 11);
  EXPECT_GT(response.topics[0].partitions[0].records->size(), 8 * value.size());
}

TEST_F(KafkaListener, SmallRepliesThatFillTheSocketComeWhole) {
  constexpr int32_t kFetches = 400;
  Start();
  Client client(port());
  Produce(ProduceOf("t", BatchOf({std::string(25'000, 'v') + "end"})));
  FetchRequest fetch{.max_bytes = 1 << 20};
  fetch.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1 << 20}}}};
  const auto deadline = steady_clock::now() + seconds(60);
  for (int32_t id = 1; id <= kFetches; ++id) {
    ASSERT_TRUE(client.Send(EncodeRequest(fetch, 11, id)));
    while (std::cmp_less(Answered("Fetch"), id)) {
      ASSERT_LT(steady_clock::now(), deadline) << id;
      std::this_thread::yield();
    }
  }
  const std::string first = client.Receive();
  ASSERT_THAT(first, ::testing::HasSubstr("vend"));
  for (int32_t id = 2; id <= kFetches; ++id) {
    const std::string reply = client.Receive();
    ASSERT_EQ(testing::CorrelationIdOf(reply), id);
    ASSERT_TRUE(reply.substr(8) == first.substr(8)) << id;
  }
}

TEST_F(KafkaListener, RequestsBeforeAFatalOneAreAnsweredAndNoneBehindItTakesEffect) {
  Start();
  constexpr int kBefore = 10;
  const std::string produce = EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9);
  const std::string empty_frame(4, '\0');
  const std::string unknown_key("\0\0\0\x08\x7f\xff\0\0\0\0\0\0", 12);
  for (const std::string& fatal : {empty_frame, unknown_key}) {
    broker_.produces = 0;
    std::string sent;
    for (int i = 0; i < kBefore; ++i) sent += produce;
    Client client(port());
    ASSERT_TRUE(client.Send(sent.append(fatal).append(produce)));
    for (int i = 0; i < kBefore; ++i) ASSERT_FALSE(client.Receive().empty()) << i;
    EXPECT_TRUE(client.Ended());
    ASSERT_TRUE(AwaitConnections(0));
    EXPECT_EQ(broker_.produces, kBefore);
  }
}

TEST_F(KafkaListener, GarbageIsClosedAndOthersAreServedOn) {
  Start();
  Client good(port());
  Greet(good);
  for (const std::string& garbage :
       {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(64, '\xff'), std::string(64, '\0'),
        std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11),
        std::string("\0\0\0\x08\x7f\xff\0\0\0\0\0\0", 12)}) {
    Client bad(port());
    ASSERT_TRUE(bad.Send(garbage));
    EXPECT_TRUE(bad.Ended());
  }
  Greet(good);
  EXPECT_TRUE(AwaitConnections(1));
}

TEST_F(KafkaListener, AProduceWithoutAcksThatFailsClosesTheConnection) {
  Start();
  Client client(port());
  ASSERT_TRUE(client.Send(EncodeRequest(ProduceOf("t", BatchOf({"a"}), 0), 9) +
                          EncodeRequest(ProduceOf("none", BatchOf({"a"}), 0), 9)));
  EXPECT_TRUE(client.Ended());
  EXPECT_EQ(cluster_.Records({"t", 0}).size(), 1u);
}

TEST_F(KafkaListener, StoppingAnswersWhatWasAskedAndThenCloses) {
  Start();
  Client idle(port());
  Greet(idle);
  Client asking(port());
  Greet(asking);
  broker_.HoldAnswers(true);
  ASSERT_TRUE(asking.Send(EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9)));
  const auto deadline = steady_clock::now() + seconds(60);
  while (broker_.produces == 0 && steady_clock::now() < deadline) {
    std::this_thread::sleep_for(milliseconds(2));
  }
  listener_->BeginShutdown();
  EXPECT_TRUE(idle.Ended());
  broker_.ReleaseAnswers();
  EXPECT_FALSE(asking.Receive().empty());
  EXPECT_TRUE(asking.Ended());
  listener_->AwaitShutdown(20'000'000);
  EXPECT_EQ(listener_->connections(), 0);
}

TEST_F(KafkaListener, AProduceThatIsNotAnsweredIsSeenToWait) {
  const auto waits = std::make_shared<ProduceWaits>();
  Start({.produce_waits = waits});
  const auto until = [&](bool waiting) {
    const auto deadline = steady_clock::now() + seconds(60);
    while ((waits->LongestUs() > 0) != waiting && steady_clock::now() < deadline) {
      std::this_thread::sleep_for(milliseconds(2));
    }
    return (waits->LongestUs() > 0) == waiting;
  };
  broker_.HoldAnswers(true);
  Client client(port());
  ASSERT_TRUE(client.Send(EncodeRequest(ProduceOf("t", BatchOf({"a"})), 9)));
  EXPECT_TRUE(until(true));
  broker_.ReleaseAnswers();
  EXPECT_FALSE(client.Receive().empty());
  EXPECT_TRUE(until(false));
}

TEST_F(KafkaListener, StoppingDoesNotWaitForeverForAnAnswer) {
  Start();
  Client client(port());
  FetchRequest poll{.max_wait_ms = 60'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  ASSERT_TRUE(client.Send(EncodeRequest(poll, 11)));
  ASSERT_TRUE(AwaitConnections(1));
  listener_->BeginShutdown();
  listener_->AwaitShutdown(50'000);
  EXPECT_TRUE(client.Ended());
}

TEST_F(KafkaListener, ABusyPortIsOneSentence) {
  Start();
  Listener second(dispatcher_, {}, {shards_[0].get()});
  const Status listening = second.Listen({"127.0.0.1", port()});
  ASSERT_FALSE(listening.ok());
  EXPECT_THAT(listening.error().message, ::testing::HasSubstr("Cannot listen for Kafka clients"));
}

TEST_F(KafkaListener, ConnectionsThatComeAndGoLeaveNothingBehind) {
  Start();
  for (int round = 0; round < 300; ++round) {
    Client client(port());
    if (round % 3 == 0) continue;
    ASSERT_TRUE(client.Send(Versions(round)));
    if (round % 3 == 1) client.Receive();
  }
  EXPECT_TRUE(AwaitConnections(0));
}

}  // namespace
}  // namespace jangada::server::kafka
