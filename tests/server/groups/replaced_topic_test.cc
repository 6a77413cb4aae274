// A topic is deleted and created again while groups read it: no offset of the former topic counts
// for the new one.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/server/groups/consumer_bench.h"

namespace jangada::server::groups::testing {
namespace {

class ReplacedTopicTest : public ConsumerBench {
 protected:
  void Replace() {
    cluster_.RemoveTopic("t");
    cluster_.AddTopic("t", 4);
  }
  /// Commits offset 7 of partition 0, and returns the error of the whole or of the offset.
  GroupError CommitAs(const Consumer& consumer, const std::string& topic = "t") {
    const GroupMembership member{"g", consumer.says.epoch, consumer.says.member_id, {}};
    const OffsetErrors errors = cluster_.Commit(cluster_.AwaitLeader(), member, topic, 0, 7);
    return errors.each.empty() ? errors.error : errors.each.front();
  }
  int64_t Committed() { return cluster_.Fetch(cluster_.AwaitLeader(), "g", "t", 0); }
};

class ReplacedTopicOfMemberTest : public ReplacedTopicTest,
                                  public ::testing::WithParamInterface<Consumer::Kind> {
 protected:
  Consumer& Start() {
    const bool is_classic = GetParam() != Consumer::Kind::kIncremental;
    Consumer& consumer = is_classic ? AddClassic("m", GetParam()) : Add("m");
    EXPECT_TRUE(Settles());
    EXPECT_EQ(CommitAs(consumer), GroupError::kNone);
    return consumer;
  }
};

TEST_P(ReplacedTopicOfMemberTest, ItsCommitsCountOnceItHasDroppedItsPositions) {
  Consumer& consumer = Start();
  Replace();
  EXPECT_NE(CommitAs(consumer), GroupError::kNone);
  EXPECT_EQ(Committed(), -1);
  RunFor(2 * kSecond);
  ASSERT_TRUE(Settles());
  EXPECT_EQ(consumer.partitions_paused, 4U);
  EXPECT_EQ(CommitAs(consumer), GroupError::kNone);
  EXPECT_EQ(Committed(), 7);
}

TEST_P(ReplacedTopicOfMemberTest, TheNextCoordinatorKnowsWhichTopicItHolds) {
  const Consumer& consumer = Start();
  Replace();
  KillCoordinator();
  EXPECT_NE(CommitAs(consumer), GroupError::kNone);
  EXPECT_EQ(Committed(), -1);
}

TEST_P(ReplacedTopicOfMemberTest, ItKeepsItsPartitionsAndOffsetsWhenTheSameTopicComesBack) {
  const Consumer& consumer = Start();
  const auto topic = cluster_.metadata().FindTopic("t");
  cluster_.TrashTopic("t");
  EXPECT_EQ(CommitAs(consumer), GroupError::kUnknownTopic);
  cluster_.UndeleteTopic(topic);
  RunFor(2 * kSecond);
  EXPECT_EQ(consumer.partitions_paused, 0U);
  EXPECT_EQ(Committed(), 7);
  EXPECT_EQ(CommitAs(consumer), GroupError::kNone);
}

INSTANTIATE_TEST_SUITE_P(Groups, ReplacedTopicOfMemberTest,
                         ::testing::Values(Consumer::Kind::kIncremental, Consumer::Kind::kEager,
                                           Consumer::Kind::kCooperative));

TEST_F(ReplacedTopicTest, AMemberThatIsSlowToGiveItUpCommitsItsOtherTopics) {
  cluster_.AddTopic("other", 1);
  Consumer& consumer = Add("m", {"other", "t"});
  ASSERT_TRUE(Settles(5));
  consumer.releases = false;
  Replace();
  RunFor(2 * kSecond);
  EXPECT_EQ(CommitAs(consumer), GroupError::kTopicReplaced);
  EXPECT_EQ(CommitAs(consumer, "other"), GroupError::kNone);
}

TEST_F(ReplacedTopicTest, AClassicMemberBesideOthersIsFenced) {
  cluster_.AddTopic("other", 1);
  const Consumer& classic = AddClassic("classic", Consumer::Kind::kCooperative);
  Add("m", {"other"});
  ASSERT_TRUE(Settles(5));
  Replace();
  EXPECT_EQ(CommitAs(classic), GroupError::kIllegalGeneration);
}

TEST_F(ReplacedTopicTest, ACheckpointKeepsTheIdsOfAssignedTopics) {
  AddClassic("m", Consumer::Kind::kEager);
  ASSERT_TRUE(Settles());
  const CoordinatorState& state = cluster_.leader().state();
  EXPECT_EQ(state.Find("g")->assigned_topics.at("t"), cluster_.metadata().FindTopic("t")->id);
  CoordinatorState restored;
  ASSERT_TRUE(restored.Restore(state.Encode().view()).ok());
  EXPECT_TRUE(restored == state);
}

TEST_F(ReplacedTopicTest, ACommitWithoutAMemberIsJudgedByTheIdThatItNames) {
  const auto commit = [this](const Uuid& topic_id) {
    CommitOffsets request{.member = {.group = "g"},
                          .offsets = {{.where = {"t", 0}, .offset = 7, .topic_id = topic_id}}};
    const auto errors = cluster_.Await<OffsetErrors>([&](Callback<OffsetErrors> done) {
      cluster_.leader().Commit(std::move(request), std::move(done));
    });
    return errors.each.at(0);
  };
  const Uuid former = cluster_.metadata().FindTopic("t")->id;
  Replace();
  EXPECT_EQ(commit(former), GroupError::kTopicReplaced);
  EXPECT_EQ(Committed(), -1);
  EXPECT_EQ(commit(cluster_.metadata().FindTopic("t")->id), GroupError::kNone);
}

class StagedForReplacedTopicTest : public ::testing::Test {
 protected:
  static constexpr int64_t kProducer = 3;

