// Transactions of the library against a cluster in memory, with answers of the coordinator that get
// lost; and what consumers see of them.
#include "jangada/transactional_producer.h"

#include <atomic>
#include <vector>

#include "client/core.h"
#include "tests/client/client_fixture.h"

namespace jangada::client {
namespace {

using Texts = std::vector<std::string>;

constexpr int64_t kShortMs = 300;

/// Passes calls on, and may lose or forge the answers to End.
class LossyWire final : public TransactionWire {
 public:
  explicit LossyWire(std::unique_ptr<TransactionWire> real) : real_(std::move(real)) {}

  Reply<ProducerIdentity> End(const CallTarget& target, const TransactionIdentity& transaction,
                              bool commit) override {
    if (forgets_id) return Failure{.error = {ErrorCode::kUnknownProducer, "forgotten"}};
    if (!loses_answers) return real_->End(target, transaction, commit);
    real_->End({target.node, kCallTimeoutMs}, transaction, commit);
    return Failure{.error = {ErrorCode::kUnavailable, "the connection broke"},
                   .fate_unknown = true,
                   .retriable = true,
                   .disconnected = true};
  }
  Reply<ProducerIdentity> Init(const CallTarget& target,
                               const TransactionOptions& options) override {
    forgets_id = false;
    return real_->Init(target, options);
  }
  Reply<Nothing> CommitOffsets(const CallTarget& target, const TransactionIdentity& transaction,
                               const OffsetsOfGroup& offsets) override {
    return real_->CommitOffsets(target, transaction, offsets);
  }

  std::atomic<bool> loses_answers = false;
  std::atomic<bool> forgets_id = false;

 private:
  const std::unique_ptr<TransactionWire> real_;
};

std::optional<ErrorCode> CodeOf(const Status& status) {
  return status.ok() ? std::nullopt : std::optional(status.error().code);
}

class TransactionTest : public ClientTest {
 protected:
  void SetUp() override {
    ClientTest::SetUp();
    auto wire = std::make_unique<LossyWire>(std::move(client_->core().transactions));
    wire_ = wire.get();
    client_->core().transactions = std::move(wire);
    CreateTopic("t", 1, NodeId(1));
    producer_ = NewProducer();
  }

  void TearDown() override {
    producer_.reset();
    ClientTest::TearDown();
  }

  std::unique_ptr<TransactionalProducer> NewProducer() {
    return *TransactionalProducer::Make(*client_, {.transactional_id = "id", .producer = kQuick},
                                        3 * kCallTimeoutMs);
  }

  /// Returns when the record is acknowledged or has failed.
  Status Write(const std::string& value, const std::string& topic = "t") {
    Deliveries deliveries;
    producer_->Send(topic, {.value = value}, deliveries.For(0));
    EXPECT_TRUE(deliveries.Await(1));
    TRY(deliveries.results().at(0));
    return {};
  }

  std::optional<ErrorCode> Commit() { return CodeOf(producer_->Commit(kCallTimeoutMs)); }
  std::optional<ErrorCode> Abort() { return CodeOf(producer_->Abort(kCallTimeoutMs)); }

  OffsetAnswer EndOf(const std::string& topic) {
    const OffsetQuery query{.where = {topic, 0}, .at = OffsetQuery::At::kLatest};
    return client_->ListOffsets({query}, kCallTimeoutMs)->front();
  }

  /// All of the topic, once no transaction is open in it.
  Texts Read(const std::string& topic = "t", Isolation isolation = Isolation::kReadCommitted) {
    OffsetAnswer end;
    EXPECT_TRUE(Eventually([&] {
      end = EndOf(topic);
      return end.last_stable_offset == end.offset;
    }));
    Consumer consumer(*client_, {.isolation = isolation});
    consumer.Assign({topic, 0}, 0);
    Texts values;
    EXPECT_TRUE(Eventually([&] {
      const ConsumedRecords polled = *consumer.Poll(10);
      for (const Record& record : polled.records) values.push_back(record.value.value_or(""));
      return consumer.Position({topic, 0}) >= end.offset;
    }));
    return values;
  }

  /// Commits "lost", whose answers do not arrive.
  void CommitInDoubt() {
    ASSERT_TRUE(Write("lost").ok());
    wire_->loses_answers = true;
    EXPECT_EQ(CodeOf(producer_->Commit(kShortMs)), ErrorCode::kTimeout);
    wire_->loses_answers = false;
  }

