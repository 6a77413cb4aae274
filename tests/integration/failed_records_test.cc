// The C++ library fails no record that can be written, and reports each one that it drops or skips.
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/integration/library_fixture.h"

namespace jangada::integration {
namespace {

class FailedRecordsTest : public LibraryTest {
 protected:
  void CreateOutput(const std::map<std::string, std::string>& configs) {
    ASSERT_TRUE(
        client_->CreateTopic({.name = out_, .partitions = 1, .configs = configs}, kCallMs).ok());
  }

  std::vector<std::string> Output(size_t count) {
    client::Consumer reader(*client_, {});
    reader.Assign({out_, 0}, 0);
    return Read(reader, count);
  }

  /// Returns the values, which fill several batches.
  std::vector<std::string> SendMany(auto& producer) {
    std::vector<std::string> values;
    for (int i = 0; i < 2'000; ++i) {
      values.push_back(std::to_string(i) + std::string(100, 'x'));
      producer.Send(out_, {.key = "key", .value = values.back()}, nullptr);
    }
    return values;
  }

  void ExpectSmallRecordsFit(const client::ProducerOptions& options) {
    CreateOutput({{"max.message.bytes", "2000"}});
    client::Producer producer(*client_, options);
    const std::vector<std::string> values = SendMany(producer);
    ASSERT_TRUE(producer.Close(kCallMs));
    ASSERT_EQ(client_->EndOffsets(out_, kCallMs)->at({out_, 0}), std::ssize(values)) << warnings();
    EXPECT_EQ(Output(values.size()), values);
  }

