// Which leader's tails a restore point takes for a partition.
#include "server/backup/point/point_builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "server/backup/restore/restore_plan.h"
#include "storage/record_batch/patch.h"

namespace jangada::server::backup {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;

class PointOfTails : public ::testing::Test {
 protected:
  static constexpr uint64_t kGroup = 1;
  /// A tail of the node whose id is the term. It has an empty index, one piece, and its date as
  /// the state of its queues.
  struct Written {
    int64_t date_ms = 0;
    uint64_t term = 0;
    OffsetRange piece;
    int64_t needs_from_ms = date_ms;
    bool is_complete = true;
    int64_t positions_late_ms = 0;
    int64_t patches_ms = 0;  // its state is a patch of that of the tail with this date
  };

  /// `tails`: the newest first.
  const PartitionPoint& Build(const std::vector<Written>& tails) {
    auto topic = std::make_shared<TopicInfo>();
    topic->partitions.emplace_back().group = GroupId(kGroup);
    point_.image.PutTopic(topic);
    PointBuilder builder(&point_);
    for (const Written& tail : tails) {
      if (!builder.Needs(tail.date_ms)) break;
      builder.Add({{tail.date_ms, NodeId(static_cast<int32_t>(tail.term)), 1}, 2},
                  DirectoryOf(tail));
    }
    builder.Finish();
    return point_.partitions.at(GroupId(kGroup));
  }

  static TailDirectory DirectoryOf(const Written& tail) {
    TailDirectory directory;
    directory.set_next_group(kGroup + 1);
    directory.set_needs_from_ms(tail.needs_from_ms);
    directory.set_positions_late_ms(tail.positions_late_ms);
    WriteClaims({{GroupId(kGroup), tail.term, tail.is_complete ? tail.date_ms : 0}}, tail.date_ms,
                &directory);
    TailDirectory::PartitionNote* note = directory.add_partitions();
    note->set_group(kGroup);
    note->set_term(tail.term);
    note->set_chunks(bucket::BucketState().Encode());
    const std::string queues = std::to_string(tail.date_ms);
    if (tail.patches_ms == 0) {
      note->set_queues(queues);
    } else {
      note->set_queues_patch(storage::MakePatch(std::to_string(tail.patches_ms), queues).value());
    }
    note->mutable_piece()->set_base_offset(tail.piece.first);
    note->mutable_piece()->set_end_offset(tail.piece.end);
    return directory;
  }