  LossyWire* wire_ = nullptr;
  std::unique_ptr<TransactionalProducer> producer_;
};

TEST_F(TransactionTest, RecordsOfSeveralTopicsAndOffsetsTakeEffectTogetherOrNotAtAll) {
  CreateTopic("u", 1, NodeId(2));
  Texts committed;
  for (int i = 0; i < 30; ++i) {
    const std::string value = std::to_string(i);
    if (i % 2 == 0) {
      ASSERT_TRUE(Write(value).ok());
    } else {
      producer_->Send("t", {.value = value});
    }
    producer_->Send("u", {.value = value});
    producer_->AddOffsets({.group = "g"}, {{{"t", 0}, i}});
    const bool commits = i % 3 != 2;
    ASSERT_EQ(commits ? Commit() : Abort(), std::nullopt) << i;
    if (commits) committed.push_back(value);
    EXPECT_EQ(std::to_string(client_->CommittedOffsets("g", kCallTimeoutMs)->at({"t", 0})),
              committed.back());
  }
  EXPECT_EQ(Read("t"), committed);
  EXPECT_EQ(Read("u"), committed);
  EXPECT_GE(Read("t", Isolation::kReadUncommitted).size(), committed.size() + 5);
  EXPECT_EQ(Commit(), std::nullopt) << "an empty transaction";
}

TEST_F(TransactionTest, ATransactionGoesOnAcrossLeadersWithoutLossOrRepeat) {
  Texts sent;
  for (int i = 0; i < 1000; ++i) {
    sent.push_back(std::to_string(i));
    producer_->Send("t", {.value = sent.back()});
    if (i % 300 == 299) SetLeader(At("t", 0), NodeId((i / 300 + 1) % 3 + 1));
  }
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), sent);
}

TEST_F(TransactionTest, AfterAFailedRecordOnlyAnAbortLetsTheProducerGoOn) {
  ASSERT_TRUE(Write("before").ok());
  producer_->Send("t", {.value = std::string(2 << 20, 'x')});
  EXPECT_EQ(Commit(), ErrorCode::kRecordTooLarge);
  EXPECT_EQ(CodeOf(Write("after")), ErrorCode::kTransactionAborted);
  EXPECT_EQ(Commit(), ErrorCode::kRecordTooLarge);
  ASSERT_EQ(Abort(), std::nullopt);
  producer_->Send("t", {.value = "next"});
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), Texts{"next"});
}

TEST_F(TransactionTest, ACommitWaitsForRecordsWithoutALeaderAndAnAbortDoesNot) {
  SetLeader(At("t", 0), std::nullopt);
  Deliveries deliveries;
  producer_->Send("t", {.value = "stuck"}, deliveries.For(0));
  EXPECT_EQ(CodeOf(producer_->Commit(kShortMs)), ErrorCode::kTimeout);
  ASSERT_EQ(Abort(), std::nullopt);
  EXPECT_EQ(deliveries.results().at(0).error().code, ErrorCode::kTransactionAborted);
  producer_->Send("t", {.value = "patient"});
  SetLeader(At("t", 0), NodeId(2));
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), Texts{"patient"});
}

TEST_F(TransactionTest, WhatACallbackSendsBelongsToTheTransactionThatIsBeingCommitted) {
  producer_->Send("t", {.value = "first"},
                  [&](const Result<Delivery>&) { producer_->Send("t", {.value = "second"}); });
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), (Texts{"first", "second"}));
}

TEST_F(TransactionTest, ACommitOfUnknownFateIsRepeatedAndNeverTakenForAnAbort) {
  CommitInDoubt();
  EXPECT_EQ(Abort(), ErrorCode::kInvalidTransactionState);
  EXPECT_EQ(CodeOf(Write("too early")), ErrorCode::kInvalidTransactionState);
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Commit(), ErrorCode::kInvalidTransactionState) << "it would lack the refused record";
  ASSERT_EQ(Abort(), std::nullopt);
  producer_->Send("t", {.value = "next"});
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), (Texts{"lost", "next"}));
}

TEST_F(TransactionTest, AnAbortOfUnknownFateCannotBecomeACommit) {
  ASSERT_TRUE(Write("aborted").ok());
  wire_->loses_answers = true;
  EXPECT_EQ(CodeOf(producer_->Abort(kShortMs)), ErrorCode::kTimeout);
  wire_->loses_answers = false;
  EXPECT_EQ(Commit(), ErrorCode::kTransactionAborted);
  ASSERT_EQ(Abort(), std::nullopt);
  EXPECT_EQ(Read(), Texts{});
}

TEST_F(TransactionTest, FencingIsFinal) {
  ASSERT_TRUE(Write("fenced").ok());
  const auto newer = NewProducer();
  EXPECT_EQ(Commit(), ErrorCode::kProducerFenced);
  EXPECT_EQ(Abort(), ErrorCode::kProducerFenced);
  EXPECT_EQ(CodeOf(Write("later")), ErrorCode::kProducerFenced);
  newer->Send("t", {.value = "newer"});
  ASSERT_TRUE(newer->Commit(kCallTimeoutMs).ok());
  EXPECT_EQ(Read(), Texts{"newer"});
}

