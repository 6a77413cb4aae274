// Which topics get three replicas when a cluster grows, and which keep their number.
#include "server/controller/default_replicas.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/controller/placement.h"
#include "server/controller/records.h"
#include "tests/server/controller/fakes.h"

namespace jangada::server {
namespace {

class DefaultReplicasTest : public testing::Test {
 protected:
  void RaiseLevel(uint32_t level = kGrowingReplicasFeatureLevel) {
    MustApply(record::SetFeatureLevel{.level = level}, &metadata_);
  }
  void Join(int32_t node) {
    MustApply(record::AdmitNode{NodeId(node)}, &metadata_);
    MustApply(record::RegisterNode{MakeNode(node)}, &metadata_);
  }
  /// Two partitions on node 1.
  void Create(const std::string& name, bool by_default, TopicKind kind = TopicKind::kRecords) {
    record::CreateTopic topic = MakeTopic(name, {Nodes({1}), Nodes({1})});
    topic.kind = kind;
    topic.awaits_third_node = by_default;
    MustApply(topic, &metadata_);
  }
  /// As `topic alter --replicas` ends, where no replica has to move.
  void KeepPresentReplicas(const std::string& name) {
    record::ChangeReplicas keep;
    for (const PartitionInfo& partition : metadata_.FindTopic(name)->partitions) {
      keep.changes.push_back(ChangeTo(partition, partition.replicas));
      keep.changes.back().sets_factor = true;
    }
    MustApply(keep, &metadata_);
  }
  void MoveByHand(const std::string& name, size_t partition, const std::vector<NodeId>& to) {
    record::ReplicaChange move = ChangeTo(metadata_.FindTopic(name)->partitions.at(partition), to);
    move.by_hand = true;
    MustApply(record::ChangeReplicas{{move}}, &metadata_);
  }
  int32_t Factor(const std::string& name, size_t partition = 0) const {
    const auto topic = metadata_.FindTopic(name);
    return ReplicationFactorOf(*topic, topic->partitions.at(partition));
  }
  ClusterMetadata& metadata() { return metadata_; }

 private:
  ClusterMetadata metadata_ = MakeCluster({1});
};

TEST_F(DefaultReplicasTest, ATopicLacksNothingUntilTheThirdNodeHasStartedAndThenGetsThree) {
  RaiseLevel();
  Create("default", true);
  Create("chosen", false);
  Join(2);
  MustApply(record::AdmitNode{NodeId(3)}, &metadata());
  MustApply(record::RegisterNode{MakeNode(2, "another rack")}, &metadata());
  EXPECT_EQ(metadata().partitions.short_of_replicas, 0U);

  metadata() = record::DecodeMetadata(record::EncodeMetadata(metadata()).view()).value();
  Join(3);
  EXPECT_EQ(Factor("default"), 3);
  EXPECT_EQ(Factor("chosen"), 1);
  const auto changes = PlanFillUp(metadata(), Candidates(metadata(), Nodes({1, 2, 3})), 100);
  ASSERT_EQ(changes.size(), 2U);
  for (const record::ReplicaChange& change : changes) EXPECT_EQ(change.replicas.size(), 3U);
}

TEST_F(DefaultReplicasTest, ATopicThatWasPlannedJustBeforeTheThirdNodeGetsThree) {
  RaiseLevel();
  Join(2);
  Join(3);
  Create("late", true);
  EXPECT_EQ(Factor("late"), 3);
}

TEST_F(DefaultReplicasTest, ATopicInTheTrashGetsThreeToo) {
  RaiseLevel();
  Create("gone", true);
  const Uuid id = metadata().FindTopic("gone")->id;
  MustApply(record::TrashTopic{.name = "gone", .id = id, .deleted_at_ms = 1}, &metadata());
  Join(2);
  Join(3);
  EXPECT_EQ(metadata().trash.at(id)->replication_factor, 3);
}

TEST_F(DefaultReplicasTest, ANumberThatIsGivenLaterStays) {
  RaiseLevel();
  for (const char* name : {"confirmed", "moved", "partly-moved"}) Create(name, true);
  Join(2);
  KeepPresentReplicas("confirmed");
  MoveByHand("moved", 0, Nodes({1, 2}));
  MoveByHand("moved", 1, Nodes({1, 2}));
  MoveByHand("partly-moved", 0, Nodes({1, 2}));
  Join(3);
  EXPECT_EQ(Factor("confirmed"), 1);
  EXPECT_EQ(Factor("moved"), 2);
  EXPECT_EQ(Factor("partly-moved", 0), 2);
  EXPECT_EQ(Factor("partly-moved", 1), 3);
}

TEST_F(DefaultReplicasTest, AnUpgradeGivesOnlyTheInternalTopicsThreeAndOnlyOnce) {
  RaiseLevel(kGrowingReplicasFeatureLevel - 1);
  Create(kGroupsTopic, false, TopicKind::kGroups);
  Create(kTransactionsTopic, false, TopicKind::kTransactions);
  Create("older", false);
  Join(2);
  Join(3);
  EXPECT_EQ(Factor(kGroupsTopic), 1);
  RaiseLevel();
  EXPECT_EQ(Factor(kGroupsTopic), 3);
  EXPECT_EQ(Factor(kTransactionsTopic), 3);
  EXPECT_EQ(Factor("older"), 1);

  KeepPresentReplicas(kGroupsTopic);
  RaiseLevel();
  Join(4);
  EXPECT_EQ(Factor(kGroupsTopic), 1);
}

TEST_F(DefaultReplicasTest, TheInternalTopicsOfAnUpgradedSingleNodeGetThreeWhenItGrows) {
  RaiseLevel(kGrowingReplicasFeatureLevel - 1);
  Create(kGroupsTopic, false, TopicKind::kGroups);
  RaiseLevel();
  EXPECT_EQ(Factor(kGroupsTopic), 1);
  Join(2);
  Join(3);
  EXPECT_EQ(Factor(kGroupsTopic), 3);
}

TEST_F(DefaultReplicasTest, NothingIsRecordedWhileAnOlderVersionMayHaveToReadIt) {
  RaiseLevel(kGrowingReplicasFeatureLevel - 1);
  EXPECT_FALSE(AwaitsThirdNode(metadata(), 1));
  RaiseLevel();
  EXPECT_TRUE(AwaitsThirdNode(metadata(), 1));
  EXPECT_FALSE(AwaitsThirdNode(metadata(), 3));
}

}  // namespace
}  // namespace jangada::server
