// The listener with real sockets over loopback, at its limits: of connections, bytes and time.
// Whoever goes beyond one is cut off or waits, and the others are served on.
#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>
#include <vector>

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

TEST_F(KafkaListener, ARequestAboveTheLimitIsClosedBeforeItIsRead) {
  Start({.max_request_bytes = 1000});
  Client client(port());
  Client other(port());
  ASSERT_TRUE(client.Send(std::string("\0\0\x03\xe9", 4)));
  EXPECT_TRUE(client.Ended());
  Greet(other);
}

TEST_F(KafkaListener, WhoListsMoreThanAClusterHoldsIsCutOffAndOthersAreServedOn) {
  Start();
  Client client(port());
  Client other(port());
  const DeleteTopicsRequest request{.topic_names = std::vector<std::string>(kMaxElements + 1, "t")};
  ASSERT_TRUE(client.Send(EncodeRequest(request, 1)));
  EXPECT_TRUE(client.Ended());
  Greet(other);
}

TEST_F(KafkaListener, ConnectionsBeyondTheLimitsAreRefusedAndOthersAreServedOn) {
  Start({.max_connections = 10, .max_connections_per_address = 2});
  Client first(port());
  Greet(first);
  {
    Client second(port());
    Greet(second);
    Client third(port());
    EXPECT_TRUE(third.Ended());
    Greet(first);
    Client elsewhere(port(), /*from=*/2);
    Greet(elsewhere);
  }
  ASSERT_TRUE(AwaitConnections(1));
  Client again(port());
  Greet(again);
}

TEST_F(KafkaListener, TheNodesLimitOfConnectionsHoldsForAllAddresses) {
  Start({.max_connections = 1});
  Client first(port());
  Greet(first);
  Client second(port(), /*from=*/2);
  EXPECT_TRUE(second.Ended());
  Greet(first);
}