TEST_F(TransactionTest, WhoIsFencedAfterALostAnswerIsToldThatItMayHaveCommitted) {
  CommitInDoubt();
  const auto newer = NewProducer();
  const Status committed = producer_->Commit(kCallTimeoutMs);
  ASSERT_EQ(CodeOf(committed), ErrorCode::kProducerFenced);
  EXPECT_NE(committed.error().message.find("may have been committed"), std::string::npos);
  EXPECT_EQ(Abort(), ErrorCode::kProducerFenced);
  EXPECT_EQ(Read(), Texts{"lost"});
}

TEST_F(TransactionTest, AProducerWhoseIdWasForgottenGoesOnAfterAnAbort) {
  wire_->forgets_id = true;
  EXPECT_EQ(Commit(), ErrorCode::kUnknownProducer);
  ASSERT_EQ(Abort(), std::nullopt);
  producer_->Send("t", {.value = "again"});
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), Texts{"again"});
}

TEST_F(TransactionTest, AnOperatorSeesAndAbortsWhatHoldsReadersBack) {
  ASSERT_TRUE(Write("held").ok());
  const TransactionListView listed = *client_->ListTransactions({}, kCallTimeoutMs);
  ASSERT_EQ(listed.transactions.size(), 1U);
  const TransactionView& open = listed.transactions.front();
  EXPECT_EQ(open.state, TransactionState::kOngoing);
  EXPECT_EQ(open.partitions, (std::vector<TopicPartition>{{"t", 0}}));
  EXPECT_EQ(EndOf("t").last_stable_offset, 0);
  EXPECT_EQ(CodeOf(client_->AbortTransaction("id", open.start_ms + 1, kCallTimeoutMs)),
            ErrorCode::kFailedPrecondition);
  ASSERT_TRUE(client_->AbortTransaction("id", std::nullopt, kCallTimeoutMs).ok());
  EXPECT_EQ(Commit(), ErrorCode::kTransactionAborted);
  ASSERT_EQ(Abort(), std::nullopt);
  producer_->Send("t", {.value = "again"});
  ASSERT_EQ(Commit(), std::nullopt);
  EXPECT_EQ(Read(), Texts{"again"});
  EXPECT_EQ(client_->DescribeTransaction("other", kCallTimeoutMs).error().code,
            ErrorCode::kNotFound);
}

TEST_F(TransactionTest, OffsetsOfSomebodyWhoIsNoMemberAnyMoreFailTheCommit) {
  producer_->Send("t", {.value = "of a zombie"});
  producer_->AddOffsets({.group = "g", .member_id = "gone", .generation = 3}, {{{"t", 0}, 7}});
  EXPECT_EQ(Commit(), ErrorCode::kFailedPrecondition);
  ASSERT_EQ(Abort(), std::nullopt);
  EXPECT_EQ(Read(), Texts{});
  EXPECT_TRUE(client_->CommittedOffsets("g", kCallTimeoutMs)->empty());
}

TEST_F(TransactionTest, AProducerThatEndsAbortsWhatIsOpen) {
  ASSERT_TRUE(Write("left open").ok());
  producer_.reset();
  EXPECT_EQ(Read(), Texts{});
}

TEST_F(TransactionTest, APollDoesNotComeBackEmptyFromAnswersThatHoldOnlyAbortedRecords) {
  for (int i = 0; i < 200; ++i) producer_->Send("t", {.value = std::string(300, 'x')});
  ASSERT_TRUE(Write("the last aborted one").ok());
  ASSERT_EQ(Abort(), std::nullopt);
  producer_->Send("t", {.value = "committed"});
  ASSERT_EQ(Commit(), std::nullopt);
  Consumer consumer(*client_, {.fetch_bytes = 1});  // a batch at a time
  consumer.Assign({"t", 0}, 0);
  const ConsumedRecords polled = *consumer.Poll(3 * kCallTimeoutMs);
  ASSERT_EQ(polled.records.size(), 1U);
  EXPECT_EQ(polled.records.front().offset, 202);
  EXPECT_GT(polled.next_offset, 202);
}

TEST_F(TransactionTest, WrongOptionsAreRefused) {
  for (const TransactionOptions& options : std::vector<TransactionOptions>{
           {},
           {.transactional_id = "\xff"},
           {.transactional_id = "a", .transaction_timeout_ms = 0},
           {.transactional_id = "a", .transaction_timeout_ms = 900'001},
           {.transactional_id = "a", .transaction_timeout_ms = int64_t{1} << 32},
           {.transactional_id = "a", .producer = {.idempotent = false}}}) {
    EXPECT_EQ(TransactionalProducer::Make(*client_, options, kCallTimeoutMs).error().code,
              ErrorCode::kInvalidArgument);
  }
}

}  // namespace
}  // namespace jangada::client
