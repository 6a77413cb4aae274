// The whole way through the client and back, and its calls.
#include "jangada/client.h"

#include <limits>
#include <set>

#include "base/murmur2.h"
#include "client/routing/ask.h"
#include "client/waits.h"
#include "tests/client/client_fixture.h"
#include "tests/server/node/memory_network.h"
#include "tests/useless_proxy.h"

namespace jangada::client {
namespace {

// ---- the way there and back ----

TEST_F(ClientTest, WhatIsProducedIsConsumedFromEveryPartition) {
  CreateTopic("t", 3, NodeId(1));
  SetLeader(At("t", 1), NodeId(2));
  SetLeader(At("t", 2), NodeId(3));
  Deliveries deliveries;
  {
    Producer producer(*client_, kQuick);
    for (int i = 0; i < 2000; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
    ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  }
  ExpectEachOnceInOrder(deliveries, "t", 3, 2000);
  Consumer consumer(*client_, {});
  for (int32_t p = 0; p < 3; ++p) consumer.Assign({"t", p}, 0);
  std::set<int> seen;
  std::map<int32_t, int64_t> next;
  while (seen.size() < 2000) {
    const auto polled = consumer.Poll(kCallTimeoutMs);
    ASSERT_TRUE(polled.ok()) << polled.error();
    ASSERT_FALSE(polled->records.empty()) << consumer.trouble();
    for (const auto& record : polled->records) {
      EXPECT_EQ(record.offset, next[polled->where.partition]++);
      EXPECT_TRUE(seen.insert(std::stoi(*record.value)).second);
    }
  }
  EXPECT_EQ(next.size(), 3U) << "records without a key are spread";
}

TEST_F(ClientTest, KeysGoWhereKafkasClientsPutThem) {
  CreateTopic("t", 6, NodeId(2));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 100; ++i) {
    producer.Send("t", {.key = "key-" + std::to_string(i), .value = std::to_string(i)},
                  deliveries.For(i));
  }
  producer.Send("t", {.key = "", .value = "100"}, deliveries.For(100));
  producer.Send("t", {.key = "k", .value = "101"}, deliveries.For(101), 5);
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  const auto results = deliveries.results();
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(results.at(i)->partition, PartitionOfKey("key-" + std::to_string(i), 6));
  }
  EXPECT_EQ(results.at(100)->partition, PartitionOfKey("", 6));
  EXPECT_EQ(results.at(101)->partition, 5);
}

TEST_F(ClientTest, KeysValuesAndHeadersKeepTheirBytes) {
  CreateTopic("t", 1, NodeId(1));
  const storage::Record odd{.timestamp_ms = 1700000000000,
                            .key = std::string("\0\xff", 2),
                            .value = std::string("a\r\n\0b", 5),
                            .headers = {{"h", std::string("\0", 1)}, {"n", std::nullopt}}};
  const storage::Record bare{.timestamp_ms = 1700000000001};
  for (const auto codec : {storage::Compression::kNone, storage::Compression::kGzip,
                           storage::Compression::kLz4, storage::Compression::kZstd}) {
    ProducerOptions options = kQuick;
    options.compression = codec;
    Deliveries deliveries;
    Producer producer(*client_, options);
    producer.Send("t", odd, deliveries.For(0));
    producer.Send("t", bare, deliveries.For(1));
    ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
    Consumer consumer(*client_, {});
    std::vector<storage::Record> got;
    consumer.Assign({"t", 0}, deliveries.results().at(0)->offset);
    while (got.size() < 2) {
      auto polled = consumer.Poll(kCallTimeoutMs);
      ASSERT_TRUE(polled.ok()) << polled.error();
      ASSERT_FALSE(polled->records.empty());
      for (auto& record : polled->records) got.push_back(std::move(record));
    }
    EXPECT_EQ(got[0].key, odd.key);
    EXPECT_EQ(got[0].value, odd.value);
    EXPECT_EQ(got[0].headers, odd.headers);
    EXPECT_EQ(got[0].timestamp_ms, odd.timestamp_ms);
    EXPECT_EQ(got[1].key, std::nullopt);
    EXPECT_EQ(got[1].value, std::nullopt);
  }
}

// ---- calls ----

class ClientBehindAProxyTest : public ClientTest {
  const UselessProxy proxy_;
};

TEST_F(ClientBehindAProxyTest, NodesAreReachedDirectly) {
  const auto topics = client_->ListTopics(kCallTimeoutMs);
  EXPECT_TRUE(topics.ok()) << topics.error();
}

TEST_F(ClientTest, CallsGoOnToTheNextNodeWhenOneIsDead) {
  DisableClientTimers();
  CreateTopic("t", 2, NodeId(2));
  CutOff(1);
  const auto topics = client_->DescribeTopics({"t"}, kOutlastsTestMs);
  ASSERT_TRUE(topics.ok()) << topics.error();
  EXPECT_EQ(topics->topics.front().partitions.size(), 2U);
  EXPECT_EQ(topics->nodes.size(), 3U);
}

TEST_F(ClientTest, ANodeThatIsCutOffFromTheOthersIsPassedOver) {
  options_.metadata_refresh_ms = kOutlastsTestMs;
  CreateTopic("t", 1, NodeId(2));
  CreateTopic("u", 1, NodeId(2));
  nodes_[1]->broker.ForgetLeaders();  // whom a client asks first
  EXPECT_NE(client_->DescribeCluster(kCallTimeoutMs)->controller, 0);
  const auto fresh = [this] { return *Client::Make(options_); };
  // Node 1 uses up a share of these two timeouts, so longer ones would slow the test.
  EXPECT_TRUE(fresh()->DescribePartitions({"t"}, 10'000)->front().from_leader);
  EXPECT_TRUE(fresh()->DeleteTopic("u", 2'000).ok());

  const auto producing = fresh();
  Producer producer(*producing, kQuick);
  EXPECT_TRUE(producer.Send("t", Numbered(0)).get().ok());
  const auto consuming = fresh();
  Consumer consumer(*consuming, {});
  consumer.Assign({"t", 0}, Start::Earliest());
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.size(), 1U);
}

TEST_F(ClientTest, AClusterIdOfZerosIsNeitherAnotherClusterNorTheClientsOwn) {
  const CallTarget named{options_.bootstrap.at(0), kCallTimeoutMs};
  const CallTarget learnt{options_.bootstrap.at(1), kCallTimeoutMs};
  options_.bootstrap = {named.node};
  DisableClientTimers();
  Core& core = client_->core();
  ASSERT_EQ(ConfirmNode(core, named).value(), Freshness::kCurrent);
  const auto starting = std::make_shared<server::ClusterMetadata>();
  nodes_[2]->broker.SetMetadata(starting);
  const Reply<Freshness> refused = ConfirmNode(core, learnt);
  ASSERT_FALSE(refused.ok());
  EXPECT_TRUE(refused.error().message.ends_with("does not know its cluster yet"))
      << refused.error();

  nodes_[2]->broker.SetMetadata(nullptr);
  nodes_[1]->broker.SetMetadata(starting);
  EXPECT_EQ(ConfirmNode(core, named).value(), Freshness::kMaybeStale);
  EXPECT_TRUE(ConfirmNode(core, learnt).ok());
}

TEST_F(ClientTest, ManyOffsetsComeInSeveralAnswers) {
  CreateTopic("t", 2, NodeId(1));
  std::vector<OffsetQuery> queries(12'000);
  for (OffsetQuery& query : queries) query = {.where = {"t", 1}, .at = OffsetQuery::At::kLatest};
  queries.back().where.partition = 0;
  const auto offsets = client_->ListOffsets(queries, kCallTimeoutMs);
  ASSERT_TRUE(offsets.ok()) << offsets.error();
  EXPECT_EQ(offsets->size(), queries.size());
}

TEST_F(ClientTest, ErrorsOfTheClusterComeWithTheirCode) {
  const auto unknown = client_->DescribeTopics({"nope"}, kCallTimeoutMs);
  ASSERT_FALSE(unknown.ok());
  EXPECT_EQ(unknown.error().code, ErrorCode::kUnknownTopic);
  nodes_[1]->broker.FailAdmin(Error{ErrorCode::kAlreadyExists, "it is there"});
  const auto created = client_->CreateTopic({.name = "t", .partitions = 1}, kCallTimeoutMs);
  ASSERT_FALSE(created.ok());
  EXPECT_EQ(created.error().code, ErrorCode::kAlreadyExists);
  EXPECT_EQ(created.error().message, "it is there");
}

TEST_F(ClientTest, WhatADeadNodeWasAskedWasSurelyNotDone) {
  const auto first_asks_the_dead =
      *Client::Make({.bootstrap = {"127.0.0.1:1", options_.bootstrap[0]}});
  auto& alive = nodes_[1]->broker;
  alive.FailAdmin(Error{ErrorCode::kAlreadyExists, "it is there"});
  const auto created = first_asks_the_dead->CreateTopic({.name = "t"}, kCallTimeoutMs);
  ASSERT_FALSE(created.ok());
  EXPECT_EQ(created.error().code, ErrorCode::kAlreadyExists);
  alive.FailAdmin(Error{ErrorCode::kUnknownTopic, "it was never there"});
  const auto asks_again = *Client::Make({.bootstrap = {"127.0.0.1:1", options_.bootstrap[0]}});
  EXPECT_EQ(asks_again->DeleteTopic("t", kCallTimeoutMs).error().code, ErrorCode::kUnknownTopic);
}

TEST_F(ClientTest, OfAChangeThatMayHaveBeenMadeNobodySaysThatItWasNot) {
  nodes_[1]->broker.ForgetLeaders();
  const auto client = *Client::Make({.bootstrap = {options_.bootstrap[0]}});
  std::thread cut([this] {
    EXPECT_TRUE(Eventually([this] { return !nodes_[1]->broker.admin_calls().empty(); }));
    CutOff(1);
  });
  const Status deleted = client->DeleteTopic("t", 2'000);
  cut.join();
  ASSERT_FALSE(deleted.ok());
  EXPECT_EQ(deleted.error().code, ErrorCode::kTimeout) << deleted.error();
}

TEST_F(ClientTest, AChangeThatIsNotSafeToRepeatGoesOnOnlyWhileItWasSurelyNotMade) {
  const auto ask = [this](CallKind kind, bool fate_unknown) {
    int tries = 0;
    const auto fails_once = [&](const CallTarget&) -> Reply<int> {
      if (++tries > 1) return tries;
      return Failure{.error = {ErrorCode::kUnavailable, "the connection broke"},
                     .fate_unknown = fate_unknown,
                     .retriable = true,
                     .disconnected = true};
    };
    return AskWith<int>(client_->core(), kind, kCallTimeoutMs, fails_once);
  };
  EXPECT_EQ(ask(CallKind::kChange, /*fate_unknown=*/true).value(), 2);
  EXPECT_EQ(ask(CallKind::kChangeOnce, /*fate_unknown=*/false).value(), 2);
  const Reply<int> lost = ask(CallKind::kChangeOnce, /*fate_unknown=*/true);
  ASSERT_FALSE(lost.ok()) << "it was repeated";
  EXPECT_EQ(lost.error().code, ErrorCode::kTimeout);
}

TEST_F(ClientTest, WithNobodyThereACallEndsWithItsTimeout) {
  DisableClientTimers();
  for (const auto& [id, node] : nodes_) CutOff(id);
  const auto cluster = client_->DescribeCluster(400);
  ASSERT_FALSE(cluster.ok());
  EXPECT_EQ(cluster.error().code, ErrorCode::kUnavailable);
}

TEST_F(ClientTest, ANodeIsAskedByItsIdAndNoOtherAnswersForIt) {
  const auto level = client_->GetLogLevel(2, kCallTimeoutMs);
  ASSERT_TRUE(level.ok()) << level.error();
  EXPECT_EQ(level->node, 2);
  const auto before = client_->SetLogLevel(3, "error", kCallTimeoutMs);
  ASSERT_TRUE(before.ok()) << before.error();
  EXPECT_EQ(before->node, 3);
  EXPECT_EQ(before->level, level->level);
  ASSERT_TRUE(client_->SetLogLevel(3, before->level, kCallTimeoutMs).ok());
  EXPECT_EQ(client_->SetLogLevel(3, "loud", kCallTimeoutMs).error().code,
            ErrorCode::kInvalidArgument);
  EXPECT_EQ(client_->DescribeConfig(1, kCallTimeoutMs)->node, 1);
  EXPECT_EQ(client_->DescribeConfig(8, kCallTimeoutMs).error().code, ErrorCode::kNotFound);
  CutOff(2);
  EXPECT_EQ(client_->GetLogLevel(2, kCallTimeoutMs).error().code, ErrorCode::kUnavailable);
  EXPECT_NE(client_->GetLogLevel(0, kCallTimeoutMs)->node, 2);
}

TEST_F(ClientTest, WhatIsWrongWithAPartitionComesWithItsReason) {
  CreateTopic("t", 2, NodeId(1));
  SetLeader(At("t", 1), std::nullopt);
  cluster_.network().Cut(NodeId(3));
  for (auto& [id, node] : nodes_) node->broker.SetDead(NodeId(3));
  const auto partitions = client_->DescribePartitions({"t"}, 1'000);
  ASSERT_TRUE(partitions.ok()) << partitions.error();
  EXPECT_EQ(partitions->at(1).health, PartitionHealth::kWithoutLeader);
  EXPECT_NE(partitions->at(1).why.find("No leader"), std::string::npos) << partitions->at(1).why;
  const PartitionStateView& led = partitions->at(0);
  EXPECT_EQ(led.health, PartitionHealth::kShortOfReplicas);
  ASSERT_EQ(led.problems.size(), 1u);
  EXPECT_EQ(led.problems.front().node, 3);
  EXPECT_EQ(led.problems.front().condition, ReplicaCondition::kNodeDead);
}

TEST_F(ClientTest, OffsetsOfAllPartitionsComeTogether) {
  CreateTopic("t", 2, NodeId(1));
  SetLeader(At("t", 1), NodeId(3));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 10; ++i) producer.Send("t", Numbered(i), deliveries.For(i), i < 7 ? 0 : 1);
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  const auto offsets = client_->ListOffsets(
      {{.where = {"t", 0}, .at = OffsetQuery::At::kLatest},
       {.where = {"t", 1}, .at = OffsetQuery::At::kLatest},
       {.where = {"t", 1}, .at = OffsetQuery::At::kEarliest},
       {.where = {"t", 0}, .at = OffsetQuery::At::kTimestamp, .timestamp_ms = INT64_MAX / 2}},
      kCallTimeoutMs);
  ASSERT_TRUE(offsets.ok()) << offsets.error();
  std::vector<int64_t> found;
  for (const OffsetAnswer& answer : *offsets) found.push_back(answer.offset);
  EXPECT_EQ(found, (std::vector<int64_t>{7, 3, 0, -1}));
}

TEST_F(ClientTest, ChangesOfATopicReachTheController) {
  CreateTopic("t", 1, NodeId(2));
  EXPECT_TRUE(
      client_
          ->AlterTopicConfigs("t", {.set = {{"retention.ms", "1"}}, .reset = {"retention.bytes"}},
                              kCallTimeoutMs)
          .ok());
  EXPECT_TRUE(client_->CreatePartitions("t", 4, kCallTimeoutMs).ok());
  std::vector<std::string> calls;
  for (const auto& [id, node] : nodes_) {
    for (const std::string& call : node->broker.admin_calls()) calls.push_back(call);
  }
  EXPECT_EQ(calls, (std::vector<std::string>{
                       "AlterTopicConfigs t retention.bytes=(default) retention.ms=1",
                       "CreatePartitions t 4"}));
}

TEST_F(ClientTest, DeletedRecordsAreGoneFromTheStart) {
  CreateTopic("t", 1, NodeId(2));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 10; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  EXPECT_EQ(*client_->DeleteRecords({"t", 0}, 4, kCallTimeoutMs), 4);
  EXPECT_EQ(*client_->DeleteRecords({"t", 0}, -1, kCallTimeoutMs), 10) << "everything";
  const auto beyond = client_->DeleteRecords({"t", 0}, 11, kCallTimeoutMs);
  ASSERT_FALSE(beyond.ok());
  EXPECT_EQ(beyond.error().code, ErrorCode::kOffsetOutOfRange);
}

TEST_F(ClientTest, TheEndsOfATopicAreThoseOfItsPartitions) {
  CreateTopic("t", 2, NodeId(1));
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(producer.Send("t", Numbered(i), i < 7 ? 0 : 1).get());
  const auto ends = client_->EndOffsets("t", kCallTimeoutMs);
  ASSERT_TRUE(ends.ok()) << ends.error();
  EXPECT_EQ(*ends, (std::map<TopicPartition, int64_t>{{{"t", 0}, 7}, {{"t", 1}, 3}}));
  EXPECT_EQ(client_->EndOffsets("u", kCallTimeoutMs).error().code, ErrorCode::kUnknownTopic);
}

TEST_F(ClientTest, APlacementByHandReachesTheController) {
  ASSERT_TRUE(
      client_->CreateTopic({.name = "u", .assignment = {{1, 2}, {2, 3}}}, kCallTimeoutMs).ok());
  EXPECT_EQ(nodes_[1]->broker.admin_calls().front(), "CreateTopic u 1x0 [ 1 2 ] [ 2 3 ]");
}

TEST_F(ClientTest, ANodeSaysWhetherItServes) {
  const std::string address = options_.bootstrap.front();
  for (const bool serves : {false, true}) {
    nodes_[1]->server->SetServing(serves);
    const auto serving = client_->IsServing(address, kCallTimeoutMs);
    ASSERT_TRUE(serving.ok()) << serving.error();
    EXPECT_EQ(*serving, serves);
  }
  CutOff(1);
  EXPECT_EQ(client_->IsServing(address, kCallTimeoutMs).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(client_->IsServing("nowhere", kCallTimeoutMs).error().code,
            ErrorCode::kInvalidArgument);
}

TEST_F(ClientTest, AWaitWithoutEndIsGood) {
  constexpr int64_t kForEver = std::numeric_limits<int64_t>::max();
  ASSERT_TRUE(client_->CreateTopic({.name = "t"}, kForEver).ok());
  EXPECT_TRUE(client_->DescribeCluster(kForEver).ok());
  EXPECT_TRUE(client_->DescribePartitions({"t"}, kForEver).ok());
  EXPECT_TRUE(client_->IsServing(options_.bootstrap.front(), kForEver).ok());
  Producer producer(*client_, {.try_timeout_ms = kLongestWaitMs});
  Consumer consumer(*client_, {});
  consumer.Assign({"t", 0}, 0);
  const auto delivery = producer.Send("t", Numbered(0));
  EXPECT_TRUE(producer.Flush(kForEver));
  const auto polled = consumer.Poll(kForEver);
  ASSERT_TRUE(polled.ok()) << polled.error();
  EXPECT_EQ(polled->records.size(), 1U) << "did not wait";
}

TEST_F(ClientTest, ACallMayTakeLongerThanANodeWaits) {
  constexpr int64_t kTenMinutesMs = 600'000;
  const auto created = client_->CreateTopic({.name = "t"}, kTenMinutesMs);
  EXPECT_TRUE(created.ok()) << created.error();
  const auto partitions = client_->DescribePartitions({"t"}, kTenMinutesMs);
  EXPECT_TRUE(partitions.ok()) << partitions.error();
}

TEST_F(ClientTest, ACallWithoutTimeIsTriedOnceAtMost) {
  for (const int64_t none : {int64_t{0}, int64_t{-1}, std::numeric_limits<int64_t>::min()}) {
    (void)client_->DescribeCluster(none);  // an answer may still come; it must not hang or crash
    (void)client_->DeleteTopic("t", none);
    EXPECT_TRUE(Consumer(*client_, {}).Poll(none)->records.empty());
    EXPECT_TRUE(Producer(*client_, {}).Flush(none)) << "nothing is under way";
  }
}

TEST(ClientMake, TimesThatMakeNoSenseAreRefusedWithTheirName) {
  for (const int64_t bad : {int64_t{0}, std::numeric_limits<int64_t>::max()}) {
    const auto client = Client::Make({.try_timeout_ms = bad});
    ASSERT_FALSE(client.ok());
    EXPECT_EQ(client.error().message,
              "try_timeout_ms is " + std::to_string(bad) + "; it must be from 1 to 315360000000");
  }
}

TEST(ClientMake, AddressesAreChecked) {
  for (const char* bad : {"", "host", "host:", ":7092", "host:0", "host:70000", "host:x",
                          " host:7092", "http://host:7092", "a:7092,b:7092"}) {
    const auto client = Client::Make({.bootstrap = {bad}});
    ASSERT_FALSE(client.ok()) << bad;
    EXPECT_EQ(client.error().code, ErrorCode::kInvalidArgument);
  }
}

TEST(ClientMake, GrpcsOwnNamesForAddressesAreLeftToIt) {
  for (const char* good : {"dns:///log.example.com:7092", "ipv4:10.0.0.1:7092", "host:7092"}) {
    EXPECT_TRUE(Client::Make({.bootstrap = {good}}).ok()) << good;
  }
}

}  // namespace
}  // namespace jangada::client
