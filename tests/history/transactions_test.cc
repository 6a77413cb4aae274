// Each anomaly of transactions has a history that is guilty of it and of nothing else, beside good
// histories that come close.
#include "tests/history/transactions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace jangada::history {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr Key kIn = 1;
constexpr Key kOut = 2;
constexpr bool kCommit = true;
constexpr bool kAbort = false;

/// Each transaction has a producer id that equals its number.
class TransactionCheckerTest : public testing::Test {
 protected:
  void Write(TransactionNumber number, Key key, const std::vector<Value>& values) {
    checker_.OnSends(number, values);
    checker_.OnBatch(key, values, number);
  }
  void AskToCommit(TransactionNumber number) { checker_.OnAsksToCommit(number, {"id", 1}); }
  void Commit(TransactionNumber number, Key key) {
    AskToCommit(number);
    checker_.OnMarker(key, number, kCommit);
  }
  /// The offsets 0 and 3 are committed, 1 is aborted, 2 is in no transaction, 4 and 5 are markers.
  void WriteInterleaved() {
    Write(1, kOut, {10});
    Write(2, kOut, {20});
    checker_.OnBatch(kOut, {30}, std::nullopt);
    Write(1, kOut, {11});
    checker_.OnMarker(kOut, 2, kAbort);
    Commit(1, kOut);
  }
  void Read(Offset from, Offset next, std::vector<Polled> records, std::vector<Abort> aborts = {}) {
    checker_.OnRead({.key = kOut,
                     .from = from,
                     .next = next,
                     .records = std::move(records),
                     .stable_offset = next,
                     .aborts = std::move(aborts)});
  }
  /// It consumes from kIn and writes one record to kOut.
  void Transform(TransactionNumber number, Offset from, Offset to) {
    Write(number, kOut, {100 + number});
    checker_.OnStages(number, {kIn, from, to});
  }
  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const Anomaly& anomaly : checker_.found()) names.push_back(anomaly.name);
    return names;
  }

  TransactionChecker checker_;
};

TEST_F(TransactionCheckerTest, MarkersAndAbortedRecordsAreLegitimateHoles) {
  WriteInterleaved();
  Read(0, 6, {{0, 10}, {2, 30}, {3, 11}}, {{2, 1}});
  Read(1, 2, {}, {{2, 1}});
  Read(4, 6, {});
  checker_.End({kOut}, {kOut});
  EXPECT_THAT(Names(), IsEmpty());
}

TEST_F(TransactionCheckerTest, AnAbortedRecordIsNotRead) {
  WriteInterleaved();
  Read(0, 3, {{0, 10}, {1, 20}, {2, 30}});
  EXPECT_THAT(Names(), ElementsAre("aborted-read"));
}

TEST_F(TransactionCheckerTest, ACommittedRecordIsNoHole) {
  WriteInterleaved();
  Read(0, 6, {{0, 10}, {2, 30}});
  EXPECT_THAT(Names(), ElementsAre("committed-skipped"));
}

TEST_F(TransactionCheckerTest, NoMarkerNoOtherValueAndNoRepetitionIsRead) {
  WriteInterleaved();
  Read(4, 5, {{4, 0}});
  Read(0, 1, {{0, 11}});
  Read(0, 1, {{0, 10}, {0, 10}});
  EXPECT_THAT(Names(), ElementsAre("made-up-read", "made-up-read", "made-up-read"));
}

TEST_F(TransactionCheckerTest, AFetchNamesOnlyAbortsThatReachIntoIt) {
  WriteInterleaved();
  Read(4, 6, {}, {{2, 1}});
  Read(4, 6, {}, {{2, 4}});
  EXPECT_THAT(Names(), IsEmpty());
  Read(5, 6, {}, {{2, 1}});
  Read(4, 6, {}, {{1, 0}});
  Read(4, 6, {}, {{2, 5}});
  EXPECT_THAT(Names(), ElementsAre("made-up-abort", "made-up-abort", "made-up-abort"));
}

TEST_F(TransactionCheckerTest, NothingIsReadAtOrBehindAnOpenTransaction) {
  Write(1, kOut, {10});
  checker_.OnBatch(kOut, {30}, std::nullopt);
  Read(0, 1, {{0, 10}});
  Read(1, 2, {{1, 30}});
  EXPECT_THAT(Names(), ElementsAre("uncommitted-read", "uncommitted-read"));
}

