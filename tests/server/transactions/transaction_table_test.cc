// The rules of a transactional id: every transition, each repeated.
#include "server/transactions/transaction_table.h"

#include <gtest/gtest.h>

#include <functional>

#include "tests/server/transactions/transactions_cluster.h"

namespace jangada::server::transactions::testing {
namespace {

constexpr GroupId kPartition{5};

class TableTest : public ::testing::Test {
 protected:
  /// Each command passes through its encoding, and the table through a checkpoint.
  std::optional<ErrorCode> Apply(const Command& command) {
    EXPECT_EQ(DecodeCommand(EncodeCommand(command).view()).value(), command);
    const Status verdict = table_.Apply(command, {1, ++index_});
    TransactionTable restored;
    EXPECT_TRUE(restored.Restore(table_.Encode().view()).ok());
    EXPECT_EQ(restored, table_);
    return CodeOf(verdict);
  }
  Subject About() { return {.transactional_id = "x", .spare_producer_id = ++spare_}; }
  auto Init(std::optional<ProducerIdentity> current = {}) {
    return Apply(InitCommand{About(), 1000, current});
  }
  auto Add(ProducerIdentity producer) { return Apply(AddCommand{About(), producer, {kPartition}}); }
  auto End(ProducerIdentity producer, bool commit, bool v2 = true) {
    return Apply(EndCommand{About(), producer, commit, v2});
  }
  auto TimeOut() {
    return Apply(AbortCommand{About(), kept().ongoing.value_or(Transaction()).number});
  }
  const KeptId& kept() const { return *table_.Find("x"); }
  ProducerIdentity Open() {
    EXPECT_EQ(Init(), kOk);
    EXPECT_EQ(Add(kept().producer), kOk);
    return kept().producer;
  }
  void RaiseTo(int16_t epoch) {
    table_ = {};
    Init();
    while (kept().producer.epoch < epoch) {
      ASSERT_TRUE(table_.Apply(InitCommand{About(), 1000}, {1, ++index_}).ok());
    }
  }

