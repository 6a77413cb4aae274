// The producer's order, sequences and retries, without a network: time and answers are given by
// hand.
#include "client/producer/partition_queue.h"

#include <gtest/gtest.h>

namespace jangada::client {
namespace {

constexpr ProducerIdentity kIdentity{.producer_id = 7, .epoch = 0};

/// A batch per record, sent at once, so that each record is a batch to talk about.
ProducerOptions OneRecordPerBatch() {
  return {.linger_ms = 0, .batch_bytes = 1, .delivery_timeout_ms = 10'000};
}

class PartitionQueueTest : public testing::Test {
 protected:
  void Start(const ProducerOptions& options) {
    delivery_timeout_us_ = options.delivery_timeout_ms * 1000;
    queue_.emplace(options);
  }

  void Add(int records) {
    for (int i = 0; i < records; ++i) {
      const int name = added_++;
      const auto note = [this, name](const Result<Delivery>& sent) {
        order_.push_back(name);
        results_.emplace(name, sent.ok() ? Result<int64_t>(sent->offset) : sent.error());
      };
      queue_->Add({.timestamp_ms = 1, .value = std::to_string(name)},
                  {.done = note, .charged_bytes = 10}, now_us_, now_us_ + delivery_timeout_us_);
    }
    if (queue_->needs_identity() && first_identity_) {
      first_identity_ = false;
      queue_->SetIdentity(kIdentity);
    }
  }

  /// All tries that may leave now.
  std::vector<PartitionQueue::Try> Tries() {
    std::vector<PartitionQueue::Try> tries;
    while (auto next = queue_->Next(now_us_)) tries.push_back(*std::move(next));
    return tries;
  }

  void Fail(int64_t number, ErrorCode code, bool fate_unknown, bool retriable = true) {
    queue_->OnFailure(number,
                      {.error = {code, "no"}, .fate_unknown = fate_unknown, .retriable = retriable},
                      now_us_);
  }

  void Deliver() {
    for (auto& finished : queue_->TakeFinished()) {
      int64_t index = 0;
      for (auto& record : finished.records) {
        if (finished.base_offset.ok()) {
          record.done(Delivery{.offset = *finished.base_offset + index++});
        } else {
          record.done(finished.base_offset.error());
        }
      }
    }
  }

  static storage::BatchHeader HeaderOf(const PartitionQueue::Try& what) {
    return *storage::ReadBatchHeader(what.batch.view());
  }
  static std::vector<int> SequencesOf(const std::vector<PartitionQueue::Try>& tries) {
    std::vector<int> sequences;
    for (const auto& what : tries) sequences.push_back(HeaderOf(what).base_sequence);
    return sequences;
  }

  std::optional<PartitionQueue> queue_;
  int64_t now_us_ = 1'000'000'000;
  int64_t delivery_timeout_us_ = 0;
  int added_ = 0;
  bool first_identity_ = true;
  std::vector<int> order_;
  std::map<int, Result<int64_t>> results_;
};

using Sequences = std::vector<int>;

TEST_F(PartitionQueueTest, WhenToldToStopAtAFailureNoLaterRecordIsSentAgain) {
  ProducerOptions options = OneRecordPerBatch();
  options.stop_at_failure = true;
  Start(options);
  Add(8);
  const auto tries = Tries();
  queue_->OnAck(tries[0].number, {.base_offset = 0});
  Fail(tries[1].number, ErrorCode::kInvalidArgument, /*fate_unknown=*/false, /*retriable=*/false);
  for (size_t i = 2; i < tries.size(); ++i) {
    Fail(tries[i].number, ErrorCode::kOutOfOrderSequence, /*fate_unknown=*/false);
  }
  Add(1);
  EXPECT_TRUE(queue_->empty());
  Deliver();
  EXPECT_TRUE(results_.at(0).ok());
  EXPECT_EQ(results_.at(1).error().code, ErrorCode::kInvalidArgument);
  for (int i = 2; i < 9; ++i)
    EXPECT_EQ(results_.at(i).error().code, ErrorCode::kFailedPrecondition);
}

TEST_F(PartitionQueueTest, BatchesFitTheTopicAndALargeRecordIsCompressed) {
  Start({.linger_ms = 0, .max_batch_bytes = 200});
  Add(30);
  queue_->Add({.timestamp_ms = 1, .value = std::string(2'000, 'x')}, {.charged_bytes = 2'100},
              now_us_, now_us_ + delivery_timeout_us_);
  const auto tries = Tries();
  int records = 0;
  for (const auto& what : tries) {
    EXPECT_TRUE(storage::ValidateBatch(what.batch.view(), {.max_batch_bytes = 200}, true).ok());
    EXPECT_EQ(HeaderOf(what).compression() == Compression::kGzip, &what == &tries.back());
    records += HeaderOf(what).record_count;
  }
  EXPECT_EQ(records, 31);
}

TEST_F(PartitionQueueTest, ARefusedBatchIsSplitUnderItsSequencesAndItsFirstHalfGoesAlone) {
  Start({.linger_ms = 0});
  Add(8);
  Fail(Tries().at(0).number, ErrorCode::kRecordTooLarge, false, false);
  const auto first = Tries();
  ASSERT_EQ(SequencesOf(first), Sequences{0});
  queue_->OnAck(first[0].number, {.base_offset = 0});
  EXPECT_EQ(SequencesOf(Tries()), Sequences{4});
}

TEST_F(PartitionQueueTest, BatchesGrowAgainAMinuteAfterARefusal) {
  Start({.linger_ms = 0});
  Add(8);
  Fail(Tries().at(0).number, ErrorCode::kRecordTooLarge, false, false);
  queue_->OnAck(Tries().at(0).number, {.base_offset = 0});
  now_us_ += 60'000'000;
  queue_->OnAck(Tries().at(0).number, {.base_offset = 4});
  Add(8);
  EXPECT_EQ(SequencesOf(Tries()), Sequences{8});
}

TEST_F(PartitionQueueTest, BatchesThatTimedOutBehindARefusedOneAreGivenBack) {
  Start(OneRecordPerBatch());
  Add(2);
  const auto tries = Tries();
  Fail(tries.at(0).number, ErrorCode::kUnknownTopic, false);
  Fail(tries.at(1).number, ErrorCode::kTimeout, true);
  EXPECT_EQ(queue_->TakeUnwritten({"t", 1}).size(), 2U);
}

TEST_F(PartitionQueueTest, ABatchThatMayBeWrittenIsNeitherSplitNorGivenBack) {
  Start({.linger_ms = 0});
  Add(8);
  Fail(Tries().at(0).number, ErrorCode::kTimeout, true);
  EXPECT_TRUE(queue_->TakeUnwritten({"t", 1}).empty());
  now_us_ += 1'000'000;
  Fail(Tries().at(0).number, ErrorCode::kRecordTooLarge, false, false);
  Deliver();
  EXPECT_EQ(results_.at(7).error().code, ErrorCode::kTimeout);
}

TEST_F(PartitionQueueTest, AtMostFiveBatchesAreUnderWayInOrder) {
  Start(OneRecordPerBatch());
  Add(8);
  const auto tries = Tries();
  EXPECT_EQ(SequencesOf(tries), (Sequences{0, 1, 2, 3, 4}));
  EXPECT_EQ(HeaderOf(tries[0]).producer_id, 7);
  queue_->OnAck(tries[0].number, {.base_offset = 100});
  EXPECT_EQ(SequencesOf(Tries()), (Sequences{5}));
}

TEST_F(PartitionQueueTest, NoMoreAreUnderWayThanTheOptionsSay) {
  auto options = OneRecordPerBatch();
  options.max_in_flight = 2;
  Start(options);
  Add(4);
  EXPECT_EQ(Tries().size(), 2U);
}

TEST_F(PartitionQueueTest, ABatchExpiresWithItsFirstRecordHoweverLongThatWaitedBefore) {
  Start({.linger_ms = 5, .delivery_timeout_ms = 10'000});
  delivery_timeout_us_ = 300;
  Add(1);
  delivery_timeout_us_ = 10'000'000;
  Add(1);
  now_us_ += 301;
  queue_->Expire(now_us_);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kUnavailable);
  EXPECT_EQ(results_.at(1).error().code, ErrorCode::kUnavailable);
}

TEST_F(PartitionQueueTest, ARecordThatExpiresAtAFullDiskIsToldWhoseItIs) {
  Start(OneRecordPerBatch());
  Add(1);
  queue_->SetLeader("b:7000");
  queue_->OnFailure(Tries().at(0).number,
                    {.error = {ErrorCode::kDiskFull, "this node's disk"}, .retriable = true},
                    now_us_);
  queue_->Expire(now_us_ + delivery_timeout_us_);
  Deliver();
  EXPECT_NE(results_.at(0).error().message.find("b:7000: this node's disk"), std::string::npos);
}

TEST_F(PartitionQueueTest, RecordsOfOneBatchShareItsAnswer) {
  Start({.linger_ms = 5, .delivery_timeout_ms = 10'000});
  Add(3);
  EXPECT_TRUE(Tries().empty()) << "it lingers";
  EXPECT_EQ(queue_->NextDueUs(now_us_), now_us_ + 5000);
  now_us_ += 5000;
  const auto tries = Tries();
  ASSERT_EQ(tries.size(), 1U);
  EXPECT_EQ(HeaderOf(tries[0]).record_count, 3);
  queue_->OnAck(tries[0].number, {.base_offset = 40});
  Deliver();
  EXPECT_EQ(*results_.at(0), 40);
  EXPECT_EQ(*results_.at(2), 42);
}

TEST_F(PartitionQueueTest, ALargeRecordStartsABatchOfItsOwn) {
  Start({.linger_ms = 1000, .batch_bytes = 100, .delivery_timeout_ms = 10'000});
  Add(1);
  queue_->Add({.value = std::string(5000, 'x')}, {.charged_bytes = 5000}, now_us_,
              now_us_ + 10'000'000);
  const auto tries = Tries();
  ASSERT_EQ(tries.size(), 2U) << "both are full: the first has no room left, the second is large";
  EXPECT_EQ(HeaderOf(tries[0]).record_count, 1);
  EXPECT_EQ(HeaderOf(tries[1]).record_count, 1);
}

TEST_F(PartitionQueueTest, AFlushedBatchDoesNotLinger) {
  Start({.linger_ms = 1000, .delivery_timeout_ms = 10'000});
  Add(2);
  queue_->Flush();
  EXPECT_EQ(Tries().size(), 1U);
  Add(1);
  EXPECT_TRUE(Tries().empty()) << "the flush was for what was there";
}

TEST_F(PartitionQueueTest, AfterAFailureTheOldestGoesFirstUnderItsOldSequence) {
  Start(OneRecordPerBatch());
  Add(6);
  const auto tries = Tries();
  Fail(tries[1].number, ErrorCode::kTimeout, true);
  EXPECT_TRUE(Tries().empty()) << "four are still under way";
  queue_->OnAck(tries[0].number, {.base_offset = 100});
  Fail(tries[2].number, ErrorCode::kOutOfOrderSequence, false, false);
  Fail(tries[3].number, ErrorCode::kOutOfOrderSequence, false, false);
  EXPECT_TRUE(Tries().empty());
  Fail(tries[4].number, ErrorCode::kOutOfOrderSequence, false, false);
  EXPECT_TRUE(Tries().empty()) << "it backs off";
  now_us_ = queue_->NextDueUs(now_us_);
  EXPECT_EQ(SequencesOf(Tries()), (Sequences{1, 2, 3, 4, 5}));
}

TEST_F(PartitionQueueTest, ARetryIsTheSameBytesUnderANewNumber) {
  Start(OneRecordPerBatch());
  Add(1);
  const auto first = Tries();
  Fail(first[0].number, ErrorCode::kNotLeader, false);
  now_us_ = queue_->NextDueUs(now_us_);
  const auto second = Tries();
  ASSERT_EQ(second.size(), 1U);
  EXPECT_EQ(second[0].batch, first[0].batch);
  EXPECT_NE(second[0].number, first[0].number);
  queue_->OnAck(first[0].number, {.base_offset = 3});  // an answer to the old try changes nothing
  EXPECT_FALSE(queue_->empty());
  EXPECT_TRUE(queue_->TakeFinished().empty());
}

TEST_F(PartitionQueueTest, CallbacksComeInTheOrderOfTheRecords) {
  Start(OneRecordPerBatch());
  Add(3);
  const auto tries = Tries();
  queue_->OnAck(tries[2].number, {.base_offset = 12});
  queue_->OnAck(tries[1].number, {.base_offset = 11});
  Deliver();
  EXPECT_TRUE(order_.empty());
  queue_->OnAck(tries[0].number, {.base_offset = 10});
  Deliver();
  EXPECT_EQ(order_, (std::vector<int>{0, 1, 2}));
  EXPECT_TRUE(queue_->empty());
}

TEST_F(PartitionQueueTest, BackoffGrowsOnlyWithFurtherFailures) {
  auto options = OneRecordPerBatch();
  options.retry_backoff_ms = 10;
  options.max_retry_backoff_ms = 25;
  Start(options);
  Add(5);
  std::vector<int64_t> waits_ms;
  for (int round = 0; round < 4; ++round) {
    for (const auto& what : Tries()) Fail(what.number, ErrorCode::kNotLeader, false);
    waits_ms.push_back((queue_->NextDueUs(now_us_) - now_us_) / 1000);
    now_us_ = queue_->NextDueUs(now_us_);
  }
  EXPECT_EQ(waits_ms, (std::vector<int64_t>{10, 20, 25, 25}));
}

TEST_F(PartitionQueueTest, ANewLeaderIsTriedAfterTheShortestBackoff) {
  Start(OneRecordPerBatch());
  Add(1);
  for (int round = 0; round < 4; ++round) {
    now_us_ += 100'000;
    queue_->SetLeader("a");
    Fail(Tries().at(0).number, ErrorCode::kNotLeader, false);
  }
  ASSERT_EQ(queue_->NextDueUs(now_us_) - now_us_, 100'000);
  for (const char* leader : {"b", "a"}) {
    queue_->SetLeader(leader);
    EXPECT_EQ(queue_->NextDueUs(now_us_) - now_us_, 20'000);
  }
}

TEST_F(PartitionQueueTest, ARefusedBatchFailsAndTheRestTakeItsSequences) {
  Start(OneRecordPerBatch());
  Add(3);
  const auto tries = Tries();
  Fail(tries[0].number, ErrorCode::kRecordTooLarge, false, false);
  Fail(tries[1].number, ErrorCode::kOutOfOrderSequence, false, false);
  Fail(tries[2].number, ErrorCode::kOutOfOrderSequence, false, false);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kRecordTooLarge);
  now_us_ += 1'000'000;
  const auto again = Tries();
  ASSERT_EQ(SequencesOf(again), (Sequences{0, 1}));
  EXPECT_EQ(HeaderOf(again[0]).producer_id, kIdentity.producer_id);
  EXPECT_EQ((*storage::DecodeRecords(again[0].batch.view(), 0))[0].value, "1");
}

TEST_F(PartitionQueueTest, IfTheLogTookABatchBehindARefusedOneTheRestNeedANewIdentity) {
  for (const bool ack_comes_first : {true, false}) {
    first_identity_ = true;
    Start(OneRecordPerBatch());
    Add(2);
    const auto tries = Tries();
    if (ack_comes_first) queue_->OnAck(tries[1].number, {.base_offset = 0});
    Fail(tries[0].number, ErrorCode::kInvalidArgument, false, false);
    if (!ack_comes_first) queue_->OnAck(tries[1].number, {.base_offset = 0});
    Add(1);
    EXPECT_TRUE(queue_->needs_identity()) << ack_comes_first;
  }
}

TEST_F(PartitionQueueTest, BehindALostBatchWhatMayBeWrittenIsNeverRenumbered) {
  Start(OneRecordPerBatch());
  Add(3);
  const auto tries = Tries();
  Fail(tries[0].number, ErrorCode::kTimeout, true);
  Fail(tries[1].number, ErrorCode::kTimeout, true);
  Fail(tries[2].number, ErrorCode::kNotLeader, false);
  now_us_ += 10'000'001;
  Add(1);  // younger: not expired
  queue_->Expire(now_us_);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kTimeout);
  EXPECT_EQ(results_.at(1).error().code, ErrorCode::kTimeout);
  EXPECT_EQ(results_.at(2).error().code, ErrorCode::kUnavailable) << "surely not written";
  EXPECT_EQ(results_.count(3), 0U);
  queue_->SetIdentity({.producer_id = 8, .epoch = 0});
  const auto again = Tries();
  ASSERT_EQ(again.size(), 1U);
  EXPECT_EQ((*storage::DecodeRecords(again[0].batch.view(), 0))[0].value, "3");
}

TEST_F(PartitionQueueTest, FateUnknownBehindARefusedBatchFailsToo) {
  Start(OneRecordPerBatch());
  Add(3);
  const auto tries = Tries();
  Fail(tries[1].number, ErrorCode::kTimeout, true);
  Fail(tries[2].number, ErrorCode::kOutOfOrderSequence, false, false);
  Fail(tries[0].number, ErrorCode::kCorruptRecord, false, false);
  Deliver();
  EXPECT_EQ(order_, (std::vector<int>{0, 1}));
  EXPECT_EQ(results_.at(1).error().code, ErrorCode::kTimeout);
  EXPECT_TRUE(queue_->needs_identity());
}

TEST_F(PartitionQueueTest, AForgottenProducerStartsAnewWhenNothingCanBeDoubled) {
  Start(OneRecordPerBatch());
  Add(1);
  const auto first = Tries();
  Fail(first[0].number, ErrorCode::kUnknownProducer, false, false);
  Deliver();
  EXPECT_TRUE(results_.empty());
  ASSERT_TRUE(queue_->needs_identity());
  queue_->SetIdentity({.producer_id = 9, .epoch = 0});
  now_us_ += 1'000'000;
  EXPECT_EQ(HeaderOf(Tries().at(0)).producer_id, 9);
}

TEST_F(PartitionQueueTest, AForgottenProducerFailsWhatMayBeWritten) {
  Start(OneRecordPerBatch());
  Add(1);
  Fail(Tries().at(0).number, ErrorCode::kTimeout, true);
  now_us_ += 1'000'000;
  Fail(Tries().at(0).number, ErrorCode::kUnknownProducer, false, false);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kTimeout);
}

TEST_F(PartitionQueueTest, ABatchThatTheNodeCannotVerifyFailsAndTheNextTakesANewIdentity) {
  Start(OneRecordPerBatch());
  Add(1);
  Fail(Tries().at(0).number, ErrorCode::kInternal, /*fate_unknown=*/true, false);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kTimeout);
  Add(1);
  EXPECT_TRUE(queue_->needs_identity());
}

TEST_F(PartitionQueueTest, ADuplicateTooOldToBeRememberedIsWritten) {
  Start(OneRecordPerBatch());
  Add(1);
  Fail(Tries().at(0).number, ErrorCode::kDuplicateSequence, false, false);
  Deliver();
  EXPECT_EQ(*results_.at(0), -1);
}

TEST_F(PartitionQueueTest, WhatIsUnderWayIsNotExpired) {
  Start(OneRecordPerBatch());
  Add(1);
  const auto tries = Tries();
  now_us_ += 60'000'000;
  queue_->Expire(now_us_);
  EXPECT_TRUE(queue_->TakeFinished().empty());
  queue_->OnAck(tries[0].number, {.base_offset = 5});
  Deliver();
  EXPECT_EQ(*results_.at(0), 5);
}

TEST_F(PartitionQueueTest, ATryIsNoLongerThanWhatIsLeft) {
  auto options = OneRecordPerBatch();
  options.try_timeout_ms = 2500;
  options.delivery_timeout_ms = 3000;
  Start(options);
  Add(1);
  const auto first = Tries();
  EXPECT_EQ(first[0].timeout_ms, 2500);
  now_us_ += 2'000'000;
  Fail(first[0].number, ErrorCode::kTimeout, true);
  now_us_ = queue_->NextDueUs(now_us_);
  EXPECT_LE(Tries().at(0).timeout_ms, 1000);
}

TEST_F(PartitionQueueTest, WithoutIdempotenceOneIsUnderWayAndUnknownFateFails) {
  auto options = OneRecordPerBatch();
  options.idempotent = false;
  Start(options);
  Add(2);
  auto tries = Tries();
  ASSERT_EQ(tries.size(), 1U);
  EXPECT_EQ(HeaderOf(tries[0]).producer_id, storage::kNoProducerId);
  Fail(tries[0].number, ErrorCode::kNotLeader, false);
  now_us_ += 1'000'000;
  tries = Tries();
  ASSERT_EQ(tries.size(), 1U) << "surely not written: tried again";
  Fail(tries[0].number, ErrorCode::kTimeout, true);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kTimeout);
  EXPECT_EQ(results_.count(1), 0U);
}

TEST_F(PartitionQueueTest, ABrokenConnectionNeverSaysThatNothingWasWritten) {
  auto options = OneRecordPerBatch();
  options.idempotent = false;
  Start(options);
  Add(1);
  Fail(Tries().at(0).number, ErrorCode::kUnavailable, true);
  Deliver();
  EXPECT_EQ(results_.at(0).error().code, ErrorCode::kTimeout);
}

TEST_F(PartitionQueueTest, TimeThatChangesNothingIsNotDue) {
  Start({.linger_ms = 5, .delivery_timeout_ms = 10'000});
  Add(1);
  now_us_ += 6000;  // lingered long enough, but say that no leader is known
  EXPECT_EQ(queue_->NextDueUs(now_us_), now_us_ - 6000 + 10'000'000);
}

TEST_F(PartitionQueueTest, PausesForAQuotaDoNotCountTowardsTheDeliveryTimeout) {
  Start(OneRecordPerBatch());
  queue_->SetThrottledUs(3'000'000);  // before the record came
  Add(1);
  queue_->SetThrottledUs(8'000'000);
  queue_->Expire(now_us_ + 14'999'999);
  EXPECT_FALSE(queue_->empty());
  queue_->Expire(now_us_ + 15'000'000);
  EXPECT_TRUE(queue_->empty());
}

}  // namespace
}  // namespace jangada::client
