// GroupConsumer: rebalances, callbacks, commits, transactions, and what it outlasts.
#include <algorithm>
#include <chrono>
#include <future>
#include <stdexcept>

#include "tests/integration/library_fixture.h"

namespace jangada::integration {
namespace {

using client::GroupConsumer;
using client::Start;
using client::TransactionalProducer;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;
using Partitions = std::vector<client::TopicPartition>;

/// Adds a word and the number of partitions to `story`.
client::RebalanceCallback Tell(std::string* story, const std::string& word) {
  return [story, word](GroupConsumer&, const Partitions& partitions) {
    *story += word + std::to_string(partitions.size()) + " ";
  };
}

class GroupConsumerTest : public LibraryTest {
 protected:
  /// A second member comes and goes. Returns what the callbacks told the first one.
  std::string HandOver(bool incremental) {
    std::string story;
    const auto first = Join({.incremental = incremental,
                             .on_assign = Tell(&story, "+"),
                             .on_revoke = Tell(&story, "-"),
                             .on_lost = Tell(&story, "lost")});
    Write(name_, 0, "a");
    Write(name_, 1, "b");
    EXPECT_THAT(Read(*first, 2), UnorderedElementsAre("a", "b"));
    const auto second = Join({.incremental = incremental});
    EXPECT_TRUE(Eventually([&] {
      EXPECT_THAT(Poll(*second), ElementsAre()) << "the first member has read that";
      EXPECT_THAT(Poll(*first), ElementsAre());
      return first->assignment().size() == 1 && second->assignment().size() == 1;
    }));
    const int32_t moved = second->assignment().at(0).partition;
    Write(name_, moved, "c");
    EXPECT_THAT(Read(*second, 1), ElementsAre("c"));
    EXPECT_TRUE(second->Close(kCallMs).ok());
    EXPECT_EQ(second->Poll(0).error().code, ErrorCode::kShuttingDown);
    Write(name_, moved, "d");
    EXPECT_THAT(Read(*first, 1), ElementsAre("d"));
    EXPECT_TRUE(first->Close(kCallMs).ok());
    EXPECT_EQ(Committed(moved), 3);
    return story;
  }

  void RestartStaticMember(bool incremental) {
    Write(name_, 0, "a");
    auto consumer = Join({.incremental = incremental, .instance_id = "one"});
    Read(*consumer, 1);
    const int32_t generation = consumer->membership().generation;
    ASSERT_TRUE(consumer->Close(kCallMs).ok());
    Write(name_, 0, "b");
    consumer = Join({.incremental = incremental, .instance_id = "one"});
    EXPECT_THAT(Read(*consumer, 1), ElementsAre("b"));
    EXPECT_EQ(consumer->membership().generation, generation);
  }

  std::unique_ptr<TransactionalProducer> NewProducer() {
    Create(name_ + "-out", 1);
    return *TransactionalProducer::Make(*client_, {.transactional_id = name_}, kCallMs);
  }

  /// Copies the next record, and leaves the transaction open.
  void Copy(GroupConsumer& consumer, TransactionalProducer& producer) {
    for (const std::string& value : Read(consumer, 1))
      producer.Send(name_ + "-out", {.value = value});
  }

  std::vector<std::string> Copies(size_t count) {
    client::Consumer reader(*client_, {});
    reader.AssignTopic(name_ + "-out", Start::Earliest());
    return Read(reader, count);
  }
};

TEST_F(GroupConsumerTest, ClassicMembersGiveUpAllPartitionsAndReadNothingTwice) {
  EXPECT_EQ(HandOver(false), "+2 -2 +1 -1 +2 -2 ");
}

TEST_F(GroupConsumerTest, IncrementalMembersGiveUpOnlyWhatMoves) {
  EXPECT_EQ(HandOver(true), "+2 -1 +1 -2 ");
}

TEST_F(GroupConsumerTest, WakeupEndsAPollThatWaitsOrTheNextOne) {
  const auto consumer = Join({});
  consumer->Wakeup();
  EXPECT_TRUE(consumer->Poll(INT64_MAX)->records.empty());
  Write(name_, 0, "a");
  Read(*consumer, 1);
  auto polled = std::async([&] { return consumer->Poll(INT64_MAX); });
  EXPECT_TRUE(Eventually([&] { return Committed(0) == 1; })) << "it commits while it waits";
  consumer->Wakeup();
  EXPECT_TRUE(polled.get()->records.empty());
}

TEST_F(GroupConsumerTest, ACallbackThatThrowsIsCalledAgainAndItsSeekHolds) {
  Write(name_, 0, "skipped");
  Write(name_, 0, "wanted");
  int calls = 0;
  const auto consumer = Join({.on_assign = [&](GroupConsumer& self, const Partitions&) {
    EXPECT_EQ(self.Poll(0).error().code, ErrorCode::kFailedPrecondition);
    if (++calls > 1) return;
    EXPECT_TRUE(self.Seek({name_, 0}, Start::Offset(1)).ok());
    throw std::runtime_error("the database is away");
  }});
  EXPECT_THROW((void)consumer->Poll(kCallMs), std::runtime_error);
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("wanted"));
  EXPECT_EQ(calls, 2);
  consumer->Rewind();
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("wanted")) << "nothing was committed since";
}

