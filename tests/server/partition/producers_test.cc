// What makes a retried batch harmless.
#include "server/partition/producers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>
#include <map>

#include "base/random.h"
#include "server/partition/idle_producers.h"
#include "server/partition/open_transactions.h"

namespace jangada::server {
namespace {

constexpr int32_t kMaxSequence = std::numeric_limits<int32_t>::max();

ProducerBatch Batch(int32_t sequence, int32_t count = 1, int16_t epoch = 0, int64_t id = 9) {
  return {id, epoch, sequence, count};
}

class ProducersTest : public ::testing::Test {
 protected:
  /// The batch is committed; returns its offset.
  int64_t Commit(const ProducerBatch& batch) {
    const int64_t offset = next_offset_;
    producers_.Apply(batch, offset, 1000 + offset);
    in_flight_.OnApplied(batch);
    next_offset_ += batch.count;
    return offset;
  }
  Result<BatchVerdict> Check(const ProducerBatch& batch) const {
    return in_flight_.Check(producers_, batch);
  }
  bool IsNew(const ProducerBatch& batch) const {
    const auto verdict = Check(batch);
    return verdict.ok() && std::holds_alternative<BatchIsNew>(*verdict);
  }
  /// Offset that a duplicate is answered with; -1: it is no known duplicate.
  int64_t OffsetInLog(const ProducerBatch& batch) const {
    const auto verdict = Check(batch);
    if (!verdict.ok() || !std::holds_alternative<BatchIsInLog>(*verdict)) return -1;
    return std::get<BatchIsInLog>(*verdict).where.base_offset;
  }
  ErrorCode Refused(const ProducerBatch& batch) const { return Check(batch).error().code; }
  bool IsOfUnknownProducer(const ProducerBatch& batch) const {
    const auto verdict = Check(batch);
    return verdict.ok() && std::holds_alternative<BatchOfUnknownProducer>(*verdict);
  }

