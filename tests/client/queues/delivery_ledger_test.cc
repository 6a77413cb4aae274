// DeliveryLedger: what a queue's worker sends and reports when streams break and messages cross.
#include "client/queues/delivery_ledger.h"

#include <gtest/gtest.h>

#include <array>

namespace jangada::client {
namespace {

class DeliveryLedgerTest : public ::testing::Test {
 protected:
  using Outcome = Settlement::Outcome;
  static constexpr int64_t kTimeoutUs = 1'000;

  static RecordPlace At(int64_t offset) { return {{"jobs", 0}, offset}; }
  static Failure NotHeld() { return {.error = {ErrorCode::kFailedPrecondition, "not held"}}; }

  void Deliver(int64_t offset) {
    ledger_.OnDelivery({.where = At(offset).where, .record = {.offset = offset}});
  }
  QueueDelivery See(int64_t offset) {
    Deliver(offset);
    return ledger_.HandOut().value_or(QueueDelivery());
  }
  std::future<Status> Settle(const QueueDelivery& delivery, Outcome outcome = Outcome::kAccept) {
    return ledger_.Settle(delivery, {.place = {}, .outcome = outcome});
  }

  /// "renew 2, accept 1, "
  std::string Sent() {
    constexpr std::array kNames = {"", "accept ", "retry ", "reject ", "renew ", "return "};
    std::string words;
    for (const Settlement& one : ledger_.TakeOutgoing(100)) {
      words +=
          kNames.at(static_cast<size_t>(one.outcome)) + std::to_string(one.place.offset) + ", ";
    }
    return words;
  }

  static std::string Told(std::future<Status>& answer) {
    if (answer.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return "nothing";
    const Status status = answer.get();
    return status.ok() ? "OK" : ErrorCodeName(status.error().code);
  }

  DeliveryLedger ledger_{kTimeoutUs};
};

TEST_F(DeliveryLedgerTest, ANewStreamRepeatsSettlementsRenewsSeenRecordsAndReturnsTheOthers) {
  auto answer = Settle(See(1));
  See(2);
  Deliver(3);
  EXPECT_EQ(Sent(), "accept 1, ");
  ledger_.OnStreamEnded(/*has_returned_unseen=*/false);
  EXPECT_EQ(Sent(), "renew 2, accept 1, return 3, ");
  EXPECT_FALSE(ledger_.HandOut());
  EXPECT_EQ(Told(answer), "nothing");
  ledger_.OnAnswer(At(1), std::nullopt);
  EXPECT_EQ(Told(answer), "OK");
}

TEST_F(DeliveryLedgerTest, ARefusalMeansNotDoneOnlyIfNoEarlierTryMayHaveBeenWritten) {
  auto cut_off = Settle(See(1));
  Sent();
  auto never_sent = Settle(See(2));
  ledger_.OnStreamEnded(false);
  auto timed_out = Settle(See(3));
  Sent();
  ledger_.OnAnswer(At(3), Failure{{ErrorCode::kTimeout, ""}, /*fate_unknown=*/true, true});
  ledger_.OnTick(0, "");
  EXPECT_EQ(Sent(), "accept 3, ");
  for (const int64_t offset : {1, 2, 3}) ledger_.OnAnswer(At(offset), NotHeld());
  EXPECT_EQ(Told(cut_off), "TIMEOUT");
  EXPECT_EQ(Told(never_sent), "FAILED_PRECONDITION");
  EXPECT_EQ(Told(timed_out), "TIMEOUT");
  EXPECT_EQ(ledger_.TakeWarning(),
            "offset 1 of partition 0 of jobs may not be settled: not held (and 2 more)");
}

TEST_F(DeliveryLedgerTest, TheLateAnswerToAnOverdueSettlementIsNotTakenForALaterOne) {
  auto sent = Settle(See(1), Outcome::kRetry);
  Sent();
  auto unsent = Settle(See(2));
  ledger_.OnTick(0, "");
  ledger_.OnTick(kTimeoutUs, "");
  EXPECT_EQ(Told(sent), "TIMEOUT");
  EXPECT_EQ(Told(unsent), "UNAVAILABLE");
  EXPECT_EQ(Sent(), "");
  Deliver(1);
  EXPECT_FALSE(ledger_.HandOut());
  ledger_.OnAnswer(At(1), std::nullopt);
  EXPECT_TRUE(ledger_.HandOut());
}

TEST_F(DeliveryLedgerTest, ADeliveryThatHasCrossedItsAcceptanceIsNotHandedOut) {
  Settle(See(1));
  Sent();
  Deliver(1);
  ledger_.OnAnswer(At(1), std::nullopt);
  EXPECT_FALSE(ledger_.HandOut());
}

TEST_F(DeliveryLedgerTest, AnEarlierDeliveryCannotSettleALaterOne) {
  const QueueDelivery earlier = See(1);
  const QueueDelivery later = See(1);
  auto stale = Settle(earlier, Outcome::kReject);
  EXPECT_EQ(Told(stale), "FAILED_PRECONDITION");
  Settle(later);
  EXPECT_EQ(Sent(), "accept 1, ");
}

TEST_F(DeliveryLedgerTest, AnUnseenRecordThatIsLostIsReturnedAtOnceAndASeenOneIsNot) {
  See(1);
  Deliver(2);
  for (const int64_t offset : {1, 2}) ledger_.OnLost(At(offset), NotHeld().error);
  EXPECT_EQ(Sent(), "return 2, ");
  EXPECT_FALSE(ledger_.HandOut());
}

}  // namespace
}  // namespace jangada::client