TEST_F(GroupConsumerTest, TheEndIsTheEndAtTheTimeOfTheAssignment) {
  Write(name_, 0, "before");
  const auto consumer = Join({.start = Start::Latest(),
                              .auto_commit = false,
                              .on_assign = [&](GroupConsumer& self, const Partitions&) {
                                EXPECT_EQ(self.Position({name_, 0}), 1);
                                Write(name_, 0, "after");
                              }});
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("after"));
  consumer->Rewind();
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("after")) << "not the end as it is now";
}

TEST_F(GroupConsumerTest, APollReturnsTheSmallAnswersThatWereReadAheadTogether) {
  const auto consumer = Join({});
  Write(name_, 0, "first");
  Read(*consumer, 1);
  // Each record comes in an answer of its own, and the program polls once for five of them.
  int64_t end = 1;
  EXPECT_TRUE(Eventually([&] {
    for (int i = 0; i < 5; ++i, ++end) Write(name_, 0, "more");
    const client::ConsumedRecords polled = consumer->Poll(kCallMs).value();
    return polled.next_offset >= end - 1;
  })) << "it stays at "
      << consumer->Position({name_, 0}).value_or(-1) << " of " << end;
}

TEST_F(GroupConsumerTest, AMemberThatLosesAPartitionBeforeItsFirstCommitGoesBackToItsFirstEnd) {
  const auto producer = NewProducer();
  Write(name_, 0, "before");
  const auto consumer =
      Join({.start = Start::Latest(), .auto_commit = false, .max_poll_interval_ms = 2'000});
  EXPECT_TRUE(
      Eventually([&] { return Poll(*consumer).empty() && consumer->Position({name_, 0}); }));
  Write(name_, 0, "a");
  Copy(*consumer, *producer);
  EXPECT_TRUE(Eventually([&] { return client_->DescribeGroup(name_, kCallMs)->members.empty(); }));
  EXPECT_EQ(consumer->CommitTransaction(*producer, kCallMs).error().code,
            ErrorCode::kTransactionAborted);
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("a"));
}

TEST_F(GroupConsumerTest, PartitionsThatAreYoungerThanTheConsumerAreReadFromTheirBeginning) {
  const std::string later = name_ + "-later";
  const std::string replaced = name_ + "-replaced";
  Create(replaced, 1);
  Write(name_, 0, "before");
  Write(replaced, 0, "before");
  std::unique_ptr<client::Client> consumers_client;
  const auto consumer = Join({.topics = {name_, later, replaced}, .start = Start::Latest()});
  EXPECT_TRUE(
      Eventually([&] { return Poll(*consumer).empty() && consumer->Position({name_, 0}); }));
  ASSERT_TRUE(client_->CreatePartitions(name_, 3, kCallMs).ok());
  Create(later, 1);
  ASSERT_TRUE(client_->DeleteTopic(replaced, kCallMs).ok());
  Create(replaced, 1);
  consumers_client = std::exchange(client_, ClientOf(*cluster_));  // it knows the new partitions
  Write(name_, 2, "grown");
  Write(later, 0, "later");
  Write(replaced, 0, "replaced");
  EXPECT_THAT(Read(*consumer, 3), UnorderedElementsAre("grown", "later", "replaced"));
  EXPECT_THAT(warnings(), HasSubstr("'" + replaced + "' was deleted and created again"));
}

TEST_F(GroupConsumerTest, WithoutCloseTheLastPollsRecordsAreNotDone) {
  auto consumer = Join({});
  Write(name_, 0, "done");
  Read(*consumer, 1);
  Write(name_, 0, "in hand");
  Read(*consumer, 1);
  consumer.reset();
  EXPECT_EQ(Committed(0), 1);
}

TEST_F(GroupConsumerTest, AMissingOrDeletedTopicStopsOnlyItself) {
  const std::string other = name_ + "-other";
  const auto consumer = Join({.topics = {name_, other}, .incremental = true});
  EXPECT_TRUE(Eventually([&] { return Poll(*consumer).empty() && !warnings().empty(); }));
  EXPECT_THAT(warnings(), HasSubstr("there is no topic '" + other + "'"));
  Create(other, 1);
  Write(other, 0, "old");
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("old"));
  ASSERT_TRUE(consumer->Commit(kCallMs).ok());
  ASSERT_TRUE(client_->DeleteTopic(other, kCallMs).ok());
  Write(name_, 0, "meanwhile");
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("meanwhile"));
  Create(other, 1);
  Write(other, 0, "new");
  EXPECT_THAT(Read(*consumer, 1), ::testing::Contains("new")) << "from the new topic's start";
}