  Producers producers_{10'000};
  ProducersInFlight in_flight_;
  int64_t next_offset_ = 0;
};

TEST_F(ProducersTest, NewProducerStartsAtSequenceZero) {
  EXPECT_TRUE(IsNew(Batch(0)));
  EXPECT_TRUE(IsOfUnknownProducer(Batch(1)));
}

TEST_F(ProducersTest, WhatIsOlderThanAllThatIsKnownOfAProducerIsNoDuplicate) {
  Commit(Batch(20, 10));
  EXPECT_EQ(Refused(Batch(10, 10)), ErrorCode::kUnknownProducer);
  for (int32_t i = 0; i < 3; ++i) Commit(Batch(30 + i));
  EXPECT_EQ(Refused(Batch(10, 10)), ErrorCode::kUnknownProducer);
  EXPECT_EQ(OffsetInLog(Batch(20, 10)), 0);
  for (int32_t i = 3; i < 6; ++i) Commit(Batch(30 + i));
  EXPECT_EQ(Refused(Batch(20, 10)), ErrorCode::kDuplicateSequence);
}

TEST_F(ProducersTest, WhatIsOlderThanAllThatIsUnderWayIsNoDuplicate) {
  in_flight_.OnProposed(Batch(kMaxSequence, 1), 41);  // the next one is 0
  EXPECT_EQ(Refused(Batch(kMaxSequence - 1, 1)), ErrorCode::kUnknownProducer);
  EXPECT_TRUE(IsNew(Batch(0)));
}

TEST_F(ProducersTest, NextSequenceFollowsTheLastRecordNotTheLastBatch) {
  Commit(Batch(0, 10));
  EXPECT_TRUE(IsNew(Batch(10)));
  EXPECT_EQ(Refused(Batch(11)), ErrorCode::kOutOfOrderSequence);
}

TEST_F(ProducersTest, EachOfTheLastFiveBatchesIsAnsweredWithItsOwnOffset) {
  std::vector<int64_t> offsets;
  for (int32_t i = 0; i < 5; ++i) offsets.push_back(Commit(Batch(i * 3, 3)));
  for (int32_t i = 0; i < 5; ++i) EXPECT_EQ(OffsetInLog(Batch(i * 3, 3)), offsets[i]) << i;
}

TEST_F(ProducersTest, OlderBatchThanTheWindowIsADuplicateWhoseOffsetIsForgotten) {
  for (int32_t i = 0; i < 6; ++i) Commit(Batch(i));
  EXPECT_EQ(Refused(Batch(0)), ErrorCode::kDuplicateSequence);
  EXPECT_EQ(OffsetInLog(Batch(1)), 1);
}

TEST_F(ProducersTest, BatchThatOverlapsThePastIsNoDuplicate) {
  Commit(Batch(0, 4));
  EXPECT_EQ(Refused(Batch(2, 4)), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(Refused(Batch(0, 5)), ErrorCode::kOutOfOrderSequence);
}

TEST_F(ProducersTest, SequencesWrapFromTheGreatestToZero) {
  EXPECT_EQ(NextSequence(kMaxSequence, 1), 0);
  EXPECT_EQ(Batch(kMaxSequence - 1, 4).last_sequence(), 1);
  producers_.Apply(Batch(kMaxSequence - 9, 10), 100, 0);  // ends at the greatest
  EXPECT_TRUE(IsNew(Batch(0)));
  producers_.Apply(Batch(0), 110, 0);
  EXPECT_EQ(OffsetInLog(Batch(kMaxSequence - 9, 10)), 100);
  producers_.Apply(Batch(1, 4), 111, 0);
  EXPECT_TRUE(IsNew(Batch(5)));
}

TEST_F(ProducersTest, BatchAcrossTheWrapIsFoundAgain) {
  producers_.Apply(Batch(kMaxSequence - 3, 2), 50, 0);
  EXPECT_TRUE(IsNew(Batch(kMaxSequence - 1, 4)));
  producers_.Apply(Batch(kMaxSequence - 1, 4), 52, 0);
  EXPECT_EQ(OffsetInLog(Batch(kMaxSequence - 1, 4)), 52);
  EXPECT_TRUE(IsNew(Batch(2)));
}

TEST_F(ProducersTest, OlderEpochIsFenced) {
  Commit(Batch(0, 1, 3));
  EXPECT_EQ(Refused(Batch(1, 1, 2)), ErrorCode::kProducerFenced);
  EXPECT_EQ(Refused(Batch(0, 1, 2)), ErrorCode::kProducerFenced);
}

TEST_F(ProducersTest, HigherEpochStartsAtZeroAndForgetsTheOldWindow) {
  Commit(Batch(0, 5));
  EXPECT_EQ(Refused(Batch(5, 1, 1)), ErrorCode::kOutOfOrderSequence);
  ASSERT_TRUE(IsNew(Batch(0, 5, 1)));
  const int64_t offset = Commit(Batch(0, 5, 1));
  EXPECT_EQ(OffsetInLog(Batch(0, 5, 1)), offset);
}

TEST_F(ProducersTest, NegativeEpochOrSequenceIsTheCallersMistake) {
  EXPECT_EQ(Refused(Batch(-1)), ErrorCode::kInvalidArgument);
  EXPECT_EQ(Refused(Batch(0, 1, -1)), ErrorCode::kInvalidArgument);
}

TEST_F(ProducersTest, DuplicateOfABatchInFlightNamesItsFlight) {
  in_flight_.OnProposed(Batch(0, 2), 41);
  in_flight_.OnProposed(Batch(2, 2), 42);
  const auto verdict = Check(Batch(0, 2));
  ASSERT_TRUE(verdict.ok());
  ASSERT_TRUE(std::holds_alternative<BatchIsInFlight>(*verdict));
  EXPECT_EQ(std::get<BatchIsInFlight>(*verdict).flight, 41u);
  EXPECT_TRUE(IsNew(Batch(4)));
  EXPECT_EQ(Refused(Batch(6)), ErrorCode::kOutOfOrderSequence);
}

TEST_F(ProducersTest, FlightsEndInOrderAsTheyAreApplied) {
  in_flight_.OnProposed(Batch(0), 41);
  in_flight_.OnProposed(Batch(1), 42);
  EXPECT_EQ(in_flight_.OnApplied(Batch(0)), 41u);
  EXPECT_EQ(in_flight_.OnApplied(Batch(7)), std::nullopt);
  EXPECT_EQ(in_flight_.OnApplied(Batch(1)), 42u);
  EXPECT_EQ(in_flight_.OnApplied(Batch(1)), std::nullopt);
}

TEST_F(ProducersTest, LostLeadershipForgetsFlightsButNotWhatWasApplied) {
  const int64_t offset = Commit(Batch(0));
  in_flight_.OnProposed(Batch(1), 42);
  in_flight_.Clear();
  EXPECT_TRUE(IsNew(Batch(1)));
  EXPECT_EQ(OffsetInLog(Batch(0)), offset);
}

TEST_F(ProducersTest, NewEpochInFlightFencesTheOldOneAtOnce) {
  Commit(Batch(0));
  in_flight_.OnProposed(Batch(0, 1, 1), 42);
  EXPECT_EQ(Refused(Batch(1, 1, 0)), ErrorCode::kProducerFenced);
}

TEST_F(ProducersTest, ExpiryForgetsOnlyWhoAppendedNothingSince) {
  const int64_t offset = Commit(Batch(0));
  Commit(Batch(1));
  producers_.Expire({9, offset});  // decided before the second batch
  EXPECT_NE(producers_.Find(9), nullptr);
  producers_.Expire({9, offset + 1});
  EXPECT_EQ(producers_.Find(9), nullptr);
  EXPECT_TRUE(IsNew(Batch(0)));
}

TEST_F(ProducersTest, BeyondTheBoundTheOneThatAppendedLongestAgoGoes) {
  Producers producers(3);
  for (int64_t id = 1; id <= 3; ++id) producers.Apply(Batch(0, 1, 0, id), id, 0);
  producers.Apply(Batch(1, 1, 0, 1), 10, 0);  // 1 is young again
  producers.Apply(Batch(0, 1, 0, 4), 11, 0);
  EXPECT_EQ(producers.size(), 3u);
  EXPECT_EQ(producers.Find(2), nullptr);
  EXPECT_NE(producers.Find(1), nullptr);
}

TEST_F(ProducersTest, EncodedStateComesBackWhole) {
  for (int32_t i = 0; i < 7; ++i) Commit(Batch(i));
  Commit(Batch(0, 3, 5, 10));
  std::string bytes;
  producers_.EncodeTo(&bytes);
  Producers copy(10'000);
  ByteReader in(bytes);
  ASSERT_TRUE(copy.DecodeFrom(&in).ok());
  EXPECT_TRUE(in.AtEnd());
  EXPECT_EQ(copy, producers_);
}

TEST_F(ProducersTest, EveryTruncationOfTheEncodingIsRefused) {
  for (int32_t i = 0; i < 7; ++i) Commit(Batch(i));
  std::string bytes;
  producers_.EncodeTo(&bytes);
  for (size_t length = 0; length < bytes.size(); ++length) {
    Producers copy(10'000);
    ByteReader in(std::string_view(bytes).substr(0, length));
    EXPECT_FALSE(copy.DecodeFrom(&in).ok()) << length;
  }
}

TEST(ProducersTableTest, AProducerCountsUnder176BytesUntilItIsForgotten) {
  EXPECT_LE(sizeof(Producers::Producer), 48u) << "all that a short-lived one needs";
  Producers producers(10'000);
  for (int64_t id = 0; id < 12'000; ++id) {
    producers.Apply(Batch(0, 1, 0, id), id, 0);
    if (id >= 100) {
      ASSERT_LT(producers.bytes(), 176 * producers.size());
    }
  }
  for (int64_t id = 0; id < 11'900; ++id) producers.Expire({id, id});
  EXPECT_EQ(producers.size(), 100u);
  EXPECT_LT(producers.bytes(), 20'000u);
}

/// The plainest form of the rules and of the stored format. Replicas of all releases must agree.
struct ModelOfProducers {
  struct Producer {
    int16_t epoch = 0;
    std::vector<Producers::Appended> window;
  };

  void Apply(const ProducerBatch& batch, int64_t offset, size_t max_producers,
             const OpenTransactions& open) {
    Producer& producer = all[batch.producer_id];
    if (std::exchange(producer.epoch, batch.epoch) != batch.epoch) producer.window.clear();
    producer.window.push_back({batch.sequence, batch.last_sequence(), offset, 7 * offset});
    if (producer.window.size() > 5) producer.window.erase(producer.window.begin());
    std::map<int64_t, int64_t> by_age;
    for (const auto& [id, one] : all) by_age[one.window.back().base_offset] = id;
    for (const auto& [last_offset, id] : by_age) {
      if (all.size() > max_producers && last_offset != offset && !open.Find(id)) all.erase(id);
    }
  }
  std::string Encoded() const {
    std::string out;
    AppendUnsignedVarint(&out, all.size());
    for (const auto& [id, producer] : all) {
      AppendVarint(&out, id);
      AppendVarint(&out, producer.epoch);
      AppendUnsignedVarint(&out, producer.window.size());
      for (const Producers::Appended& one : producer.window) {
        AppendVarint(&out, one.sequence);
        AppendVarint(&out, one.last_sequence);
        AppendVarint(&out, one.base_offset);
        AppendVarint(&out, one.timestamp_ms);
      }
    }
    return out;
  }

  std::map<int64_t, Producer> all;
};

TEST(ProducersTableTest, AnyHistoryGivesTheStateAndTheBytesOfTheModel) {
  for (const size_t max_producers : {2, 25}) {
    Random random(max_producers);
    Producers producers(max_producers);
    ModelOfProducers model;
    OpenTransactions open;
    for (int32_t offset = 0; offset < 4'000; ++offset) {
      const auto id = static_cast<int64_t>(random.Below(random.Chance(1, 2) ? 3 : 40));
      if (random.Chance(1, 10)) {
        open.Begin(BeginTransaction::Unnamed({id, 0}));
      } else if (random.Chance(1, 3)) {
        open.End(id);
      } else if (random.Chance(1, 10) && model.all.contains(id)) {
        producers.Expire({id, model.all.extract(id).mapped().window.back().base_offset});
      } else {
        const ProducerBatch batch = Batch(offset, 1, static_cast<int16_t>(offset / 500), id);
        producers.Apply(batch, offset, 7 * offset, &open);
        model.Apply(batch, offset, max_producers, open);
      }
      std::string bytes;
      producers.EncodeTo(&bytes);
      ASSERT_EQ(bytes, model.Encoded()) << offset;
      ByteReader in(bytes);
      if (random.Chance(1, 100)) {
        ASSERT_TRUE(producers.DecodeFrom(&in).ok());
      }
    }
  }
}

std::vector<Producers::Idle> ExpiredBy(IdleProducers& idle, const Producers& producers,
                                       int64_t now_us) {
  const IdleProducers::Rule rule{.idle_us = 100, .kept = producers.kept_if_idle()};
  return idle.Check(producers, now_us, {&rule, 1});
}

TEST(IdleProducersTest, ThoseThatAppendedLastAreKeptHoweverLongTheyAreIdle) {
  Producers producers(20);  // a tenth is kept
  IdleProducers idle;
  for (int64_t id = 5; id > 0; --id) {
    producers.Apply({.producer_id = id, .epoch = 0, .sequence = 0, .count = 1}, 10 - id, 0);
  }
  EXPECT_TRUE(ExpiredBy(idle, producers, 0).empty());
  const auto expired = ExpiredBy(idle, producers, 1'000'000);
  ASSERT_EQ(expired.size(), 3u);
  EXPECT_EQ(expired[0], (Producers::Idle{5, 5}));
  EXPECT_EQ(expired[2], (Producers::Idle{3, 7}));
  for (const auto& one : expired) producers.Expire(one);
  EXPECT_TRUE(ExpiredBy(idle, producers, 2'000'000).empty());
}

TEST(IdleProducersTest, ProducerExpiresAfterItsLastSeenAppend) {
  Producers producers(9);
  IdleProducers idle;
  producers.Apply(Batch(0), 0, 0);
  EXPECT_TRUE(ExpiredBy(idle, producers, 0).empty());
  producers.Apply(Batch(1), 1, 0);
  EXPECT_TRUE(ExpiredBy(idle, producers, 90).empty());
  EXPECT_TRUE(ExpiredBy(idle, producers, 189).empty());
  const auto expired = ExpiredBy(idle, producers, 190);
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0], (Producers::Idle{9, 1}));
}

}  // namespace
}  // namespace jangada::server