TEST_F(KafkaListener, ASilentConnectionIsClosedAndABusyOneIsNot) {
  Start({.idle_timeout_us = 200'000});
  Client silent(port());
  Client polling(port());
  FetchRequest poll{.max_wait_ms = 3'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  ASSERT_TRUE(polling.Send(EncodeRequest(poll, 11)));
  EXPECT_TRUE(silent.Ended());
  EXPECT_FALSE(polling.Receive().empty()) << "waiting for an answer is not idle";
}

TEST_F(KafkaListener, ARequestThatNeverEndsIsClosed) {
  Start({.slow_peer_us = 200'000});
  Client client(port());
  ASSERT_TRUE(client.Send(std::string("\0\0\0\x20\0\x12", 6)));
  EXPECT_TRUE(client.Ended());
}

TEST_F(KafkaListener, APeerThatTakesNoRepliesIsClosedWhenAnotherNeedsItsRoom) {
  Start({.slow_peer_us = 300'000});
  Client client(port());
  AskForMuch(client);
  EXPECT_TRUE(AwaitConnections(1));
  EXPECT_TRUE(testing::Eventually([&] {
    LackRoomForRecords();
    return listener_->connections() == 0;
  }));
  EXPECT_EQ(dispatcher_.shared().fetch_bytes.used(), 0u);
}

TEST_F(KafkaListener, APeerThatPausesIsNotClosedWhileNobodyNeedsItsRoom) {
  Start({.slow_peer_us = 1});
  Client client(port());
  AskForMuch(client, /*receive_buffer=*/64 << 10);
  for (int sweep = 0; sweep < 3; ++sweep) {
    Client halves[] = {Client(port()), Client(port())};  // one on each shard
    for (Client& half : halves) ASSERT_TRUE(half.Send(Versions(1).substr(0, 6)));
    for (Client& half : halves) ASSERT_TRUE(half.Ended());
  }
  EXPECT_GT(client.Receive().size(), 27'000'000u);
}

TEST_F(KafkaListener, APeerThatTakesNoRepliesIsClosedOnceItIsIdle) {
  Start({.idle_timeout_us = 2'000'000, .slow_peer_us = 1});
  for (int i = 0; i < 30; ++i) Produce(ProduceOf("t", BatchOf({std::string(900'000, 'v')})));
  FetchRequest fetch{.max_bytes = 50 << 20};
  fetch.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 50 << 20}}}};
  Client client(port());
  client.LimitReceiveBuffer(4096);
  ASSERT_TRUE(client.Send(EncodeRequest(fetch, 11)));
  ASSERT_FALSE(client.IsQuiet(testing::kReplyPatience));
  EXPECT_TRUE(AwaitConnections(0));
}

TEST_F(KafkaListener, APeerThatHasVanishedIsClosedAndOneThatReadsNothingIsNot) {
  Start({.vanished_ms = 1'000});
  FetchRequest poll{.max_wait_ms = 500, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  Client vanished(port());
  Client busy(port());
  ASSERT_TRUE(vanished.Send(EncodeRequest(poll, 11)));
  ASSERT_TRUE(busy.Send(EncodeRequest(poll, 11)));
  EXPECT_TRUE(AwaitConnections(2));
  vanished.Vanish();
  EXPECT_TRUE(AwaitConnections(1));
  EXPECT_FALSE(busy.Receive().empty());
}

TEST_F(KafkaListener, APeerThatTakesALittleNowAndThenIsClosedToo) {
  Start({.slow_peer_us = 2'000'000, .slowest_bytes_per_second = 50 << 20});
  Client client(port());
  AskForMuch(client, /*receive_buffer=*/64 << 10);
  // It never stands still, and would take 27 s for what must be gone in two and a half.
  for (int i = 0; i < 200 && (i < 50 || listener_->connections() > 0); ++i) {
    LackRoomForRecords();
    client.TakeSlowly(1 << 20, milliseconds(100));
  }
  EXPECT_EQ(listener_->connections(), 0);
}

TEST_F(KafkaListener, APeerThatTakesSlowlyAndSteadilyIsNotClosed) {
  Start({.slow_peer_us = 1'000'000});
  Client client(port());
  AskForMuch(client);
  // The kernel holds megabytes for it, so that the node writes nothing for seconds.
  for (int i = 0; i < 50; ++i) {
    LackRoomForRecords();
    client.TakeSlowly(200'000, milliseconds(100));
  }
  EXPECT_EQ(listener_->connections(), 1);
}

TEST_F(KafkaListener, ANodeThatHoldsTooManyRequestsReadsOnWhenSomeAreAnswered) {
  Start({.max_request_bytes_in_flight = 10'000});
  broker_.HoldAnswers(true);
  Client client(port());
  constexpr int kRequests = 20;
  std::thread sender([&] {
    for (int i = 0; i < kRequests; ++i) {
      EXPECT_TRUE(
          client.Send(EncodeRequest(ProduceOf("t", BatchOf({std::string(300'000, 'v')})), 9)));
    }
  });
  const auto deadline = steady_clock::now() + seconds(60);
  while (broker_.produces == 0 && steady_clock::now() < deadline) {
    std::this_thread::sleep_for(milliseconds(2));
  }
  EXPECT_TRUE(client.IsQuiet(milliseconds(200)));
  EXPECT_EQ(broker_.produces, 1) << "the frame under way is finished, no other begun";
  broker_.ReleaseAnswers();
  for (int i = 0; i < kRequests; ++i) EXPECT_FALSE(client.Receive().empty());
  sender.join();
  EXPECT_EQ(broker_.produces, kRequests);
}

TEST_F(KafkaListener, HalfRequestsOfOneAddressLeaveRoomForTheOthers) {
  Start({.max_request_bytes = 200'000, .max_request_bytes_in_flight = 800'000});
  std::vector<std::unique_ptr<Client>> stalled;
  for (int i = 0; i < 6; ++i) {
    stalled.push_back(std::make_unique<Client>(port()));
    Greet(*stalled.back());
  }
  const std::string large = EncodeRequest(ProduceOf("t", BatchOf({std::string(150'000, 'v')})), 9);
  for (auto& client : stalled) ASSERT_TRUE(client->Send(large.substr(0, 140'000)));
  // Once that much was read the address has no room for another request: its clients wait.
  Client same(port());
  const auto deadline = steady_clock::now() + seconds(60);
  bool waits = false;
  while (!waits && steady_clock::now() < deadline) {
    ASSERT_TRUE(same.Send(Versions(1)));
    waits = same.IsQuiet(milliseconds(200));
    if (!waits) same.Receive();
  }
  ASSERT_TRUE(waits);
  Client other(port(), /*from=*/2);
  Greet(other);
  ASSERT_TRUE(other.Send(large));
  EXPECT_FALSE(other.Receive().empty());
  stalled.clear();
  EXPECT_FALSE(same.Receive().empty());
}

TEST_F(KafkaListener, WhoStopsInTheMiddleOfARequestIsCutWhereThereIsNoRoomForOthers) {
  Start({.max_request_bytes = 200'000,
         .stalled_us = 100'000,
         .max_request_bytes_in_flight = 800'000});
  const std::string large = EncodeRequest(ProduceOf("t", BatchOf({std::string(150'000, 'v')})), 9);
  Client alone(port());
  ASSERT_TRUE(alone.Send(large.substr(0, 50'000)));
  EXPECT_TRUE(alone.IsQuiet(milliseconds(1'500))) << "there is room: nobody is in a hurry";
  Client second(port());
  ASSERT_TRUE(second.Send(large.substr(0, 140'000)));
  EXPECT_TRUE(alone.Ended());
  EXPECT_TRUE(second.Ended());
  Client other(port());
  Greet(other);
}

TEST_F(KafkaListener, OfLargeRequestsThatLeaveEachOtherNoRoomOneIsFinishedAtLeast) {
  Start({.max_request_bytes = 200'000,
         .stalled_us = 1'000'000,
         .max_request_bytes_in_flight = 800'000});
  // One address may hold 100,000 bytes, and 200,000 more of what has begun.
  const std::string large = EncodeRequest(ProduceOf("t", BatchOf({std::string(190'000, 'v')})), 9);
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 3; ++i) clients.push_back(std::make_unique<Client>(port()));
  const auto idle = std::move(clients[1]);  // so that one thread has both of the others
  clients.erase(clients.begin() + 1);
  size_t sent = 0;
  for (const size_t until : {size_t{1'000}, size_t{140'000}, large.size()}) {
    for (auto& client : clients) client->Send(large.substr(sent, until - sent));  // or it was cut
    sent = until;
    clients[0]->IsQuiet(milliseconds(100));
  }
  EXPECT_TRUE(std::any_of(clients.begin(), clients.end(),
                          [](auto& client) { return !client->Receive().empty(); }));
}

TEST_F(KafkaListener, HalfRequestsThatTrickleFromManyAddressesAreCutWhereThereIsNoRoomForOthers) {
  Start({.max_request_bytes = 200'000,
         .stalled_us = 1'000'000,
         .max_request_bytes_in_flight = 800'000});
  const std::string large = EncodeRequest(ProduceOf("t", BatchOf({std::string(190'000, 'v')})), 9);
  constexpr size_t kSent = 140'000;
  // Each within the share of its address, and all together more than the node may hold.
  std::vector<std::unique_ptr<Client>> trickling;
  for (uint32_t address = 2; address <= 6; ++address) {
    trickling.push_back(std::make_unique<Client>(port(), address));
    ASSERT_TRUE(trickling.back()->Send(large.substr(0, kSent)));
  }
  Client other(port(), /*from=*/7);
  // None of them ever stands still, nor ends its request before the deadline.
  const auto deadline = steady_clock::now() + seconds(60);
  size_t at = kSent;
  while (trickling.size() == 5 && steady_clock::now() < deadline) {
    std::erase_if(trickling, [&](auto& client) { return !client->Send(large.substr(at, 1)); });
    ++at;
    std::this_thread::sleep_for(milliseconds(60));
  }
  EXPECT_LT(trickling.size(), 5u);
  Greet(other);
}

TEST_F(KafkaListener, WhoSendsTooManyRequestsIsNotReadAndOthersAreServedOn) {
  Start();
  Client busy(port());
  FetchRequest poll{.max_wait_ms = 60'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  constexpr int32_t kRequests = 20'000;
  std::thread sender([&] {
    std::string stream = EncodeRequest(poll, 11, 100);
    for (int32_t id = 101; id < 100 + kRequests; ++id) stream += Versions(id);
    EXPECT_TRUE(busy.Send(stream));
  });
  EXPECT_TRUE(testing::Eventually([&] { return Answered("ApiVersions") >= 1000; }));
  EXPECT_TRUE(busy.IsQuiet(milliseconds(300)));
  EXPECT_LE(Answered("ApiVersions"), kMaxKafkaRequestsInFlight);
  Client other(port());
  Greet(other);
  Produce(ProduceOf("t", BatchOf({"a"})));
  for (int32_t id = 100; id < 100 + kRequests; ++id) {
    ASSERT_EQ(testing::CorrelationIdOf(busy.Receive()), id);
  }
  sender.join();
}

TEST_F(KafkaListener, LongRepliesThatNobodyTakesLeaveRoomForTheSameAddress) {
  Start();
  ShowLargeTopics(20);
  const std::string all = EncodeRequest(MetadataRequest{}, 9);
  const size_t reply_bytes = testing::Join(Get(Send(all)).frame).size();
  Client client(port());
  client.LimitReceiveBuffer(4096);
  std::string stream;
  for (int i = 0; i < 500; ++i) stream += all;  // one read brings them all
  ASSERT_TRUE(client.Send(stream));
  EXPECT_TRUE(testing::Eventually([&] { return Answered("Metadata") > 1; }));
  uint64_t answered = 1;
  for (uint64_t before = 0; before != answered;) {
    before = answered;
    std::this_thread::sleep_for(milliseconds(300));
    answered = Answered("Metadata");
  }
  ASSERT_LT(answered * reply_bytes, kMaxKafkaConnectionBytes / 4) << "most of it in the socket";
  Client other(port());
  Greet(other);
}

TEST_F(KafkaListener, WhoIsNotReadIsNotCalledSlow) {
  FetchRequest poll{.max_wait_ms = 60'000, .min_bytes = 1};
  poll.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 1000}}}};
  const std::string frame = EncodeRequest(poll, 11);
  // There is room for just as many requests as one connection may have under way.
  const size_t room = kMaxKafkaRequestsInFlight * (frame.size() - 4);
  Start({.slow_peer_us = 300'000,
         .stalled_us = 100'000,
         .max_request_bytes_in_flight = kKafkaAddressShare * room});
  Client busy(port());
  std::string stream;
  for (size_t i = 0; i < kMaxKafkaRequestsInFlight; ++i) stream += frame;
  ASSERT_TRUE(busy.Send(stream + Versions(2).substr(0, 10)));
  EXPECT_TRUE(busy.IsQuiet(seconds(3))) << "it was cut";
  Produce(ProduceOf("t", BatchOf({"a"})));
  EXPECT_FALSE(busy.Receive().empty());
}

JoinGroupRequest LargeJoin() {
  return {.group_id = "g",
          .session_timeout_ms = 10'000,
          .rebalance_timeout_ms = 60'000,
          .member_id = {},
          .group_instance_id = {},
          .protocol_type = "consumer",
          .protocols = {{"range", Bytes(std::string(50'000, 'm'))}},
          .reason = {}};
}

TEST_F(KafkaListener, RepliesBehindAParkedJoinDoNotFillTheNode) {
  Start({.max_request_bytes_in_flight = 10'000});
  ShowLargeTopics(1);
  broker_.fake_groups().join.hold = true;
  Client member(port());
  ASSERT_TRUE(member.Send(EncodeRequest(LargeJoin(), 5)));
  ASSERT_TRUE(member.Send(
      EncodeRequest(DescribeTopicPartitionsRequest{.response_partition_limit = 2000}, 0)));
  EXPECT_TRUE(member.Ended());
  Client other(port());
  Greet(other);
  broker_.fake_groups().join.Release();  // the broker outlives the dispatcher here
}

TEST_F(KafkaListener, ALookupBehindAParkedJoinDoesNotFillTheNode) {
  Start({.max_request_bytes_in_flight = 10'000});
  broker_.fake_groups().join.hold = true;
  Client member(port());
  ASSERT_TRUE(member.Send(EncodeRequest(LargeJoin(), 5)));
  const std::vector<MetadataRequest::Topic> topics(100, {.name = std::string(200, 't')});
  ASSERT_TRUE(member.Send(EncodeRequest(MetadataRequest{.topics = topics}, 9)));
  EXPECT_TRUE(member.Ended());
  Client other(port());
  Greet(other);
  broker_.fake_groups().join.Release();  // the broker outlives the dispatcher here
}

TEST_F(KafkaListener, ParkedJoinsDoNotKeepOthersFromBeingRead) {
  Start({.max_request_bytes_in_flight = 10'000});
  broker_.fake_groups().join.hold = true;
  Client member(port());
  ASSERT_TRUE(member.Send(EncodeRequest(LargeJoin(), 5)));
  EXPECT_TRUE(member.IsQuiet(milliseconds(200)));
  Client other(port());
  Greet(other);
  ASSERT_TRUE(member.Send(Versions(2)));
  EXPECT_TRUE(member.IsQuiet(milliseconds(200)));  // replies leave in the order of their requests
  broker_.fake_groups().join.Release();
  EXPECT_FALSE(member.Receive().empty());
  EXPECT_EQ(testing::CorrelationIdOf(member.Receive()), 2);
}

}  // namespace
}  // namespace jangada::server::kafka
