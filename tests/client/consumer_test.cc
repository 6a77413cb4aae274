// Consumers and faults: leaders that move and die, trimmed offsets, deleted topics, damage. What
// they read and from where: consumer_assignment_test.cc.
#include "jangada/consumer.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <thread>

#include "client/consumer/fetch_size.h"
#include "tests/client/client_fixture.h"

namespace jangada::client {
namespace {

TEST_F(ClientTest, AConsumerGoesOnAcrossLeadersWithoutLossOrRepeat) {
  CreateTopic("t", 1, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  Consumer consumer(*client_, {.fetch_bytes = 1000, .max_wait_ms = 50});
  consumer.Assign({"t", 0}, 0);
  constexpr int kCount = 2000;
  int next = 0;
  for (int i = 0; i < kCount; ++i) {
    producer.Send("t", Numbered(i), deliveries.For(i));
    if (i == 500) SetLeader(At("t", 0), NodeId(2));
    if (i == 1000) {
      CutOff(2);
      SetLeader(At("t", 0), NodeId(3));
    }
    if (i == 1500) SetLeader(At("t", 0), NodeId(1));
    if (i % 100 != 0) continue;
    const auto polled = consumer.Poll(0);
    ASSERT_TRUE(polled.ok()) << polled.error();
    for (const auto& record : polled->records) EXPECT_EQ(std::stoi(*record.value), next++);
  }
  while (next < kCount) {
    const auto polled = consumer.Poll(kCallTimeoutMs);
    ASSERT_TRUE(polled.ok()) << polled.error();
    ASSERT_FALSE(polled->records.empty()) << "after " << next << ": " << consumer.trouble();
    for (const auto& record : polled->records) EXPECT_EQ(std::stoi(*record.value), next++);
  }
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
}

TEST_F(ClientTest, MostIdlePartitionsWaitLongAndStillLeaveALeaderThatHangs) {
  constexpr int kPartitions = 20;
  CreateTopic("t", kPartitions, NodeId(1));
  Consumer consumer(*client_, {.max_wait_ms = 50});
  for (int32_t partition = 0; partition < kPartitions; ++partition)
    consumer.Assign({"t", partition}, 0);
  ASSERT_TRUE(Eventually([&] { return Node(1).broker.long_fetches >= kPartitions / 2; }));
  Node(1).broker.HoldFetches();
  for (int32_t partition = 0; partition < kPartitions; ++partition) {
    SetLeader(At("t", partition), NodeId(2));
    Produce(Node(2), One("t", partition, "a"));
  }
  for (size_t records = 0; records < kPartitions;) {
    const auto polled = consumer.Poll(kCallTimeoutMs);
    ASSERT_TRUE(polled.ok()) << polled.error();
    ASSERT_FALSE(polled->records.empty()) << consumer.trouble();
    records += polled->records.size();
  }
}

/// Each poll lasts a minute, unless a record ends it.
class WideConsumerTest : public ClientTest {
 protected:
  static constexpr int kShort = 8;
  static constexpr int kLong = 4;

  void SetUp() override {
    ClientTest::SetUp();
    CreateTopic("t", kShort + kLong, NodeId(1));
    consumer_ = std::make_unique<Consumer>(*client_, ConsumerOptions{.max_wait_ms = 60'000});
    for (int32_t partition = 0; partition < kShort + kLong; ++partition)
      consumer_->Assign({"t", partition}, 0);
    ASSERT_TRUE(Eventually([&] { return Node(1).broker.fetches >= kShort + kLong; }));
    for (int32_t partition = kShort; partition < kShort + kLong; ++partition)
      Produce(Node(1), One("t", partition, "caught up"));
    ASSERT_TRUE(Eventually([&] { return Node(1).broker.fetches >= kShort + 2 * kLong; }));
  }
  void TearDown() override {
    consumer_.reset();
    ClientTest::TearDown();
  }

  int64_t OpenCalls() {
    const server::GrpcStats stats = Node(1).server->stats();
    return std::ranges::find(stats.methods, "Fetch", &server::MethodStats::method)->open;
  }

  std::unique_ptr<Consumer> consumer_;
};

TEST_F(WideConsumerTest, ALongPollEndsWithItsAssignment) {
  for (int32_t partition = kShort; partition < kShort + kLong; ++partition)
    consumer_->Unassign({"t", partition});
  EXPECT_TRUE(Eventually([&] { return OpenCalls() == kShort; }));
  EXPECT_EQ(Node(1).broker.fetches, kShort + 2 * kLong) << "no poll has run out of time";
}

TEST_F(WideConsumerTest, ALongPollTakesThePlaceOfTheLastShortOne) {
  for (int32_t partition = 0; partition < kShort; ++partition) {
    consumer_->Unassign({"t", partition});
    Produce(Node(1), One("t", partition, "ends the poll"));
  }
  EXPECT_TRUE(Eventually(
      [&] { return Node(1).broker.fetches == kShort + 2 * kLong + 1 && OpenCalls() == kLong; }));
}

TEST_F(ClientTest, AConsumerThatReachesNobodySaysSo) {
  const auto lost = *Client::Make({.bootstrap = {"127.0.0.1:1"}});
  Consumer of_topic(*lost, {});
  of_topic.AssignTopic("t", Start::Earliest());
  EXPECT_TRUE(Eventually([&] { return !of_topic.trouble().empty(); }));
  Consumer of_partition(*lost, {});
  of_partition.Assign({"t", 0}, 0);
  EXPECT_TRUE(Eventually([&] {
    return of_partition.trouble().find("127.0.0.1:1") != std::string::npos;
  })) << of_partition.trouble();
}

TEST_F(ClientTest, TrimmedOffsetsFailOrAreSkippedAsAsked) {
  CreateTopic("t", 1, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 100; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  cluster_.DeleteRecords(At("t", 0), 60);
  Consumer strict(*client_, {});
  strict.Assign({"t", 0}, 10);
  EXPECT_EQ(strict.Poll(kCallTimeoutMs).error().code, ErrorCode::kOffsetOutOfRange);
  Consumer lenient(*client_, {.out_of_range = OutOfRangePolicy::kEarliest});
  lenient.Assign({"t", 0}, 10);
  EXPECT_EQ(lenient.Poll(kCallTimeoutMs)->records.front().offset, 60);
}

TEST_F(ClientTest, SeekingForgetsWhatWasReadAhead) {
  CreateTopic("t", 1, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 100; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  Consumer consumer(*client_, {});
  consumer.Assign({"t", 0}, 0);
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.front().offset, 0);
  consumer.Assign({"t", 0}, 95);
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.front().offset, 95);
  consumer.Unassign({"t", 0});
  EXPECT_TRUE(consumer.Poll(50)->records.empty());
}

TEST_F(ClientTest, ATopicThatIsDeletedEndsItsReading) {
  CreateTopic("t", 1, NodeId(1));
  Consumer consumer(*client_, {.max_wait_ms = 50});
  consumer.Assign({"t", 0}, 0);
  EXPECT_TRUE(consumer.Poll(100)->records.empty());
  cluster_.DeleteTopic("t");
  const auto polled = consumer.Poll(kCallTimeoutMs);
  ASSERT_FALSE(polled.ok());
  EXPECT_EQ(polled.error().code, ErrorCode::kUnknownTopic);
}

TEST_F(ClientTest, ATopicThatIsMadeAnewEndsTheReadingOfTheOldOne) {
  options_.metadata_refresh_ms = 20;
  client_ = *Client::Make(options_);
  CreateTopic("t", 1, NodeId(1));
  Consumer consumer(*client_, {.max_wait_ms = 20});
  consumer.Assign({"t", 0}, 0);
  EXPECT_TRUE(consumer.Poll(100)->records.empty());
  cluster_.DeleteTopic("t");
  CreateTopic("t", 1, NodeId(1));
  const auto polled = consumer.Poll(kCallTimeoutMs);
  ASSERT_FALSE(polled.ok());
  EXPECT_EQ(polled.error().code, ErrorCode::kUnknownTopic);
  EXPECT_NE(polled.error().message.find("recreated"), std::string::npos) << polled.error();
}

TEST_F(ClientTest, APausedConsumerDoesNotGoOnInANewTopicOfTheSameName) {
  const auto fill = [this](int count) {
    CreateTopic("t", 1, NodeId(1));
    const auto writer = *Client::Make(options_);  // the consumer's client hears of no change
    Deliveries deliveries;
    Producer producer(*writer, kQuick);
    for (int i = 0; i < count; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
    ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  };
  fill(1);
  Consumer consumer(*client_, {});
  consumer.Assign({"t", 0}, 0);
  const ConsumedRecords former = consumer.Poll(kCallTimeoutMs).value();
  ASSERT_TRUE(consumer.Pause({"t", 0}).ok());
  cluster_.DeleteTopic("t");
  fill(3);
  (void)consumer.Resume({"t", 0});  // kNotFound if the reading has ended already
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs).error().code, ErrorCode::kUnknownTopic);

  const GroupOffset offset{
      .where = former.where, .offset = former.next_offset, .topic_id = former.topic_id};
  EXPECT_EQ(client_->CommitOffsets("g", {offset}, kCallTimeoutMs).error().code,
            ErrorCode::kUnknownTopic);
}

TEST_F(ClientTest, AConsumerAsksForLessWhereLargeAnswersComeTooLate) {
  CreateTopic("t", 1, NodeId(1));
  Produce(Node(1), One("t", 0, "a"));
  Node(1).broker.AlterFetched([](const server::FetchRequest& request, server::FetchResult&) {
    if (request.max_bytes > 512 << 10) std::this_thread::sleep_for(std::chrono::seconds(1));
  });
  Consumer consumer(*client_, {.max_wait_ms = 10, .try_timeout_ms = 500});
  consumer.Assign({"t", 0}, 0);
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs).value().records.size(), 1U) << consumer.trouble();
}

TEST(FetchSizeTest, ItShrinksAtTimeoutsAndGrowsOnlyAfterQuickAnswers) {
  const ConsumerOptions options;
  FetchSize size(options);
  EXPECT_EQ(size.Bytes(1), 2 << 20);
  EXPECT_EQ(size.Bytes(256), 256 << 10);
  for (int i = 0; i < 20; ++i) size.OnTimeout();
  size.OnAnswerWithBacklog(1'000'000);
  EXPECT_EQ(size.Bytes(1), 64 << 10);
  for (int i = 0; i < 100; ++i) size.OnAnswerWithBacklog(1'000);
  EXPECT_EQ(size.Bytes(1), 2 << 20);

  const ConsumerOptions small{.fetch_bytes = 1};
  FetchSize least(small);
  least.OnTimeout();
  EXPECT_EQ(least.Bytes(1), 1);
}

TEST_F(ClientTest, ADamagedBatchEndsItsPartitionAndNoOther) {
  CreateTopic("t", 2, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 4; ++i) {
    producer.Send("t", Numbered(i), deliveries.For(i), i % 2);
    ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  }
  nodes_[1]->broker.AlterFetched(
      [](const server::FetchRequest& request, server::FetchResult& fetched) {
        for (server::FetchedBatch& batch : fetched.batches) {
          if (request.where.partition != 1 || batch.base_offset != 1) continue;
          std::string bytes = batch.bytes.ToString();
          bytes.back() = static_cast<char>(bytes.back() ^ 1);  // as a broken network card does
          batch.bytes = Bytes(std::move(bytes));
        }
      });
  Consumer consumer(*client_, {.fetch_bytes = 1});  // a batch at a time
  consumer.Assign({"t", 1}, 0);
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.front().value, "1");
  const auto polled = consumer.Poll(kCallTimeoutMs);
  ASSERT_FALSE(polled.ok());
  EXPECT_EQ(polled.error().code, ErrorCode::kDataCorrupt);
  EXPECT_NE(polled.error().message.find("'t' partition 1"), std::string::npos) << polled.error();
  EXPECT_TRUE(consumer.assignment().empty());
  consumer.Assign({"t", 0}, 0);
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.front().value, "0");
}

TEST_F(ClientTest, APollJoinsAnswersUpToItsBoundOrADamagedBatchAndKnowsTheNewestEnd) {
  CreateTopic("t", 1, NodeId(1));
  const auto asked = std::make_shared<std::atomic<int64_t>>(0);
  nodes_[1]->broker.AlterFetched(
      [asked](const server::FetchRequest& request, server::FetchResult& fetched) {
        *asked = request.offset;
        if (request.offset != 5 || fetched.batches.empty()) return;
        std::string bytes = fetched.batches[0].bytes.ToString();
        bytes.back() = static_cast<char>(bytes.back() ^ 1);
        fetched.batches[0].bytes = Bytes(std::move(bytes));
      });
  Producer producer(*client_, kQuick);
  Consumer consumer(*client_, {.fetch_bytes = 3'900, .max_wait_ms = 20});
  consumer.Assign({"t", 0}, 0);
  for (int64_t end = 1; end <= 7; ++end) {  // each record in an answer of its own
    ASSERT_TRUE(producer.Send("t", {.value = std::string(1'000, 'x')}).get().ok());
    ASSERT_TRUE(Eventually([&] { return *asked == end; }));
  }
  const ConsumedRecords bounded = consumer.Poll(0).value();
  EXPECT_EQ(bounded.records.size(), 3U);
  EXPECT_EQ(bounded.high_watermark, 7);
  const ConsumedRecords before_damage = consumer.Poll(0).value();
  EXPECT_EQ(before_damage.records.size(), 2U);
  EXPECT_EQ(before_damage.next_offset, 5);
  const auto damaged = consumer.Poll(0);
  ASSERT_FALSE(damaged.ok());
  EXPECT_EQ(damaged.error().code, ErrorCode::kDataCorrupt);
}

TEST_F(ClientTest, TrimmedOffsetsAreSkippedToTheEndWhereThatIsWanted) {
  CreateTopic("t", 1, NodeId(1));
  Deliveries deliveries;
  Producer producer(*client_, kQuick);
  for (int i = 0; i < 100; ++i) producer.Send("t", Numbered(i), deliveries.For(i));
  ASSERT_TRUE(producer.Flush(kCallTimeoutMs));
  cluster_.DeleteRecords(At("t", 0), 60);
  Consumer consumer(*client_, {.out_of_range = OutOfRangePolicy::kLatest});
  consumer.Assign({"t", 0}, 10);
  ASSERT_TRUE(Eventually([&] { return consumer.Position({"t", 0}) == 100; }));
  producer.Send("t", Numbered(100), deliveries.For(100));
  EXPECT_EQ(consumer.Poll(kCallTimeoutMs)->records.front().offset, 100);
  Consumer beyond(*client_, {.out_of_range = OutOfRangePolicy::kEarliest});
  beyond.Assign({"t", 0}, 1000);
  EXPECT_EQ(beyond.Poll(kCallTimeoutMs).error().code, ErrorCode::kOffsetOutOfRange);
}

}  // namespace
}  // namespace jangada::client
