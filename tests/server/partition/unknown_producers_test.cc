// Which first batch is taken of a producer that the log does not know.
#include "server/partition/unknown_producers.h"

#include <gtest/gtest.h>

namespace jangada::server {
namespace {

ProducerBatch OneRecord(int32_t sequence, int16_t epoch = 0, int64_t id = 9) {
  return {id, epoch, sequence, 1};
}

class StrangersTest : public ::testing::Test {
 protected:
  StrangersTest() { strangers_.Begin(0, /*first=*/true); }
  bool Admits(const ProducerBatch& batch, int64_t now_us = 0) {
    const Status status = strangers_.Admit(batch, now_us, /*explained=*/true);
    EXPECT_TRUE(status.ok() || status.error().code == ErrorCode::kUnavailable);
    return status.ok();
  }

  UnknownProducers strangers_;
};

TEST_F(StrangersTest, ABatchIsTakenWhenItComesAgainAndNothingBeforeIt) {
  EXPECT_FALSE(Admits(OneRecord(20)));
  EXPECT_FALSE(Admits(OneRecord(20)));
  EXPECT_TRUE(Admits(OneRecord(20)));
}

TEST_F(StrangersTest, OfAPipelineTheLowestIsTaken) {
  for (int i = 1; i < UnknownProducers::kTries; ++i) {
    for (const int32_t sequence : {22, 21, 20, 23}) EXPECT_FALSE(Admits(OneRecord(sequence)));
  }
  EXPECT_FALSE(Admits(OneRecord(21)));
  EXPECT_TRUE(Admits(OneRecord(20)));
}

TEST_F(StrangersTest, WhoComesBeforeAllOthersBeginsTheCountAnew) {
  EXPECT_FALSE(Admits(OneRecord(1)));
  EXPECT_FALSE(Admits(OneRecord(1)));
  EXPECT_FALSE(Admits(OneRecord(2147483647))) << "it comes before 0";
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(Admits(OneRecord(1)));
}

TEST_F(StrangersTest, EachEpochOfEachProducerCountsForItself) {
  for (int i = 1; i < UnknownProducers::kTries; ++i) {
    EXPECT_FALSE(Admits(OneRecord(7, 0)));
    EXPECT_FALSE(Admits(OneRecord(7, 1)));
    EXPECT_FALSE(Admits(OneRecord(7, 0, 10)));
  }
  EXPECT_TRUE(Admits(OneRecord(7, 1)));
}

TEST_F(StrangersTest, ALaterLeaderWaitsUntilNothingIsLeftAtTheOneBefore) {
  strangers_.Begin(1000, /*first=*/false);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(Admits(OneRecord(20), 1000 + i));
  EXPECT_FALSE(Admits(OneRecord(20), 1000 + UnknownProducers::kElsewhereUs - 1));
  EXPECT_TRUE(Admits(OneRecord(20), 1000 + UnknownProducers::kElsewhereUs));
}

}  // namespace
}  // namespace jangada::server
