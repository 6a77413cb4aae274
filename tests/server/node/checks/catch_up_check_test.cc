#include "server/node/checks/catch_up_check.h"

#include <gtest/gtest.h>

#include "server/broker/partition_calls.h"
#include "tests/server/partition/virtual_world.h"

namespace jangada::server {
namespace {

/// Node 2 follows node 1 in one partition, and in the controller.
class CatchUpCheckTest : public ::testing::Test {
 protected:
  static constexpr GroupId kGroup{1};

  void Place(bool in_trash) {
    auto topic = std::make_shared<TopicInfo>();
    topic->name = "t";
    topic->id = Uuid::FromRaw("0123456789abcdef").value_or(Uuid());
    topic->partitions = {{.group = kGroup, .replicas = {NodeId(1), NodeId(2)}}};
    if (in_trash) topic->deleted_at_ms = 1;
    metadata_.PutTopic(topic);
  }

  Result<PartitionView> Answer(const TopicPartition& name) {
    const bool is_controller = name == peer_calls::ControllerLog();
    if (!is_controller) {
      ++questions_;
      EXPECT_NE(FindInspected(metadata_, name), nullptr);
      if (error_) return Error{*error_, "no answer"};
    }
    const uint64_t own = is_controller ? end_ - controller_lag_ : own_;
    PartitionView view;
    view.replicas = {{.node = NodeId(1), .live = true, .match_index = end_},
                     {.node = NodeId(2), .live = true, .match_index = own}};
    return view;
  }

  /// The number of replicas that are behind at a look, after which a second passes in which both
  /// logs grow by `load` entries.
  size_t Look(bool ready, const std::vector<GroupId>& lagging = {}, uint64_t load = 0) {
    const size_t behind = check_->Look(metadata_, lagging, ready).replicas;
    world_.RunFor(1'000'000);
    end_ += load;
    own_ += load;
    return behind;
  }

  jangada::testing::VirtualWorld world_;
  jangada::testing::VirtualExecutor executor_{world_};
  ClusterMetadata metadata_;
  uint64_t end_ = 10'000;
  uint64_t own_ = 10'000;
  uint64_t controller_lag_ = 0;
  std::optional<ErrorCode> error_;
  int questions_ = 0;
  std::shared_ptr<CatchUpCheck> check_ = std::make_shared<CatchUpCheck>(
      executor_, NodeId(2),
      [this](const TopicPartition& name, Callback<Result<PartitionView>> done) {
        done(Answer(name));
      });
};

TEST_F(CatchUpCheckTest, OneMissingEntryIsEnoughAlsoInTheTrash) {
  Place(/*in_trash=*/true);
  own_ = end_ - 1;
  for (int i = 0; i < 60; ++i) ASSERT_EQ(Look(/*ready=*/false), 1U) << i;
  own_ = end_;
  Look(/*ready=*/false);
  EXPECT_EQ(Look(/*ready=*/false), 0U);
}

TEST_F(CatchUpCheckTest, AReplicaThatKeepsPaceUnderLoadBecomesReadyAndStaysSo) {
  Place(/*in_trash=*/false);
  own_ = end_ - 3'000;  // three seconds of load
  for (int i = 0; i < 4; ++i) ASSERT_EQ(Look(/*ready=*/false, {kGroup}, 1'000), 1U) << i;
  EXPECT_EQ(Look(/*ready=*/false, {kGroup}, 1'000), 0U);
  for (int i = 0; i < 60; ++i) ASSERT_EQ(Look(/*ready=*/true, {kGroup}, 1'000), 0U) << i;
}

TEST_F(CatchUpCheckTest, AReplicaThatStallsLaterIsFoundOut) {
  Place(/*in_trash=*/false);
  own_ = end_ - 1;
  for (int i = 0; i < 6; ++i) Look(/*ready=*/true, {kGroup});
  for (int i = 0; i < 60; ++i) ASSERT_EQ(Look(/*ready=*/i < 5, {kGroup}), 1U) << i;
}

TEST_F(CatchUpCheckTest, AReadyNodeFindsOutThatItsControllerLogHasStalled) {
  const auto is_behind = [this] { return check_->Look(metadata_, {}, /*ready=*/true).controller; };
  for (int i = 0; i < 20; ++i) Look(/*ready=*/true, {}, 1'000);
  EXPECT_FALSE(is_behind());
  controller_lag_ = 1;
  for (int i = 0; i < 12; ++i) Look(/*ready=*/true);
  EXPECT_TRUE(is_behind());
  controller_lag_ = 0;
  Look(/*ready=*/true);
  EXPECT_FALSE(is_behind());
}

TEST_F(CatchUpCheckTest, TheDeletionOfATopicDoesNotAnswerAQuestionThatIsUnderWay) {
  Place(/*in_trash=*/false);
  error_ = ErrorCode::kUnknownTopic;
  check_->Look(metadata_, {}, /*ready=*/false);
  metadata_.EraseTopic(metadata_.FindTopic("t"));
  Place(/*in_trash=*/true);
  error_.reset();
  own_ = end_ - 1;
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Look(/*ready=*/false), 1U) << i;
}

TEST_F(CatchUpCheckTest, AReadyNodeWithoutLagAsksAboutNoPartition) {
  Place(/*in_trash=*/false);
  Look(/*ready=*/false);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(Look(/*ready=*/i > 1), 0U);
  EXPECT_EQ(questions_, 1);
}

TEST_F(CatchUpCheckTest, ADeletedTopicWithoutALeaderDelaysReadinessOnlyForAWhile) {
  Place(/*in_trash=*/true);
  error_ = ErrorCode::kUnavailable;
  for (int i = 0; i < 30; ++i) ASSERT_EQ(Look(/*ready=*/false), 1U) << i;
  EXPECT_EQ(Look(/*ready=*/false), 0U);
}

TEST_F(CatchUpCheckTest, APartitionThatWasJustPurgedIsNotWaitedFor) {
  Place(/*in_trash=*/true);
  error_ = ErrorCode::kUnknownTopic;
  Look(/*ready=*/false);
  EXPECT_EQ(Look(/*ready=*/false), 0U);
}

}  // namespace
}  // namespace jangada::server
