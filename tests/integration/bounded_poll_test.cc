// Polls return a bounded number of records, and neither positions nor commits pass the others.
#include <cstdint>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/library_fixture.h"

namespace jangada::integration {
namespace {

class BoundedPollTest : public LibraryTest {
 protected:
  /// One batch in partition 0, whose values count from 0.
  void WriteBatch(int count) {
    client::Producer producer(*client_, {.compression = Compression::kZstd, .linger_ms = 60'000});
    for (int i = 0; i < count; ++i) producer.Send(name_, {.value = std::to_string(i)}, nullptr, 0);
    ASSERT_TRUE(producer.Close(kCallMs));
  }

  /// The first and the last value of the next Poll that has records.
  static std::string NextRange(client::GroupConsumer& consumer) {
    const std::vector<std::string> values = Read(consumer, 1);
    return values.empty() ? "" : values.front() + "-" + values.back();
  }

  const client::TopicPartition where_{name_, 0};
};

TEST_F(BoundedPollTest, OneBatchComesIn500sAndNoCommitPassesWhatWasReturned) {
  WriteBatch(1'700);
  auto consumer = Join({});
  ASSERT_EQ(NextRange(*consumer), "0-499");
  EXPECT_EQ(consumer->Position(where_), 500);
  ASSERT_TRUE(consumer->Commit(kCallMs).ok());
  EXPECT_EQ(Committed(0), 500);
  EXPECT_EQ(NextRange(*consumer), "500-999");
  ASSERT_TRUE(consumer->Close(kCallMs).ok());
  EXPECT_EQ(Committed(0), 1'000);
  consumer = Join({});
  EXPECT_EQ(NextRange(*consumer), "1000-1499");
  EXPECT_EQ(NextRange(*consumer), "1500-1699");
  consumer.reset();
  EXPECT_EQ(Committed(0), 1'500) << "the last Poll's records were not done";
}

TEST_F(BoundedPollTest, TransactionsRewindsPausesAndSeeksWorkWithinABatch) {
  WriteBatch(2'000);
  const auto producer =
      *client::TransactionalProducer::Make(*client_, {.transactional_id = name_}, kCallMs);
  const auto consumer = Join({.auto_commit = false});
  ASSERT_EQ(NextRange(*consumer), "0-499");
  ASSERT_TRUE(consumer->CommitTransaction(*producer, kCallMs).ok());
  EXPECT_EQ(NextRange(*consumer), "500-999");
  consumer->Rewind();
  EXPECT_EQ(NextRange(*consumer), "500-999");
  ASSERT_TRUE(consumer->Pause(where_).ok());
  EXPECT_TRUE(Poll(*consumer).empty());
  ASSERT_TRUE(consumer->Resume(where_).ok());
  EXPECT_EQ(NextRange(*consumer), "1000-1499");
  ASSERT_TRUE(consumer->Seek(where_, client::Start::Offset(7)).ok());
  EXPECT_EQ(NextRange(*consumer), "7-506");
}

TEST_F(BoundedPollTest, SingleRecordsComeAcrossMarkersAndAbortedTransactions) {
  const auto producer =
      *client::TransactionalProducer::Make(*client_, {.transactional_id = name_}, kCallMs);
  for (const std::string word : {"a", "aborted", "b"}) {
    producer->Send(name_, {.value = word + "1"}, nullptr, 0);
    std::promise<void> written;
    auto done = written.get_future();
    producer->Send(
        name_, {.value = word + "2"},
        [written = std::move(written)](const Result<client::Delivery>&) mutable {
          written.set_value();
        },
        0);
    done.wait();
    ASSERT_TRUE((word == "aborted" ? producer->Abort(kCallMs) : producer->Commit(kCallMs)).ok());
  }
  const auto consumer = Join({.max_poll_records = 1});
  for (const char* range : {"a1-a1", "a2-a2", "b1-b1"}) EXPECT_EQ(NextRange(*consumer), range);
  ASSERT_TRUE(consumer->Close(kCallMs).ok());
  EXPECT_EQ(NextRange(*Join({})), "b2-b2");
}

TEST_F(BoundedPollTest, APlainConsumerIsBoundedOnRequestAndABoundBelowOneIsRefused) {
  WriteBatch(1'000);
  client::Consumer consumer(*client_, {});
  consumer.Assign(where_, 0);
  EXPECT_EQ(consumer.PollAtMost(3, kCallMs)->next_offset, 3);
  EXPECT_EQ(consumer.Poll(kCallMs)->records.size(), 997U);
  EXPECT_EQ(consumer.PollAtMost(0, 0).error().message, "max_records is 0; it must be 1 or more");
  const auto refused = client::GroupConsumer::Make(
      *client_, {.group = name_, .topics = {name_}, .max_poll_records = -1});
  EXPECT_EQ(refused.error().message, "max_poll_records is -1; it must be 1 or more");
}

}  // namespace
}  // namespace jangada::integration
