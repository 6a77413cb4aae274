#include "server/controller/trash.h"

#include "controller_fixture.h"
#include "server/controller/apply_record.h"
#include "server/controller/placement.h"

namespace jangada::server {
namespace {

using Ids = std::vector<Uuid>;
constexpr int64_t kGiB = 1 << 30;

// ---- records and plans ----

class TrashTest : public testing::Test {
 protected:
  TrashTest() { MustApply(record::SetFeatureLevel{kFloorFeatureLevel}, &metadata_); }

  Uuid CreateAndDelete(const std::string& name, int64_t at_ms,
                       const Assignment& assignment = {Nodes({1, 2, 3})}) {
    const record::CreateTopic topic = MakeTopic(name, assignment);
    MustApply(topic, &metadata_);
    MustApply(record::TrashTopic{name, topic.id, at_ms}, &metadata_);
    return topic.id;
  }
  Ids Due(bool reclaiming = false) { return PlanPurge(metadata_, policy_, reclaiming).topics; }
  NodeView& SetDisk(int node, int64_t free, int64_t total) {
    return policy_.nodes[NodeId(node)] = {
               .live = true, .condition = {.disk_free_bytes = free, .disk_total_bytes = total}};
  }

  ClusterMetadata metadata_ = MakeCluster({1, 2, 3, 4});
  TrashPolicy policy_{.retention_ms = 1'000, .clock_agreed = true};
};

TEST_F(TrashTest, ATopicComesBackAsItWasAlsoFromACheckpoint) {
  record::CreateTopic create = MakeTopic("t", {Nodes({1, 2}), Nodes({2, 3})});
  create.configs = {{"retention.ms", "5"}};
  MustApply(create, &metadata_);
  const ClusterMetadata before = metadata_;
  MustApply(record::TrashTopic{"t", create.id, 7}, &metadata_);
  MustApply(create, &metadata_);  // a late repetition creates nothing
  EXPECT_TRUE(metadata_.topics.empty() && metadata_.partitions.live == 0);
  ClusterMetadata back = record::DecodeMetadata(record::EncodeMetadata(metadata_).view()).value();
  EXPECT_EQ(back.trash.at(create.id)->deleted_at_ms, 7);
  EXPECT_EQ(back.StoredGroups(), metadata_.StoredGroups());
  MustApply(record::UndeleteTopic{create.id, "t"}, &back);
  EXPECT_EQ(*back.FindTopic("t"), *before.FindTopic("t"));
  EXPECT_EQ(back.StoredGroups(), before.StoredGroups());
  EXPECT_TRUE(back.trash.empty() && back.partitions.in_trash == 0);
}

TEST_F(TrashTest, OfAPurgeAndAnUndeletionTheFirstWins) {
  const Uuid kept = CreateAndDelete("kept", 1);
  const Uuid gone = CreateAndDelete("gone", 1);
  MustApply(record::UndeleteTopic{kept, "kept"}, &metadata_);
  MustApply(record::PurgeTopics{{kept, gone}}, &metadata_);
  EXPECT_FALSE(ApplyRecord(record::UndeleteTopic{gone, "gone"}, &metadata_).ok());
  EXPECT_NE(metadata_.FindGroup(GroupId(1)), nullptr);
  EXPECT_EQ(metadata_.FindGroup(GroupId(2)), nullptr);
}

TEST_F(TrashTest, ARemovedNodeIsForgottenOnlyWhenItsDeletedReplicasHaveMoved) {
  const Uuid id = CreateAndDelete("t", 1);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata_);
  const auto candidates = Candidates(metadata_, Nodes({1, 2, 4}));
  MustApply(record::ChangeReplicas{PlanRemoval(metadata_, candidates, NodeId(3), 9)}, &metadata_);
  EXPECT_TRUE(HoldsPartitions(metadata_, NodeId(3)));
  EXPECT_FALSE(ApplyRecord(record::ForgetNode{NodeId(3)}, &metadata_).ok());
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata_);
  MustApply(record::ForgetNode{NodeId(3)}, &metadata_);
  EXPECT_EQ(metadata_.trash.at(id)->partitions[0].replicas, Nodes({1, 2, 4}));
}

TEST_F(TrashTest, ATopicExpiresOnlyByAClockThatMostNodesAgreeWith) {
  const Uuid old = CreateAndDelete("old", 10);
  const Uuid young = CreateAndDelete("young", 11);
  policy_.now_ms = 1'010;
  EXPECT_EQ(Due(), Ids{old});
  policy_.clock_agreed = false;
  EXPECT_EQ(Due(), Ids{});
  policy_.retention_ms = 0;
  EXPECT_EQ(Due(), (Ids{old, young}));
}

TEST_F(TrashTest, AShortDiskLosesItsOlderHalfAndAFullOneAll) {
  CreateAndDelete("elsewhere", 1, {Nodes({4})});
  const Uuid young = CreateAndDelete("a", 3);
  const Uuid old = CreateAndDelete("b", 2);
  SetDisk(1, 11 * kGiB, 1'000 * kGiB);
  SetDisk(2, 2 * kGiB, 10 * kGiB);
  SetDisk(3, 0, kGiB).live = false;
  EXPECT_EQ(Due(), Ids{});
  NodeView& node = SetDisk(1, 9 * kGiB, 1'000 * kGiB);
  EXPECT_EQ(Due(), Ids{old});
  EXPECT_EQ(Due(/*reclaiming=*/true), Ids{});
  node.condition.accepts_produce = false;
  EXPECT_EQ(Due(/*reclaiming=*/true), (Ids{old, young}));
}

TEST_F(TrashTest, TheOldestMakeWayForNewerOnes) {
  const Uuid oldest = CreateAndDelete("oldest", 1);
  for (size_t i = 1; i < kMaxTrashTopics; ++i) CreateAndDelete("t" + std::to_string(i), 2);
  EXPECT_EQ(Due(), Ids{});
  CreateAndDelete("one-more", 3);
  EXPECT_EQ(Due(), Ids{oldest});
  CreateAndDelete("largest", 4, Assignment(kMaxTrashPartitions, Nodes({1})));
  EXPECT_EQ(Due().size(), metadata_.trash.size() - 1);
}

TEST_F(TrashTest, TheOldestMakeWayForLivePartitionsAtTheClustersLimit) {
  const Uuid old = CreateAndDelete("old", 1);
  CreateAndDelete("young", 2);
  for (size_t left = kMaxPartitionsOfCluster - 1; left > 0;) {
    const size_t partitions = std::min(left, kMaxPartitionsPerTopic);
    MustApply(MakeTopic(std::to_string(left), Assignment(partitions, Nodes({1}))), &metadata_);
    left -= partitions;
  }
  EXPECT_EQ(Due(), Ids{old});
}

// ---- requests ----

class TrashRequestTest : public ControllerTest {
 protected:
  void BootWithTrash() {
    BootThree();
    node(1).trash = {.retention_ms = 1'000, .clock_agreed = true};
  }
  Status Submit(const request::Request& asked, int at = 2) {
    return Wait([&](auto done) { node(at).controller->Submit(asked, std::move(done)); });
  }
  Uuid CreateAndDelete(const std::string& name, const std::vector<NodeId>& replicas) {
    const Uuid id = CreateTopic(2, {.name = name, .assignment = {replicas}}).value();
    EXPECT_TRUE(Submit(request::DeleteTopic{{}, name}).ok());
    return id;
  }
  const ClusterMetadata& metadata() { return *node(2).metadata; }
};

TEST_F(TrashRequestTest, TheLeaderWaitsForSpaceToComeBackBeforeItPurgesMore) {
  BootWithTrash();
  CreateAndDelete("a", Nodes({3}));
  CreateAndDelete("b", Nodes({3}));
  node(1).trash.nodes[NodeId(3)] = {.live = true, .condition = {.disk_total_bytes = kGiB}};
  RunForSeconds(kReclaimUs / 1e6 - 1);
  EXPECT_EQ(metadata().trash.size(), 1u);
  RunForSeconds(3);
  EXPECT_TRUE(metadata().trash.empty());
}

TEST_F(TrashRequestTest, OnlyWhatWouldBlockARemovalIsPurgedWithIt) {
  BootWithTrash();
  const Uuid lost = CreateAndDelete("lost", Nodes({3}));
  const Uuid kept = CreateAndDelete("kept", Nodes({1, 2, 3}));
  ASSERT_TRUE(CreateTopic(2, {.name = "live", .assignment = {Nodes({3})}}).ok());
  node(3).TakeDown();
  RunForSeconds(5);
  EXPECT_FALSE(Submit(request::RemoveNode{{}, NodeId(3)}).ok());
  EXPECT_TRUE(metadata().trash.contains(lost)) << "a refused removal purges nothing";
  ASSERT_TRUE(Submit(request::DeleteTopic{{}, "live"}).ok());
  ASSERT_TRUE(Submit(request::RemoveNode{{}, NodeId(3)}).ok());
  EXPECT_EQ(metadata().trash.size(), 1u);
  EXPECT_TRUE(metadata().trash.contains(kept));
}

}  // namespace
}  // namespace jangada::server