TEST_F(GroupConsumerTest, AnOffsetThatIsGoneIsReportedUntilASeekAndStopsOnlyItsPartition) {
  Write(name_, 0, "deleted");
  Write(name_, 0, "kept");
  ASSERT_TRUE(client_->CommitOffsets(name_, {{{name_, 0}, 0}}, kCallMs).ok());
  ASSERT_TRUE(client_->DeleteRecords({name_, 0}, 1, kCallMs).ok());
  Write(name_, 1, "other");
  const auto consumer = Join({});
  int errors = 0;
  size_t records = 0;
  EXPECT_TRUE(Eventually([&] {
    const auto polled = consumer->Poll(10);
    errors += !polled.ok() && polled.error().code == ErrorCode::kOffsetOutOfRange;
    records += polled.ok() ? polled->records.size() : 0;
    return errors >= 2 && records == 1;
  }));
  ASSERT_TRUE(consumer->Pause({name_, 0}).ok());
  ASSERT_TRUE(consumer->Seek({name_, 0}, Start::Earliest()).ok());
  Write(name_, 1, "while paused");
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("while paused"));
  ASSERT_TRUE(consumer->Resume({name_, 0}).ok());
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("kept"));
}

TEST_F(GroupConsumerTest, AStaticMemberComesBackWithoutARebalance) { RestartStaticMember(false); }

TEST_F(GroupConsumerTest, AnIncrementalStaticMemberComesBackWithoutARebalance) {
  RestartStaticMember(true);
}

