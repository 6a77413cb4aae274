// Which commands a partition's replicas refuse. A sound leader seldom proposes one, so the
// simulator seldom sees these rules at work.
#include "server/bucket/bucket_state.h"

#include <gtest/gtest.h>

namespace jangada::server::bucket {
namespace {

class BucketRules : public ::testing::Test {
 protected:
  using Kind = BucketCommand::Kind;

  BucketRules() { EXPECT_TRUE(Add(Next(0, 10))); }

  /// As the leader would begin it now.
  BucketCommand Next(int64_t base_offset, int64_t end_offset) const {
    return {.chunk = Extent{.id = {.term = log_.term, .serial = state_.serial()},
                            .base_offset = base_offset,
                            .end_offset = end_offset},
            .delete_horizon = log_.delete_horizon};
  }
  /// Whether an index has taken it.
  bool Add(const BucketCommand& command) {
    const ChunkIndex before = state_.growing();
    state_.Apply(command, log_);
    return state_.growing() != before;
  }
  void Apply(Kind kind, int64_t offset = 0) {
    state_.Apply({.kind = kind, .offset = offset}, log_);
  }

  LogPoints log_{.term = 5, .high_watermark = 100};
  BucketState state_;
};

TEST_F(BucketRules, OfTwoChunksThatWereBegunAtOnePointOnlyTheFirstCounts) {
  const BucketCommand first = Next(10, 20);
  const BucketCommand second = Next(10, 30);
  EXPECT_TRUE(Add(first));
  EXPECT_FALSE(Add(second));
  EXPECT_FALSE(Add(first));
}

TEST_F(BucketRules, AChunkOfAnotherTermDoesNotCount) {
  const BucketCommand late = Next(10, 20);
  ++log_.term;
  EXPECT_FALSE(Add(late));
  EXPECT_TRUE(Add(Next(10, 20)));
}

TEST_F(BucketRules, AChunkThatLeavesAHoleOrAddsNothingEndsItsTurn) {
  for (const auto& [base_offset, end_offset] : {std::pair(11, 20), std::pair(0, 10)}) {
    const uint64_t serial = state_.serial();
    EXPECT_FALSE(Add(Next(base_offset, end_offset)));
    EXPECT_GT(state_.serial(), serial);  // so the sweep takes its object
  }
}

TEST_F(BucketRules, RecordsLeaveTheDisksOnlyAsFarAsChunksReach) {
  Apply(Kind::kTrimLocal, 50);
  EXPECT_EQ(state_.local_start(), 10);
  Apply(Kind::kTrimLocal, 3);
  EXPECT_EQ(state_.local_start(), 10);
}

TEST_F(BucketRules, ChunksWithTheOnlyCopiesAreNeitherForgottenNorRewritten) {
  Apply(Kind::kTrimLocal, 10);
  const BucketState before = state_;
  Apply(Kind::kForget);
  Apply(Kind::kBeginRewrite);
  state_.OnDeleteHorizon(50, 0);
  EXPECT_EQ(state_, before);
}

TEST_F(BucketRules, ALostChunkIsWrittenAgainOnlyFromRecordsThatTheDisksHold) {
  EXPECT_TRUE(Add(Next(10, 20)));
  Apply(Kind::kTrimLocal, 10);
  const auto rewrite_from = [this](size_t chunk) {
    const std::vector<Extent>& all = state_.index().extents;
    BucketState kept = state_;
    kept.Truncate({all.begin(), all.begin() + static_cast<ptrdiff_t>(chunk)}, all.at(chunk), 0);
    return BucketCommand{.kind = Kind::kRewriteFrom, .chunks = kept.Encode()};
  };
  EXPECT_FALSE(Add(rewrite_from(0)));
  const BucketCommand second = rewrite_from(1);
  EXPECT_TRUE(Add(second));
  EXPECT_EQ(state_.index().end_offset, 20);
  EXPECT_TRUE(Add(Next(10, 20)));
  EXPECT_FALSE(state_.rewrite());
  EXPECT_FALSE(Add(second));
}

TEST_F(BucketRules, ReadersKeepTheOldIndexUntilARewriteHasCaughtUp) {
  Apply(Kind::kBeginRewrite);
  const ChunkIndex old = state_.index();
  EXPECT_TRUE(Add(Next(0, 6)));
  Apply(Kind::kTrimLocal, 6);
  EXPECT_EQ(state_.local_start(), 0);
  EXPECT_EQ(state_.index(), old);
  EXPECT_TRUE(Add(Next(6, 12)));
  EXPECT_FALSE(state_.rewrite());
  EXPECT_EQ(state_.index().extents.size(), 2U);
}

TEST_F(BucketRules, AnIndexThatTheDeleteHorizonPassesIsDropped) {
  state_.OnDeleteHorizon(10, 0);
  EXPECT_EQ(state_.index().end_offset, 10);
  state_.OnDeleteHorizon(11, 0);
  EXPECT_TRUE(state_.index().extents.empty());
  EXPECT_EQ(state_.index().end_offset, 0);
}

TEST_F(BucketRules, AChunkThatWasReadWhileTheHorizonRoseIntoItDoesNotCount) {
  Apply(Kind::kForget);
  const BucketCommand read_before = Next(0, 20);
  log_.delete_horizon = 15;
  EXPECT_FALSE(Add(read_before));
  EXPECT_TRUE(Add(Next(0, 20)));
}

TEST_F(BucketRules, ReplicasThatHaveLostCommandsAgreeAgainOnceTheLeaderRepeatsItsState) {
  BucketState behind = state_;
  EXPECT_TRUE(Add(Next(10, 20)));
  Apply(Kind::kTrimLocal, 20);
  const BucketCommand repeat{.kind = Kind::kRepeat, .chunks = state_.Encode()};
  const BucketCommand under_way = Next(20, 30);
  EXPECT_TRUE(Add(under_way));
  behind.Apply(under_way, log_);
  for (BucketState* replica : {&state_, &behind}) replica->Apply(repeat, log_);
  EXPECT_EQ(behind.Encode(), state_.Encode());
  EXPECT_EQ(state_.index().end_offset, 20);
  EXPECT_EQ(behind.local_start(), 20);
  EXPECT_FALSE(Add(under_way));
}

TEST_F(BucketRules, ARepeatedStateDropsNoChunkWhoseRecordsHaveLeftTheDisks) {
  const BucketCommand repeat{.kind = Kind::kRepeat, .chunks = state_.Encode()};
  EXPECT_TRUE(Add(Next(10, 20)));
  Apply(Kind::kTrimLocal, 20);
  state_.Apply(repeat, log_);
  EXPECT_EQ(state_.index().end_offset, 20);
}

TEST_F(BucketRules, ATrimPassesTheChunksAndCountsWhatTheyMissed) {
  const BucketCommand under_way = Next(10, 40);
  state_.Trim(25, log_.high_watermark);
  log_.log_start_offset = 25;
  EXPECT_EQ(state_.missed(), 15);
  EXPECT_TRUE(Add(under_way));
  EXPECT_EQ(state_.index().first_held, 10);  // so an erasure writes it again
}

}  // namespace
}  // namespace jangada::server::bucket