TEST_F(TransactionCheckerTest, TheStableOffsetPassesAnOpenTransactionOnlyWithTheLogStart) {
  Write(1, kOut, {10, 11});
  checker_.OnListed(kOut, 0, 1, /*log_start=*/1);
  EXPECT_THAT(Names(), IsEmpty());
  checker_.OnListed(kOut, 0, 1, /*log_start=*/0);
  EXPECT_THAT(Names(), ElementsAre("stable-offset-ahead"));
}

TEST_F(TransactionCheckerTest, AListedStableOffsetIsNoOlderThanItsQuestion) {
  const Offset early = checker_.StableOffset(kOut);
  WriteInterleaved();
  checker_.OnListed(kOut, early, 0, 0);
  EXPECT_THAT(Names(), IsEmpty());
  checker_.OnListed(kOut, checker_.StableOffset(kOut), 0, 0);
  EXPECT_THAT(Names(), ElementsAre("stale-stable-offset"));
}

TEST_F(TransactionCheckerTest, AValueStandsOnceAndWhereItWasAcknowledged) {
  Write(1, kOut, {10, 11});
  checker_.OnAcknowledged({10, 11}, 0);
  EXPECT_THAT(Names(), IsEmpty());
  checker_.OnAcknowledged({11}, 0);
  checker_.OnAcknowledged({12}, 2);
  Write(1, kOut, {10});
  EXPECT_THAT(Names(), ElementsAre("lost-write", "lost-write", "duplicate"));
}

TEST_F(TransactionCheckerTest, ATransactionEndsAlikeInAllLogs) {
  Write(1, kIn, {10});
  Write(1, kOut, {11});
  Commit(1, kIn);
  checker_.OnMarker(kOut, 1, kAbort);
  EXPECT_THAT(Names(), ElementsAre("torn-transaction"));
}

TEST_F(TransactionCheckerTest, WhatWasSaidToBeCommittedIsNotAborted) {
  Write(1, kOut, {10});
  AskToCommit(1);
  checker_.OnToldFate(1, kCommit);
  checker_.OnMarker(kOut, 1, kAbort);
  EXPECT_THAT(Names(), ElementsAre("lost-commit"));
}

TEST_F(TransactionCheckerTest, WhatWasSaidToBeAbortedIsNotCommitted) {
  Write(1, kOut, {10});
  Commit(1, kOut);
  checker_.OnToldFate(1, kAbort);
  EXPECT_THAT(Names(), ElementsAre("aborted-commit"));
}

TEST_F(TransactionCheckerTest, ALateBatchIsNotCommittedWithTheNextTransaction) {
  checker_.OnSends(1, {10});
  checker_.OnBatch(kOut, {10}, /*producer_id=*/2);
  Write(2, kOut, {20});
  Commit(2, kOut);
  EXPECT_THAT(Names(), ElementsAre("aborted-commit"));
}

TEST_F(TransactionCheckerTest, ACommitOfUnknownFateMayEndInEitherWay) {
  Write(1, kOut, {10});
  Write(2, kOut, {20});
  Commit(1, kOut);
  AskToCommit(2);
  checker_.OnMarker(kOut, 2, kAbort);
  EXPECT_THAT(Names(), IsEmpty());
}

TEST_F(TransactionCheckerTest, AReplacedProducerCommitsOnlyWhatItAskedForBefore) {
  Write(1, kOut, {10});
  AskToCommit(1);
  checker_.OnInitialized({"id", 2});
  Commit(1, kOut);
  EXPECT_THAT(Names(), IsEmpty());
  Write(2, kOut, {20});
  Commit(2, kOut);
  EXPECT_THAT(Names(), ElementsAre("zombie-commit"));
}

TEST_F(TransactionCheckerTest, WhatAnAbortedTransactionConsumedIsConsumedAgain) {
  checker_.OnGroupOffset(kIn, 0, 0, 0);
  Transform(1, 0, 5);
  checker_.OnMarker(kOut, 1, kAbort);
  Transform(2, 0, 4);
  Commit(2, kOut);
  Transform(3, 4, 6);
  Commit(3, kOut);
  checker_.OnGroupOffset(kIn, checker_.GroupOffset(kIn), 6, 3);
  EXPECT_THAT(Names(), IsEmpty());
}

TEST_F(TransactionCheckerTest, NoOffsetIsConsumedByTwoCommittedTransactions) {
  Transform(1, 0, 5);
  Transform(2, 4, 6);
  Commit(2, kOut);
  Commit(1, kOut);
  EXPECT_THAT(Names(), ElementsAre("consumed-twice"));
}