TEST_F(GroupConsumerTest, AMemberThatDoesNotPollLosesItsPartitionsAndItsTransaction) {
  const auto producer = NewProducer();
  std::string story;
  const auto consumer =
      Join({.auto_commit = false, .max_poll_interval_ms = 2'000, .on_lost = Tell(&story, "lost")});
  Write(name_, 0, "a");
  Copy(*consumer, *producer);
  EXPECT_TRUE(Eventually([&] { return client_->DescribeGroup(name_, kCallMs)->members.empty(); }));
  EXPECT_EQ(consumer->Commit(kCallMs).error().code, ErrorCode::kFailedPrecondition);
  EXPECT_EQ(consumer->CommitTransaction(*producer, kCallMs).error().code,
            ErrorCode::kTransactionAborted);
  Copy(*consumer, *producer);
  EXPECT_THAT(story, ::testing::StartsWith("lost2 "));
  EXPECT_THAT(warnings(), HasSubstr("raise max_poll_interval_ms"));
  EXPECT_TRUE(consumer->CommitTransaction(*producer, kCallMs).ok());
  EXPECT_THAT(Copies(1), ElementsAre("a"));
}

TEST_F(GroupConsumerTest, ATransactionWithRecordsOfARevokedPartitionIsAborted) {
  const auto producer = NewProducer();
  const auto first = Join({.auto_commit = false, .incremental = true});
  Write(name_, 0, "a");
  Copy(*first, *producer);
  Write(name_, 1, "b");
  Copy(*first, *producer);
  const auto second = Join({.auto_commit = false, .incremental = true});
  EXPECT_TRUE(Eventually([&] {
    (void)second->Poll(0);
    return Poll(*first).empty() && first->assignment().size() == 1;
  }));
  EXPECT_EQ(first->CommitTransaction(*producer, kCallMs).error().code,
            ErrorCode::kTransactionAborted);
  EXPECT_THAT(Read(*first, 1), ElementsAre(first->assignment().at(0).partition == 0 ? "a" : "b"));
}

TEST_F(GroupConsumerTest, AProgramMayAddOffsetsItselfAndRewindAfterAnAbort) {
  const auto producer = NewProducer();
  const auto consumer = Join({.auto_commit = false});
  Write(name_, 0, "a");
  Copy(*consumer, *producer);
  EXPECT_FALSE(consumer->membership().member_id.empty());
  producer->AddOffsets(consumer->membership(), {{{name_, 0}, 1}});
  ASSERT_TRUE(producer->Commit(kCallMs).ok());
  Write(name_, 0, "b");
  Copy(*consumer, *producer);
  ASSERT_TRUE(producer->Abort(kCallMs).ok());
  consumer->Rewind();
  Copy(*consumer, *producer);
  ASSERT_TRUE(consumer->CommitTransaction(*producer, kCallMs).ok());
  EXPECT_THAT(Copies(2), ElementsAre("a", "b"));
  EXPECT_EQ(Committed(0), 2);
}

TEST_F(GroupConsumerTest, CommitsThatANodeHasNotAnsweredAreNotReportedAsNotDone) {
  const auto producer = NewProducer();
  const auto consumer = Join({.auto_commit = false});
  Write(name_, 0, "a");
  Copy(*consumer, *producer);
  cluster_->Pause(1);
  const Status plain = consumer->Commit(100);
  const Status in_transaction = consumer->CommitTransaction(*producer, 100);
  cluster_->Resume(1);
  EXPECT_EQ(plain.error().code, ErrorCode::kTimeout);
  EXPECT_EQ(in_transaction.error().code, ErrorCode::kTimeout);
  EXPECT_EQ(consumer->Poll(0).error().code, ErrorCode::kFailedPrecondition);
  EXPECT_TRUE(consumer->CommitTransaction(*producer, kCallMs).ok());
  EXPECT_THAT(Copies(1), ElementsAre("a"));
}

TEST_F(GroupConsumerTest, ItWaitsForAClusterThatStartsLaterAndSaysSo) {
  const auto later = NewNode();
  client_ = ClientOf(*later);
  // A first join that a slow node answers too late leaves a member behind, for one session.
  const auto consumer = Join({.session_timeout_ms = 9'000});
  EXPECT_TRUE(Eventually([&] { return Poll(*consumer).empty() && !warnings().empty(); }));
  EXPECT_THAT(warnings(), HasSubstr("goes on trying"));
  ASSERT_TRUE(later->StartAndServe());
  Create(name_, 1);
  Write(name_, 0, "a");
  EXPECT_THAT(Read(*consumer, 1), ElementsAre("a"));
}

TEST_F(GroupConsumerTest, WrongOptionsAreNamed) {
  const auto refusal = [&](client::GroupConsumerOptions options) {
    return GroupConsumer::Make(*client_, std::move(options)).error().message;
  };
  EXPECT_THAT(refusal({.topics = {"t"}}), HasSubstr("group must"));
  EXPECT_THAT(refusal({.group = "g"}), HasSubstr("topics must"));
  EXPECT_THAT(refusal({.group = "g", .topics = {"t"}, .start = Start::Offset(1)}),
              HasSubstr("Seek"));
  EXPECT_THAT(refusal({.group = "g", .topics = {"t"}, .session_timeout_ms = 45}),
              HasSubstr("session_timeout_ms is 45"));
  EXPECT_EQ(Join({.topics = {"no/name"}})->Poll(kCallMs).error().code, ErrorCode::kInvalidArgument);
  EXPECT_EQ(Join({})->CommitTransaction(*NewProducer(), 0).error().code,
            ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace jangada::integration