  StagedForReplacedTopicTest() {
    state_.Apply(BeginTransaction{.transactional_id = "x", .producer = {kProducer, 0}});
    state_.Apply(StageCommand{kProducer, OffsetIn(former_, 0)});
  }
  static CommitCommand OffsetIn(const Uuid& topic_id, int32_t partition) {
    CommitCommand command{.group = "g"};
    command.topics["t"].topic_id = topic_id;
    command.topics["t"].partitions[partition].offset = 7;
    return command;
  }
  void CommitAndExpectOnlyPartitionOne() {
    state_.Apply(EndTransactionCommand{kProducer, true});
    EXPECT_EQ(state_.FindOffset("g", {"t", 0}, current_), nullptr);
    EXPECT_NE(state_.FindOffset("g", {"t", 1}, current_), nullptr);
    EXPECT_EQ(state_.staged().bytes(), 0U);
  }

  Random random_{1};
  Uuid former_ = Uuid::Make(random_);
  Uuid current_ = Uuid::Make(random_);
  CoordinatorState state_;
};

TEST_F(StagedForReplacedTopicTest, ItDoesNotJoinWhatItsTransactionStagesForTheNewTopic) {
  state_.Apply(StageCommand{kProducer, OffsetIn(current_, 1)});
  CommitAndExpectOnlyPartitionOne();
}

TEST_F(StagedForReplacedTopicTest, ItDoesNotEraseWhatWasCommittedForTheNewTopic) {
  state_.Apply(OffsetIn(current_, 1));
  CommitAndExpectOnlyPartitionOne();
}

TEST_F(StagedForReplacedTopicTest, ReadersOfTheNewTopicDoNotWaitForIt) {
  EXPECT_TRUE(state_.staged().Has("g", {"t", 0}, former_));
  EXPECT_FALSE(state_.staged().Has("g", {"t", 0}, current_));
}

}  // namespace
}  // namespace jangada::server::groups::testing