  static constexpr std::optional<ErrorCode> kOk = std::nullopt;
  TransactionTable table_;
  uint64_t index_ = 0;
  int64_t spare_ = 100;
};

TEST_F(TableTest, ARepeatedEndGetsItsFirstAnswerAndLeavesTheNextTransactionAlone) {
  for (const bool commit : {true, false}) {
    const ProducerIdentity first = Open();
    ASSERT_EQ(End(first, commit), kOk);
    ASSERT_EQ(Add(kept().producer), kOk);
    const KeptId before = kept();
    EXPECT_EQ(End(first, commit), kOk);
    EXPECT_EQ(End(first, !commit), ErrorCode::kInvalidTransactionState);
    EXPECT_EQ(Add(first), ErrorCode::kProducerFenced);
    EXPECT_EQ(kept(), before);
  }
}

TEST_F(TableTest, AnOldClientKeepsItsEpochAndCannotEndWhatDidNotBegin) {
  Init();
  const ProducerIdentity producer = kept().producer;
  EXPECT_EQ(End(producer, true, false), ErrorCode::kInvalidTransactionState);
  ASSERT_EQ(Add(producer), kOk);
  ASSERT_EQ(End(producer, false, false), kOk);
  EXPECT_EQ(End(producer, false, false), kOk);
  EXPECT_EQ(End(producer, true, false), ErrorCode::kInvalidTransactionState);
  EXPECT_EQ(End(producer, true, true), ErrorCode::kInvalidTransactionState) << "it was aborted";
  EXPECT_EQ(kept().producer, producer);
  ASSERT_EQ(kept().decided.size(), 1U);
  EXPECT_EQ(kept().decided.front().marker, producer);
}

TEST_F(TableTest, AnAbortRaisesTheEpochAlsoWhereNothingIsOngoing) {
  Init();
  const ProducerIdentity producer = kept().producer;
  ASSERT_EQ(End(producer, false), kOk);
  EXPECT_EQ(Add(producer), ErrorCode::kProducerFenced) << "its first batch was late";
  EXPECT_FALSE(kept().IsOpen());
}

TEST_F(TableTest, ANewProducerAbortsWhatIsOngoingAndFencesTheOldOneForGood) {
  const ProducerIdentity old = Open();
  ASSERT_EQ(Init(), kOk);
  ASSERT_EQ(kept().decided.size(), 1U);
  EXPECT_FALSE(kept().decided.front().commit);
  EXPECT_EQ(Add(old), ErrorCode::kProducerFenced);
  EXPECT_EQ(End(old, true), ErrorCode::kProducerFenced);
  EXPECT_EQ(End(old, false), ErrorCode::kProducerFenced);
  EXPECT_EQ(Init(old), ErrorCode::kProducerFenced);
}

TEST_F(TableTest, AProducerWhoseTransactionTimedOutMayGoOn) {
  const ProducerIdentity slow = Open();
  ASSERT_EQ(TimeOut(), kOk);
  const ProducerIdentity next = kept().producer;
  EXPECT_EQ(Add(slow), ErrorCode::kTransactionAborted);
  for (const bool v2 : {true, false}) {
    EXPECT_EQ(End(slow, true, v2), ErrorCode::kTransactionAborted);
    EXPECT_EQ(End(slow, false, v2), kOk);
  }
  EXPECT_EQ(Init(slow), kOk);
  EXPECT_EQ(kept().producer, next);
  EXPECT_EQ(Add(next), kOk);
}

TEST_F(TableTest, ALateTimeOutHitsNoLaterTransaction) {
  const ProducerIdentity first = Open();
  const AbortCommand late{About(), kept().ongoing.value_or(Transaction()).number};
  ASSERT_EQ(End(first, true, false), kOk);
  ASSERT_EQ(Add(first), kOk);
  EXPECT_EQ(Apply(late), ErrorCode::kInvalidTransactionState);
  EXPECT_TRUE(kept().ongoing.has_value());
}

TEST_F(TableTest, EveryTransitionGivesANewIdWhenTheEpochsRunOut) {
  using Transition = std::function<std::optional<ErrorCode>(ProducerIdentity)>;
  const std::vector<Transition> transitions = {
      [&](ProducerIdentity producer) { return End(producer, true); },
      [&](ProducerIdentity producer) { return End(producer, false); },
      [&](ProducerIdentity producer) { return Init(producer); },
      [&](ProducerIdentity producer) { return kept().ongoing ? TimeOut() : Init(producer); }};
  for (const Transition& transition : transitions) {
    RaiseTo(kLastEpoch - 1);
    for (const int epoch_after : {int{kLastEpoch}, 0, 1}) {
      const ProducerIdentity before = kept().producer;
      ASSERT_EQ(Add(before), kOk);
      ASSERT_EQ(transition(before), kOk);
      const KeptId after = kept();
      EXPECT_EQ(after.producer.epoch, epoch_after);
      EXPECT_EQ(after.producer.producer_id != before.producer_id, epoch_after == 0);
      EXPECT_EQ(after.decided.back().marker.producer_id, before.producer_id);
      EXPECT_EQ(after.decided.back().marker.epoch, before.epoch + 1);
      EXPECT_EQ(transition(before), kOk);
      EXPECT_EQ(kept(), after) << "the repetition changes nothing";
    }
  }
}

TEST_F(TableTest, WithoutASpareIdTheLastEpochDecidesNothing) {
  RaiseTo(kLastEpoch);
  ASSERT_EQ(Add(kept().producer), kOk);
  EXPECT_EQ(Apply(EndCommand{{.transactional_id = "x"}, kept().producer, true, true}),
            ErrorCode::kUnavailable);
  EXPECT_TRUE(kept().ongoing.has_value());
}

TEST_F(TableTest, WhatAnIdKeepsIsBounded) {
  Init();
  for (size_t i = 0; i < kMaxDecided; ++i) {
    ASSERT_EQ(Add(kept().producer), kOk);
    ASSERT_EQ(End(kept().producer, true), kOk);
  }
  EXPECT_EQ(Add(kept().producer), ErrorCode::kThrottled);
  ASSERT_EQ(Apply(CompleteCommand{{{"x", {1, index_}}}}), kOk);

  AddCommand many{About(), kept().producer, {}};
  for (size_t i = kMaxParticipants; i > 0; --i) many.participants.emplace_back(100 + i);
  ASSERT_EQ(Apply(many), kOk);
  EXPECT_EQ(Apply(many), kOk) << "they are there already";
  EXPECT_EQ(Add(kept().producer), ErrorCode::kFailedPrecondition);
}

TEST_F(TableTest, ADeferredDecisionOutlivesItsIdAndGoesWithItsLastParticipant) {
  constexpr GroupId kOther{6};
  const ProducerIdentity producer = Open();
  ASSERT_EQ(Apply(AddCommand{About(), producer, {kOther, GroupId(7)}}), kOk);
  const TransactionNumber number = kept().ongoing.value_or(Transaction()).number;
  const DeferCommand defer{{{"x", number, {kPartition, kOther}}}};
  Apply(defer);
  EXPECT_TRUE(table_.deferred().empty()) << "it is not decided";
  ASSERT_EQ(End(producer, true), kOk);
  Apply(defer);
  Apply(ExpireCommand{{{"x", 0}}});
  ASSERT_TRUE(table_.ids().empty());
  EXPECT_TRUE(table_.FindDecided("x", number)->commit);

  Apply(DeferCommand{{{"x", number, {kOther}}}});
  EXPECT_FALSE(table_.IsDeferredIn("x", {kPartition}));
  EXPECT_TRUE(table_.IsDeferredIn("x", {kPartition, kOther}));
  Apply(DeferCommand{{{"x", number, {}}}});
  Apply(defer);
  EXPECT_EQ(table_, TransactionTable()) << "a late command brings nothing back";
}

TEST_F(TableTest, OnlyAnIdThatIsStillIdleExpires) {
  const ProducerIdentity producer = Open();
  Apply(ExpireCommand{{{"x", 0}}});
  ASSERT_EQ(Apply(EndCommand{{.transactional_id = "x", .at_ms = 7}, producer, true, false}), kOk);
  Apply(CompleteCommand{{{"x", {1, index_}}}});
  Apply(ExpireCommand{{{"x", 0}}});
  ASSERT_EQ(table_.ids().size(), 1U);
  Apply(ExpireCommand{{{"x", 7}}});
  EXPECT_EQ(table_.bytes(), 0U);
  EXPECT_EQ(Add(producer), ErrorCode::kUnknownProducer);
}

TEST_F(TableTest, AFenceEndsEveryEpochThatASurvivingProducerMayHave) {
  const ProducerIdentity known = Open();
  ASSERT_EQ(Apply(FenceCommand()), kOk);
  ASSERT_EQ(kept().decided.size(), 1U);
  EXPECT_FALSE(kept().decided.front().commit);
  const auto expect_fenced = [&] {
    for (const int16_t epoch : {known.epoch, int16_t{1}, int16_t{2}, kLastEpoch}) {
      const ProducerIdentity survivor{known.producer_id, epoch};
      EXPECT_EQ(End(survivor, true), ErrorCode::kProducerFenced) << epoch;
      EXPECT_EQ(Add(survivor), ErrorCode::kProducerFenced) << epoch;
      EXPECT_EQ(Init(survivor), ErrorCode::kProducerFenced) << epoch;
    }
  };
  expect_fenced();
  EXPECT_NE(Open().producer_id, known.producer_id);
  expect_fenced();
}

TEST_F(TableTest, AnIdCountsForTheUserThatTookItLast) {
  ASSERT_EQ(Apply(OwnedInitCommand{{About(), 1000, {}}, "User:alice"}), kOk);
  Open();
  EXPECT_EQ(table_.shares().HeldBy("User:alice"), table_.bytes());
  ASSERT_EQ(Apply(OwnedInitCommand{{About(), 1000, {}}, "User:bob"}), kOk);
  EXPECT_EQ(table_.shares().HeldBy("User:alice"), 0U);
  EXPECT_EQ(table_.shares().HeldBy("User:bob"), table_.bytes());
}

TEST_F(TableTest, EachRestoreFencesOnce) {
  Random random(1);
  for (int restores = 0; restores < 2; ++restores) {
    const FenceCommand fence{Uuid::Make(random)};
    const ProducerIdentity before = Open();
    ASSERT_EQ(Apply(fence), kOk);
    EXPECT_EQ(End(before, true), ErrorCode::kProducerFenced);
    const ProducerIdentity after = Open();
    ASSERT_EQ(Apply(fence), kOk);
    EXPECT_EQ(End(after, true), kOk);
  }
}

TEST_F(TableTest, BytesThatNoVersionWroteAreRefused) {
  Open();
  const std::string state(table_.Encode().view());
  const std::string command(EncodeCommand(AddCommand{About(), {1, 2}, {kPartition}}).view());
  for (size_t size = 1; size < state.size(); ++size) {
    EXPECT_EQ(CodeOf(table_.Restore(state.substr(0, size))), ErrorCode::kDataCorrupt);
  }
  for (size_t size = 0; size < command.size(); ++size) {
    EXPECT_EQ(CodeOf(DecodeCommand(command.substr(0, size))), ErrorCode::kDataCorrupt);
  }
  EXPECT_EQ(CodeOf(table_.Restore("\x7e" + state.substr(1))), ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(CodeOf(DecodeCommand("\x02\x7e")), ErrorCode::kUnsupportedVersion);
}

}  // namespace
}  // namespace jangada::server::transactions::testing