TEST_F(TransactionCheckerTest, RecordsAreNotCommittedWithoutTheirOffset) {
  Transform(1, 0, 5);
  Commit(1, kOut);
  checker_.OnGroupOffset(kIn, checker_.GroupOffset(kIn), 0, 0);
  EXPECT_THAT(Names(), ElementsAre("torn-offsets"));
}

TEST_F(TransactionCheckerTest, AnOffsetIsNotCommittedWithoutItsRecords) {
  Transform(1, 0, 5);
  AskToCommit(1);
  checker_.OnGroupOffset(kIn, 0, 5, 1);
  EXPECT_THAT(Names(), IsEmpty());
  checker_.OnMarker(kOut, 1, kAbort);
  EXPECT_THAT(Names(), ElementsAre("torn-offsets"));
}

TEST_F(TransactionCheckerTest, AnOffsetThatIsOnlyStagedOrMadeUpIsNotTheGroups) {
  Transform(1, 0, 5);
  checker_.OnGroupOffset(kIn, 0, 7, 1);
  checker_.OnGroupOffset(kIn, 0, 5, 1);
  EXPECT_THAT(Names(), ElementsAre("torn-offsets", "torn-offsets"));
}

TEST_F(TransactionCheckerTest, AtTheEndOnlyADeletedLogHasAnOpenTransaction) {
  Write(1, kOut, {10});
  checker_.End({kIn}, {});
  EXPECT_THAT(Names(), IsEmpty());
  checker_.End({kIn, kOut}, {});
  EXPECT_THAT(Names(), ElementsAre("hanging-transaction"));
}

TEST_F(TransactionCheckerTest, AtTheEndAReaderHasPassedTheLastMarker) {
  WriteInterleaved();
  Read(0, 4, {{0, 10}, {2, 30}, {3, 11}});
  checker_.End({kOut}, {kOut});
  EXPECT_THAT(Names(), ElementsAre("unseen"));
}

/// Transaction 1 writes to keys 1 and 2. Transaction 2 consumes key 2 and writes to key 3, and
/// transaction 3 of the same id writes there too.
class RestoredTransactions : public ::testing::Test {
 protected:
  RestoredTransactions() {
    Commit(1, "first", {1, 2});
    checker_.OnStages(2, {2, 0, 2});
    Commit(2, "second", {3});
    Commit(3, "second", {3});
  }
  void Commit(TransactionNumber number, const std::string& id, const std::vector<Key>& keys) {
    checker_.OnAsksToCommit(number, {id});
    for (const Key key : keys) {
      checker_.OnSends(number, {(10 * number) + key});
      checker_.OnBatch(key, {(10 * number) + key}, number);
      checker_.OnMarker(key, number, /*commit=*/true);
    }
  }
  std::string Verdict() const { return checker_.JudgeRestore(logs_).value_or(Anomaly()).name; }

  TransactionChecker checker_;
  RestoredLogs logs_ = {{1, {0, 2, {0}}}, {2, {0, 2, {0}, 2, 2}}, {3, {0, 4, {0, 2}}}};
};

TEST_F(RestoredTransactions, AllOrNoneIsWhole) {
  EXPECT_EQ(Verdict(), "");
  logs_ = {{1, {0, 2}}, {2, {}}, {3, {0, 4}}};
  EXPECT_EQ(Verdict(), "");
}

TEST_F(RestoredTransactions, AMissingRecordIsATearUnlessItsLogIsExcusedOrTrimmed) {
  logs_[1] = {};
  EXPECT_EQ(Verdict(), "restore-tears");
  logs_[1] = {1, 2};
  EXPECT_EQ(Verdict(), "");
  logs_.erase(1);
  EXPECT_EQ(Verdict(), "");
}

TEST_F(RestoredTransactions, RecordsWithoutTheirOffsetAndAnOffsetWithoutItsRecordsAreTears) {
  logs_[2].group_offset = 0;
  EXPECT_EQ(Verdict(), "restore-tears");
  logs_[2].group_offset = 2;
  logs_[3].shown = {};
  EXPECT_EQ(Verdict(), "restore-tears");
}

TEST_F(RestoredTransactions, NoneIsKeptWithoutItsInput) {
  logs_[1].shown = logs_[2].shown = {};
  EXPECT_EQ(Verdict(), "restore-lacks-input");
}

TEST_F(RestoredTransactions, NoneIsKeptWithoutTheEarlierOnesOfItsId) {
  logs_[2].group_offset = 0;
  logs_[3].shown = {2};
  EXPECT_EQ(Verdict(), "restore-skips");
}

}  // namespace
}  // namespace jangada::history