  RestorePoint point_{.query = {.backup = {}, .until_ms = INT64_MAX, .positions_ms = INT64_MAX}};
};

TEST_F(PointOfTails, TheTailsOfAReplacedLeaderDoNotCount) {
  // The sweep has taken the tail that the leader of term 1 needs.
  const PartitionPoint& partition =
      Build({{.date_ms = 100'000, .term = 1, .piece = {5, 10}, .needs_from_ms = 90'000},
             {.date_ms = 99'000, .term = 2, .piece = {0, 30}}});
  EXPECT_EQ(partition.term, 2U);
  EXPECT_EQ(partition.backup->end_offset, 30);
  EXPECT_EQ(point_.complete_ms, 99'000);
  EXPECT_TRUE(point_.reaches_floor);
}

TEST_F(PointOfTails, ASuccessorIsFoundBehindATailThatNeedsNoOther) {
  EXPECT_EQ(Build({{100'000, 1, {0, 10}}, {96'000, 2, {0, 30}}}).term, 2U);
}

TEST_F(PointOfTails, AReplacedLeaderIsFoundBehindOneThatIsNotCompleteYet) {
  const PartitionPoint& partition =
      Build({{.date_ms = 102'000, .term = 3, .piece = {30, 40}, .is_complete = false},
             {.date_ms = 100'000, .term = 1, .piece = {5, 10}, .needs_from_ms = 90'000},
             {.date_ms = 99'000, .term = 2, .piece = {0, 30}}});
  EXPECT_EQ(partition.term, 2U);
  EXPECT_TRUE(point_.reaches_floor);
}

TEST_F(PointOfTails, ThePositionsOfAReplacedLeaderDoNotCount) {
  // The sweep has taken the tail that the leader of term 1 needs.
  point_.query.positions_ms = 100'500;
  const PartitionPoint& partition =
      Build({{.date_ms = 103'000, .term = 2, .piece = {30, 40}, .needs_from_ms = 99'000},
             {.date_ms = 100'000, .term = 1, .piece = {5, 10}, .needs_from_ms = 90'000},
             {.date_ms = 99'000, .term = 2, .piece = {0, 30}}});
  EXPECT_EQ(partition.backup->end_offset, 40);
  EXPECT_EQ(partition.backup->queue_states, "99000");
  EXPECT_EQ(point_.repeats_from_ms, 99'000);
  EXPECT_TRUE(point_.reaches_floor);
}

TEST_F(PointOfTails, ASuccessorsPositionsAreFoundLongBeforeTheNewestTail) {
  point_.query.positions_ms = 100'500;
  const PartitionPoint& partition =
      Build({{900'000, 2, {0, 40}}, {100'000, 1, {0, 10}}, {96'000, 2, {0, 30}}});
  EXPECT_EQ(partition.backup->queue_states, "96000");
}

TEST_F(PointOfTails, TheNewestPatchOfTheQueuesIsAppliedToTheirLastWholeState) {
  point_.query.positions_ms = 200'000;
  const PartitionPoint& partition = Build({{.date_ms = 100'000,
                                            .term = 1,
                                            .piece = {20, 30},
                                            .needs_from_ms = 90'000,
                                            .patches_ms = 90'000},
                                           {.date_ms = 95'000,
                                            .term = 1,
                                            .piece = {10, 20},
                                            .needs_from_ms = 90'000,
                                            .patches_ms = 90'000},
                                           {90'000, 1, {0, 10}}});
  EXPECT_EQ(partition.backup->queue_states, "100000");
}

TEST_F(PointOfTails, ALaterTermFromLongBeforeDoesNotCount) {
  EXPECT_EQ(Build({{900'000, 1, {0, 10}, /*needs_from_ms=*/1}, {100'000, 2, {0, 30}}}).term, 1U);
}

TEST_F(PointOfTails, PositionsFromBeforeTheFirstTailKeepAllTails) {
  point_.query.positions_ms = 50'000;
  Build({{100'000, 1, {10, 20}}, {60'000, 1, {0, 10}}});
  EXPECT_EQ(point_.floor_ms, 60'000);
}

TEST_F(PointOfTails, WorkIsRepeatedFromTheTailThatGivesThePositions) {
  point_.query.positions_ms = 98'000;
  EXPECT_EQ(Build({{100'000, 1, {10, 20}}, {95'000, 1, {0, 10}}}).backup->queue_states, "95000");
  EXPECT_EQ(point_.repeats_from_ms, 95'000);
}

TEST_F(PointOfTails, PositionsThatANodeNotedAfterAPauseDoNotCountForTheTailsDate) {
  point_.query.positions_ms = 98'000;
  const PartitionPoint& partition =
      Build({{.date_ms = 95'000, .term = 1, .piece = {10, 20}, .positions_late_ms = 4'000},
             {90'000, 1, {0, 10}}});
  EXPECT_EQ(partition.backup->queue_states, "90000");
  EXPECT_EQ(point_.repeats_from_ms, 90'000);
}

TEST_F(PointOfTails, ThePlanWarnsOfPartitionsThatAreNewerThanItsImage) {
  for (const uint64_t next_group : {kGroup, kGroup + 1}) {
    RestorePoint point{.query = point_.query};
    point.image.next_group = next_group;
    PointBuilder builder(&point);
    builder.Add({{100'000, NodeId(1), 1}, 2}, DirectoryOf({100'000, 1, {0, 10}}));
    builder.Finish();
    const v1::RestorePlan plan = PlanOf(point, {});
    EXPECT_EQ(std::ranges::count_if(
                  plan.warnings(), [](const auto& one) { return one.ends_with("partitions: 1)"); }),
              next_group == kGroup ? 1 : 0);
  }
}

TEST_F(PointOfTails, StateThatCannotBeDecodedIsAFaultOfThePoint) {
  const PartitionPoint& partition = Build({{100'000, 1, {0, 10}}});  // a date is no state of queues
  EXPECT_EQ(partition.backup->DecodeQueues().error().code, ErrorCode::kDataCorrupt);
  point_.offsets[GroupId(kGroup)]["readers"].set_offsets("no offsets");
  FindUndecodableStates(&point_);
  const v1::RestorePlan plan = PlanOf(point_, {});
  EXPECT_THAT(plan.warnings(), Contains(HasSubstr("a state of queues that cannot be decoded")));
  EXPECT_THAT(plan.warnings(), Contains(HasSubstr("a group's offsets that cannot be decoded")));
}

TEST_F(PointOfTails, ATopicThatIsNotUploadedHoldsNoPositionsBack) {
  for (const bool is_uploaded : {true, false}) {
    RestorePoint point{.query = {.backup = {}, .until_ms = INT64_MAX}};
    for (const uint64_t group : {kGroup, kGroup + 1}) {
      auto topic = std::make_shared<TopicInfo>();
      topic->name = std::to_string(group);
      topic->id = Uuid::Parse("00000000-0000-0000-0000-00000000000" + topic->name).value_or(Uuid());
      topic->partitions.emplace_back().group = GroupId(group);
      if (group != kGroup && !is_uploaded) topic->configs["remote.log.copy.disable"] = "true";
      point.image.PutTopic(topic);
    }
    TailDirectory directory;
    directory.set_next_group(kGroup + 2);
    WriteClaims({{GroupId(kGroup), 1, 100'000}, {GroupId(kGroup + 1), 1, 50'000}}, 100'000,
                &directory);
    PointBuilder builder(&point);
    builder.Add({{100'000, NodeId(1), 1}, 1}, directory);
    builder.Finish();
    EXPECT_EQ(point.complete_ms, is_uploaded ? 50'000 : 100'000);
  }
}

TEST_F(PointOfTails, APartitionThatIsUploadedAgainLacksNoTail) {
  const PartitionPoint& partition = Build(
      {{.date_ms = 100'000, .term = 1, .piece = {}, .is_complete = false}, {99'000, 1, {20, 30}}});
  EXPECT_EQ(partition.lack, PartitionPoint::Lack::kUploading);
  EXPECT_EQ(partition.backup->end_offset, 0);
}

TEST_F(PointOfTails, ACompletePartitionWhosePiecesHaveAHoleLacksATail) {
  const PartitionPoint& partition = Build({{100'000, 1, {20, 30}}, {99'000, 1, {0, 10}}});
  EXPECT_EQ(partition.lack, PartitionPoint::Lack::kLostTail);
  EXPECT_EQ(partition.backup->end_offset, 10);
}

}  // namespace
}  // namespace jangada::server::backup