  const std::string out_ = name_ + "-out";
};

TEST_F(FailedRecordsTest, RecordsWithoutACallbackAreCountedInFewWarnings) {
  client::Producer producer(*client_, {});
  SendMany(producer);
  EXPECT_FALSE(producer.Flush(kCallMs));
  EXPECT_THAT(warnings(), ::testing::HasSubstr("has failed for topic '" + out_ + "': there is no"));
  EXPECT_FALSE(producer.Close(kCallMs));
  EXPECT_THAT(warnings(), ::testing::HasSubstr("1999 more records without a callback"));
}

TEST_F(FailedRecordsTest, AnUnreportedFailureFailsOneFlushAndEveryCloseUntilItIsTaken) {
  client::Producer producer(*client_, {});
  for (int round = 0; round < 2; ++round) {
    producer.Send(out_, {.value = "x"}, nullptr);
    EXPECT_FALSE(producer.Flush(kCallMs));
    EXPECT_TRUE(producer.Flush(kCallMs));
  }
  EXPECT_FALSE(producer.Close(kCallMs));
  EXPECT_FALSE(producer.Close(kCallMs));
  EXPECT_EQ(producer.TakeFirstFailure().error().code, ErrorCode::kUnknownTopic);
  EXPECT_TRUE(producer.Close(kCallMs));
}

TEST_F(FailedRecordsTest, AProducerDeliversWhenItIsDestroyed) {
  CreateOutput({});
  const client::ProducerOptions lingering{.linger_ms = 600'000, .delivery_timeout_ms = 900'000};
  const auto end = [this] { return client_->EndOffsets(out_, kCallMs)->at({out_, 0}); };
  int64_t sent = 0;
  {
    client::Producer producer(*client_, lingering);
    sent += std::ssize(SendMany(producer));
  }
  EXPECT_EQ(end(), sent) << "at the end of its scope";

  auto owner = std::make_unique<client::Producer>(*client_, lingering);
  sent += std::ssize(SendMany(*owner));
  owner = std::make_unique<client::Producer>(*client_, lingering);
  EXPECT_EQ(end(), sent) << "when another takes its place";

  const auto send_and_throw = [&] {
    client::Producer producer(*client_, lingering);
    sent += std::ssize(SendMany(producer));
    throw std::runtime_error("of the program");
  };
  EXPECT_THROW(send_and_throw(), std::runtime_error);
  EXPECT_EQ(end(), sent) << "while an exception unwinds the stack";
  EXPECT_EQ(warnings(), "");
}

TEST_F(FailedRecordsTest, ADestructorReportsWhatFailsAndEndsAtTheDeliveryTimeout) {
  client::Producer(*client_, {}).Send(out_, {.value = "x"}, nullptr);
  EXPECT_THAT(warnings(), ::testing::HasSubstr("has failed for topic '" + out_ + "': there is no"));
  Status outcome;
  cluster_->Pause(1);
  client::Producer(*client_, {.delivery_timeout_ms = 200, .try_timeout_ms = 200})
      .Send(name_, {.value = "x"}, [&](const Result<client::Delivery>& delivery) {
        if (!delivery.ok()) outcome = delivery.error();
      });
  cluster_->Resume(1);
  EXPECT_FALSE(outcome.ok());
}

TEST_F(FailedRecordsTest, TheFirstFailureIsKeptUntilItIsTaken) {
  client::Producer producer(*client_, {.max_request_bytes = 100'000});
  EXPECT_FALSE(producer.Send(name_, {.value = std::string(100'000, 'x')}).get().ok());
  EXPECT_FALSE(producer.Send(name_, {.value = "x"}, 7).get().ok());
  EXPECT_EQ(producer.TakeFirstFailure().error().code, ErrorCode::kRecordTooLarge);
  producer.Send(name_, {.value = "x"}, nullptr);
  EXPECT_TRUE(producer.Close(kCallMs));
  EXPECT_TRUE(producer.TakeFirstFailure().ok());
  EXPECT_EQ(warnings(), "") << "the futures have told the program";
}

TEST_F(FailedRecordsTest, SmallRecordsFitASmallLimit) {
  ExpectSmallRecordsFit({.linger_ms = 60'000});
}

TEST_F(FailedRecordsTest, SmallRecordsFitCompressedAndWithoutIdempotence) {
  ExpectSmallRecordsFit(
      {.idempotent = false, .compression = Compression::kZstd, .linger_ms = 60'000});
}

TEST_F(FailedRecordsTest, SmallRecordsFitInATransaction) {
  CreateOutput({{"max.message.bytes", "2000"}});
  const auto producer = *client::TransactionalProducer::Make(
      *client_,
      {.transactional_id = name_,
       .producer = {.compression = Compression::kLz4, .linger_ms = 60'000}},
      kCallMs);
  const std::vector<std::string> values = SendMany(*producer);
  const Status committed = producer->Commit(kCallMs);
  ASSERT_TRUE(committed.ok()) << committed.error();
  EXPECT_EQ(Output(values.size()), values);
}

TEST_F(FailedRecordsTest, ARefusedRecordTakesNoOtherOfItsBatchAlong) {
  CreateOutput({{"cleanup.policy", "compact"}, {"max.message.bytes", "2000"}});
  client::Producer producer(*client_, {.linger_ms = 60'000});
  auto first = producer.Send(out_, {.key = "a", .value = "a"});
  auto keyless = producer.Send(out_, {.value = "keyless"});
  producer.Send(out_, {.key = "b", .value = "b"}, nullptr);
  auto large = producer.Send(out_, {.key = "large", .value = std::string(3'000, 'x')});
  producer.Send(out_, {.key = "c", .value = "c"}, nullptr);
  ASSERT_TRUE(producer.Close(kCallMs));
  ASSERT_TRUE(first.get().ok());
  EXPECT_EQ(keyless.get().error().code, ErrorCode::kInvalidArgument);
  EXPECT_EQ(large.get().error().code, ErrorCode::kRecordTooLarge);
  EXPECT_THAT(Output(3), ::testing::ElementsAre("a", "b", "c"));
}

TEST_F(FailedRecordsTest, ABatchWhoseRecordsAreAllRefusedFailsWithOneAnswer) {
  constexpr int64_t kFarAheadMs = int64_t{1} << 50;
  CreateOutput({});
  client::Producer producer(*client_, {.linger_ms = 60'000});
  std::future<Result<client::Delivery>> last;
  for (int i = 0; i < 1'500; ++i) {
    last = producer.Send(out_, {.timestamp_ms = kFarAheadMs + i, .value = "x"});
  }
  ASSERT_TRUE(producer.Close(kCallMs));
  const Error refusal = last.get().error();
  EXPECT_EQ(refusal.reason, ErrorReason::kEveryRecordRefused);
  EXPECT_THAT(refusal.message, ::testing::HasSubstr(std::to_string(kFarAheadMs))) << "the first's";
}

TEST_F(FailedRecordsTest, KeyedRecordsFollowATopicThatIsCreatedAgainWithFewerPartitions) {
  Create(out_, 3);
  client::Producer producer(*client_, {});
  const int32_t partition = producer.Send(out_, {.key = "key"}).get()->partition;
  ASSERT_GT(partition, 0);
  ASSERT_TRUE(client_->DeleteTopic(out_, kCallMs).ok());
  CreateOutput({});
  auto named = producer.Send(out_, {.value = "named"}, partition);
  const std::vector<std::string> values = SendMany(producer);
  ASSERT_TRUE(producer.Close(kCallMs));
  EXPECT_EQ(named.get().error().code, ErrorCode::kUnknownTopic);
  ASSERT_EQ(client_->EndOffsets(out_, kCallMs)->at({out_, 0}), std::ssize(values)) << warnings();
  EXPECT_EQ(Output(values.size()), values);
}

TEST_F(FailedRecordsTest, ATransactionThatIsNeverEndedIsReported) {
  for (const bool commits : {true, false}) {
    EXPECT_EQ(warnings(), "");
    const auto producer =
        *client::TransactionalProducer::Make(*client_, {.transactional_id = name_}, kCallMs);
    producer->Send(name_, {.value = "x"});
    EXPECT_TRUE(!commits || producer->Commit(kCallMs).ok());
  }
  EXPECT_THAT(warnings(), ::testing::HasSubstr("is aborted with all its records"));
}

TEST_F(FailedRecordsTest, AConsumerThatJumpsToAnotherOffsetSaysSo) {
  client::Consumer consumer(*client_, {.out_of_range = client::OutOfRangePolicy::kLatest});
  consumer.Assign({name_, 0}, 9);
  ASSERT_TRUE(Eventually([&] { return consumer.Position({name_, 0}) == 0; }));
  EXPECT_THAT(warnings(), ::testing::HasSubstr("has no offset 9; reading goes on at 0"));
}

}  // namespace
}  // namespace jangada::integration
