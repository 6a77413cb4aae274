// Controller: a cluster whose nodes are upgraded one by one uses nothing new before all know it.
#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/controller/controller.h"

namespace jangada::server {
namespace {

constexpr int64_t kDay = 24 * 3'600 * kSecond;

class ControllerUpgradeTest : public ControllerTest {
 protected:
  /// Three nodes of the last release but for node 1, which leads, with a topic.
  void BeginUpgrade() {
    BootThree();
    ASSERT_TRUE(CreateTopic(1, Topic("t", 1, 3)).ok());
    levels_ = {{NodeId(1), kNewestFeatureLevel}};
  }
  void Upgrade(int id) { levels_[NodeId(id)] = kNewestFeatureLevel; }

  Result<uint32_t> Finalize(int at) {
    std::optional<Result<uint32_t>> answer;
    node(at).controller->FinalizeUpgrade([&](auto level) { answer = std::move(level); });
    for (int i = 0; i < 200 && !answer; ++i) RunForSeconds(0.1);
    if (!answer) return Error{ErrorCode::kInternal, "never answered"};
    return *answer;
  }
  uint32_t LevelAt(int id) { return node(id).metadata->feature_level; }
};

TEST_F(ControllerUpgradeTest, IsFinalizedOnceEveryNodeKnowsTheLevel) {
  BeginUpgrade();
  Upgrade(2);
  RunForSeconds(1);
  const Result<uint32_t> early = Finalize(2);
  ASSERT_FALSE(early.ok());
  EXPECT_EQ(early.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(early.error().message.find("node 3 still runs an older version"), std::string::npos)
      << early.error();
  for (const int id : {1, 2, 3}) EXPECT_EQ(LevelAt(id), kFloorFeatureLevel) << id;

  Upgrade(3);
  RunForSeconds(1);
  const Result<uint32_t> level = Finalize(2);
  ASSERT_TRUE(level.ok()) << level.error();
  EXPECT_EQ(*level, kNewestFeatureLevel);
  EXPECT_EQ(LevelAt(2), kNewestFeatureLevel);
  const raft::Index last = log_.last;
  EXPECT_EQ(Finalize(3).value(), kNewestFeatureLevel) << "again";
  EXPECT_EQ(log_.last, last) << "nothing changes the second time";
}

TEST_F(ControllerUpgradeTest, ANodeThatIsDownIsInTheWay) {
  BeginUpgrade();
  for (const int id : {2, 3}) Upgrade(id);
  node(3).TakeDown();
  RunForSeconds(5);
  const Result<uint32_t> level = Finalize(1);
  ASSERT_FALSE(level.ok());
  EXPECT_NE(level.error().message.find("node 3 is down"), std::string::npos) << level.error();
  EXPECT_EQ(LevelAt(1), kFloorFeatureLevel);
}

TEST_F(ControllerUpgradeTest, FinalizesItselfAfterADayWithoutTrouble) {
  finalize_upgrade_after_us_ = kDay / 1'000;
  BeginUpgrade();
  for (const int id : {2, 3}) Upgrade(id);
  RunForSeconds(80);
  EXPECT_EQ(LevelAt(1), kFloorFeatureLevel);
  levels_.erase(NodeId(3));  // goes back to the older program, and comes again
  RunForSeconds(1);
  Upgrade(3);
  RunForSeconds(80);
  EXPECT_EQ(LevelAt(1), kFloorFeatureLevel) << "the time begins anew";
  RunForSeconds(10);
  EXPECT_EQ(LevelAt(1), kNewestFeatureLevel);
}

TEST_F(ControllerUpgradeTest, WaitsForAnOperatorWhereThatIsConfigured) {
  finalize_upgrade_after_us_ = -1;
  BeginUpgrade();
  for (const int id : {2, 3}) Upgrade(id);
  RunForSeconds(200);
  EXPECT_EQ(LevelAt(1), kFloorFeatureLevel);
  EXPECT_TRUE(Finalize(3).ok());
}

TEST_F(ControllerUpgradeTest, AClusterWithoutTopicsNeedsNoWayBack) {
  finalize_upgrade_after_us_ = -1;
  BootThree();
  for (const int id : {1, 2}) Upgrade(id);
  RunForSeconds(2);
  EXPECT_EQ(LevelAt(1), kFloorFeatureLevel) << "node 3 cannot read it";
  Upgrade(3);
  RunForSeconds(1);
  for (const int id : {1, 2, 3}) EXPECT_EQ(LevelAt(id), kNewestFeatureLevel) << id;
}

TEST_F(ControllerUpgradeTest, ANewClusterAnswersOnlyAtItsLevelThoughASeedNodeIsDown) {
  recorded_level_ = kNewestFeatureLevel;
  log_.commit_us = 300'000;
  for (const int id : {1, 2}) Boot(id);
  Lead(1);
  for (int i = 0; i < 50; ++i) {
    RunForSeconds(0.1);
    for (const int id : {1, 2}) {
      ASSERT_TRUE(!node(id).controller->is_current() || LevelAt(id) == kNewestFeatureLevel) << id;
    }
  }
  EXPECT_TRUE(node(2).controller->is_current());
  EXPECT_EQ(node(2).metadata->headers_true_from_ms, 1);
}

TEST_F(ControllerUpgradeTest, AnOldLogIsRaisedToTheFloorFirstThoughANodeIsDown) {
  for (const int id : {1, 2}) Boot(id);
  record::CreateTopic kept = MakeTopic("kept", {Nodes({1})});
  kept.configs["cleanup.policy"] = "compact";
  log_.Append(
      record::EncodeCommand({1, record::FoundCluster{MakeUuid(7), MakeSeedNodes({1, 2, 3})}}));
  log_.Append(record::EncodeCommand({2, kept}));
  RunForSeconds(1);
  ASSERT_EQ(LevelAt(1), kFirstFeatureLevel);
  const int64_t before_ms = executor_.WallNowMs();
  Lead(1);
  RunForSeconds(2);
  const auto third = record::DecodeCommand(log_.entries.at(2).payload.view());
  EXPECT_TRUE(std::holds_alternative<record::SetFeatureLevel>(third->body));
  EXPECT_EQ(LevelAt(2), kFloorFeatureLevel);
  EXPECT_TRUE(node(2).controller->is_current());
  EXPECT_GE(node(2).metadata->headers_true_from_ms, before_ms);
  EXPECT_FALSE(node(2).metadata->FindTopic("kept")->compacts);
}

}  // namespace
}  // namespace jangada::server
