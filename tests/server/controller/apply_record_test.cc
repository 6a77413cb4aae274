// ApplyRecord: each record's rules, and that commands which race have one winner on every node.
#include "server/controller/apply_record.h"

#include "fakes.h"
#include "gtest/gtest.h"

namespace jangada::server {
namespace {

TEST(ApplyRecord, BootstrapHappensOnce) {
  ClusterMetadata metadata;
  MustApply(record::FoundCluster{MakeUuid(1), MakeSeedNodes({1, 2, 3})}, &metadata);
  EXPECT_EQ(metadata.cluster_id, MakeUuid(1));
  EXPECT_EQ(metadata.FindNode(NodeId(2))->disk_id, DiskOf(2));
  EXPECT_EQ(CodeOf(ApplyRecord(record::FoundCluster{MakeUuid(2), MakeSeedNodes({9})}, &metadata)),
            ErrorCode::kAlreadyExists);
  EXPECT_EQ(metadata.cluster_id, MakeUuid(1));
  EXPECT_EQ(metadata.seed_nodes, MakeSeedNodes({1, 2, 3}));
}

TEST(ApplyRecord, NothingIsDecidedBeforeTheBootstrap) {
  ClusterMetadata metadata;
  EXPECT_EQ(CodeOf(ApplyRecord(record::RegisterNode{MakeNode(1)}, &metadata)),
            ErrorCode::kUnavailable);
  EXPECT_EQ(CodeOf(ApplyRecord(record::AllotProducerIds{5}, &metadata)), ErrorCode::kUnavailable);
}

TEST(ApplyRecord, ANodeRegistersOnlyWithTheDiskThatItIsKnownBy) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  NodeInfo moved = MakeNode(2, "rack-b");
  moved.first_group = GroupId(1);
  moved.grpc.port = 9999;
  MustApply(record::RegisterNode{moved}, &metadata);
  EXPECT_EQ(*metadata.FindNode(NodeId(2)), moved);

  NodeInfo wiped = MakeNode(2);
  wiped.disk_id = MakeUuid(99);
  const Result<int64_t> refused = ApplyRecord(record::RegisterNode{wiped}, &metadata);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kPermissionDenied);
  EXPECT_NE(refused.error().message.find("jangada node remove 2"), std::string::npos);
  EXPECT_NE(refused.error().message.find("jangada node add 2"), std::string::npos);
  EXPECT_EQ(*metadata.FindNode(NodeId(2)), moved);

  const Result<int64_t> stranger = ApplyRecord(record::RegisterNode{MakeNode(4)}, &metadata);
  EXPECT_EQ(CodeOf(stranger), ErrorCode::kPermissionDenied);
  EXPECT_NE(stranger.error().message.find("jangada node add 4"), std::string::npos);
}

TEST(ApplyRecord, AnAdmittedNodeBringsItsFirstDisk) {
  ClusterMetadata metadata = MakeCluster({1});
  MustApply(record::AdmitNode{NodeId(2)}, &metadata);
  EXPECT_TRUE(metadata.FindNode(NodeId(2))->disk_id.IsZero());
  MustApply(record::AdmitNode{NodeId(2)}, &metadata);  // once more: the same wish
  MustApply(record::RegisterNode{MakeNode(2)}, &metadata);
  EXPECT_EQ(metadata.FindNode(NodeId(2))->disk_id, DiskOf(2));
  EXPECT_EQ(CodeOf(ApplyRecord(record::AdmitNode{NodeId(2)}, &metadata)),
            ErrorCode::kAlreadyExists);
  EXPECT_EQ(CodeOf(ApplyRecord(record::AdmitNode{NodeId(0)}, &metadata)),
            ErrorCode::kInvalidArgument);
}

TEST(ApplyRecord, ARemovedNodeReturnsOnlyWhenNoPartitionRemembersIt) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("t", {Nodes({1, 2, 3})}), &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(record::AdmitNode{NodeId(3)}, &metadata)),
            ErrorCode::kFailedPrecondition);
  EXPECT_EQ(CodeOf(ApplyRecord(record::ForgetNode{NodeId(3)}, &metadata)),
            ErrorCode::kFailedPrecondition);

  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 2})}}}, &metadata);
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->leaving, Nodes({3}));
  EXPECT_EQ(CodeOf(ApplyRecord(record::ForgetNode{NodeId(3)}, &metadata)),
            ErrorCode::kFailedPrecondition);

  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata);
  MustApply(record::ForgetNode{NodeId(3)}, &metadata);
  EXPECT_EQ(metadata.FindNode(NodeId(3)), nullptr);
  MustApply(record::AdmitNode{NodeId(3)}, &metadata);
}

TEST(ApplyRecord, ANodeIsSeedNodeOnlyOfGroupsThatAreYoungerThanItsDisk) {
  ClusterMetadata metadata = MakeCluster({1, 2});
  EXPECT_EQ(metadata.FindNode(NodeId(1))->first_group, GroupId(1));
  MustApply(MakeTopic("t", {Nodes({1})}), &metadata);
  MustApply(record::AdmitNode{NodeId(3)}, &metadata);
  MustApply(record::RegisterNode{MakeNode(3)}, &metadata);
  EXPECT_EQ(metadata.FindNode(NodeId(3))->first_group, GroupId(2));
  MustApply(MakeTopic("u", {Nodes({3})}), &metadata);
  MustApply(record::RegisterNode{MakeNode(3)}, &metadata);  // the same disk, started again
  EXPECT_EQ(metadata.FindNode(NodeId(3))->first_group, GroupId(2));
}

TEST(ApplyRecord, TheLastNodeStays) {
  ClusterMetadata metadata = MakeCluster({1, 2});
  MustApply(record::RemoveNode{NodeId(1)}, &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(record::RemoveNode{NodeId(2)}, &metadata)),
            ErrorCode::kFailedPrecondition);
  EXPECT_EQ(CodeOf(ApplyRecord(record::RemoveNode{NodeId(7)}, &metadata)), ErrorCode::kNotFound);
}

TEST(ApplyRecord, OfTwoCreationsThatRaceTheFirstInTheLogWins) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  record::CreateTopic first = MakeTopic("t", {Nodes({1}), Nodes({2})});
  record::CreateTopic second = MakeTopic("t", {Nodes({3})});
  second.id = MakeUuid(77);
  MustApply(first, &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(second, &metadata)), ErrorCode::kAlreadyExists);
  EXPECT_EQ(metadata.FindTopic("t")->id, first.id);
  EXPECT_EQ(metadata.next_group, 3u);
  MustApply(first, &metadata);  // the same request again is no other creation
  EXPECT_EQ(metadata.next_group, 3u);
}

TEST(ApplyRecord, ACreationThatIsRepeatedBringsNoDeletedTopicBack) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const record::CreateTopic creation = MakeTopic("t", {Nodes({1})});
  MustApply(creation, &metadata);
  MustApply(record::DeleteTopic{"t", creation.id}, &metadata);
  MustApply(creation, &metadata);  // answered as made: it was
  EXPECT_FALSE(metadata.FindTopic("t"));
  EXPECT_EQ(metadata.next_group, 2u);
}

TEST(ApplyRecord, OfDeletedTopicsTheLastAreKnown) {
  ClusterMetadata metadata = MakeCluster({1});
  for (size_t i = 0; i <= kMaxDeletedTopics; ++i) {
    record::CreateTopic creation = MakeTopic("t", {Nodes({1})});
    creation.id = MakeUuid(1'000 + i);
    MustApply(creation, &metadata);
    MustApply(record::DeleteTopic{"t", creation.id}, &metadata);
  }
  EXPECT_EQ(metadata.deleted_topics.size(), kMaxDeletedTopics);
  EXPECT_FALSE(metadata.WasDeleted(MakeUuid(1'000)));
  EXPECT_TRUE(metadata.WasDeleted(MakeUuid(1'001)));
  EXPECT_TRUE(metadata.WasDeleted(MakeUuid(1'000 + kMaxDeletedTopics)));
}

TEST(ApplyRecord, GroupsAreNumberedOnceAndNeverAgain) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1}), Nodes({2})}), &metadata);
  MustApply(record::DeleteTopic{"a", metadata.FindTopic("a")->id}, &metadata);
  EXPECT_TRUE(metadata.StoredGroups().empty());
  record::CreateTopic anew = MakeTopic("a", {Nodes({1})});
  anew.id = MakeUuid(77);
  MustApply(anew, &metadata);
  EXPECT_EQ(metadata.FindTopic("a")->partitions[0].group, GroupId(3));
  EXPECT_EQ(metadata.FindGroup(GroupId(3))->partition, 0);
  EXPECT_EQ(metadata.FindGroup(GroupId(1)), nullptr);
}

TEST(ApplyRecord, ADeletionOfATopicThatWasMadeAnewIsRefused) {
  ClusterMetadata metadata = MakeCluster({1});
  MustApply(MakeTopic("a", {Nodes({1})}), &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(record::DeleteTopic{"a", MakeUuid(5)}, &metadata)),
            ErrorCode::kFailedPrecondition);
  EXPECT_EQ(CodeOf(ApplyRecord(record::DeleteTopic{"b", MakeUuid(5)}, &metadata)),
            ErrorCode::kUnknownTopic);
  EXPECT_TRUE(metadata.FindTopic("a"));
}

TEST(ApplyRecord, TwoPartitionIncreasesThatRaceAddOnce) {
  ClusterMetadata metadata = MakeCluster({1, 2});
  MustApply(MakeTopic("a", {Nodes({1})}), &metadata);
  const Uuid id = metadata.FindTopic("a")->id;
  const record::AddPartitions to_three{"a", id, 1, {Nodes({2}), Nodes({1})}};
  MustApply(to_three, &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(to_three, &metadata)), ErrorCode::kFailedPrecondition);
  ASSERT_EQ(metadata.FindTopic("a")->partitions.size(), 3u);
  EXPECT_EQ(metadata.FindTopic("a")->partitions[2].partition, 2);
  EXPECT_EQ(metadata.FindTopic("a")->partitions[2].first_voters, Nodes({1}));
}

TEST(ApplyRecord, ConfigsAreSetAndTakenBack) {
  ClusterMetadata metadata = MakeCluster({1});
  MustApply(MakeTopic("a", {Nodes({1})}), &metadata);
  const Uuid id = metadata.FindTopic("a")->id;
  MustApply(record::AlterTopicConfigs{"a", id, {{"x", "1"}, {"y", "2"}}}, &metadata);
  MustApply(record::AlterTopicConfigs{"a", id, {{"x", std::nullopt}, {"y", "3"}}}, &metadata);
  const std::map<std::string, std::string> expected = {{"y", "3"}};
  EXPECT_EQ(metadata.FindTopic("a")->configs, expected);
}

TEST(ApplyRecord, AReplicaChangeFromAnOldRevisionIsRefused) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1, 2})}), &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}}, &metadata);
  EXPECT_EQ(
      CodeOf(ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 3})}}}, &metadata)),
      ErrorCode::kFailedPrecondition);
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->replicas, Nodes({3, 2}));
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->first_voters, Nodes({1, 2}));
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->revision, 2u);
}

TEST(ApplyRecord, TwoTriesOfOneMoveBothSucceed) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1, 2})}), &metadata);
  record::ReplicaChange move{
      .group = GroupId(1), .revision = 1, .replicas = Nodes({3, 2}), .by_hand = true};
  EXPECT_EQ(MustApply(record::ChangeReplicas{{move}}, &metadata), 1);
  EXPECT_TRUE(ApplyRecord(record::ChangeReplicas{{move}}, &metadata).ok());
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->revision, 2u);
  move.replicas = Nodes({2, 3});
  EXPECT_EQ(CodeOf(ApplyRecord(record::ChangeReplicas{{move}}, &metadata)),
            ErrorCode::kFailedPrecondition);
}

TEST(ApplyRecord, ANodeThatIsLeavingAPartitionComesBackOnlyWhereTheRecordSaysSo) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1, 2})}), &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}}, &metadata);
  const record::ChangeReplicas back{{{GroupId(1), 2, Nodes({1, 2})}}};
  EXPECT_EQ(CodeOf(ApplyRecord(back, &metadata)), ErrorCode::kFailedPrecondition);
  EXPECT_EQ(CodeOf(ApplyRecord(record::SettleReplicas{GroupId(1), 1}, &metadata)),
            ErrorCode::kFailedPrecondition);  // settled at a revision that is past
  ClusterMetadata settled = metadata;
  MustApply(record::SettleReplicas{GroupId(1), 2}, &settled);
  MustApply(back, &settled);

  MustApply(record::ChangeReplicas{{{GroupId(1), 2, Nodes({1, 2}), true}}}, &metadata);
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->replicas, Nodes({1, 2}));
  EXPECT_EQ(metadata.FindGroup(GroupId(1))->leaving, Nodes({3})) << "1 is not leaving any more";
}

TEST(ApplyRecord, OneChangeOfManyThatIsStaleIsSkippedAlone) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1}), Nodes({1}), Nodes({1})}), &metadata);
  const int64_t made = MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2})},
                                                         {GroupId(2), 7, Nodes({2})},
                                                         {GroupId(8), 1, Nodes({2})},
                                                         {GroupId(3), 1, Nodes({3})}}},
                                 &metadata);
  EXPECT_EQ(made, 2);
  EXPECT_EQ(metadata.FindGroup(GroupId(2))->replicas, Nodes({1}));
  EXPECT_EQ(metadata.FindGroup(GroupId(3))->replicas, Nodes({3}));
}

TEST(ApplyRecord, ANodeBeingRemovedGetsNothingNewButKeepsWhatItHas) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(MakeTopic("a", {Nodes({1, 3})}), &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  EXPECT_EQ(CodeOf(ApplyRecord(MakeTopic("b", {Nodes({3})}), &metadata)),
            ErrorCode::kFailedPrecondition);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2, 3})}}}, &metadata);
}

TEST(ApplyRecord, ProducerIdsAreNeverAllottedTwice) {
  ClusterMetadata metadata = MakeCluster({1});
  const int64_t first = MustApply(record::AllotProducerIds{1000}, &metadata);
  const int64_t second = MustApply(record::AllotProducerIds{1}, &metadata);
  const int64_t third = MustApply(record::AllotProducerIds{1000}, &metadata);
  EXPECT_EQ(second, first + 1000);
  EXPECT_EQ(third, second + 1);
  EXPECT_EQ(CodeOf(ApplyRecord(record::AllotProducerIds{0}, &metadata)),
            ErrorCode::kInvalidArgument);
}

TEST(ApplyRecord, BadReplicaListsAreRefused) {
  ClusterMetadata metadata = MakeCluster({1, 2});
  MustApply(record::AdmitNode{NodeId(3)}, &metadata);
  EXPECT_FALSE(CheckReplicas(metadata, {}).ok());
  EXPECT_FALSE(CheckReplicas(metadata, Nodes({1, 1})).ok());
  EXPECT_FALSE(CheckReplicas(metadata, Nodes({1, 9})).ok());
  EXPECT_FALSE(CheckReplicas(metadata, Nodes({3})).ok()) << "it has no disk yet";
  EXPECT_TRUE(CheckReplicas(metadata, Nodes({2, 1})).ok());
}

TEST(ApplyRecord, TopicNamesFollowKafkasRule) {
  for (const char* good : {"a", "A.b_c-9", "..."}) EXPECT_TRUE(CheckTopicName(good).ok()) << good;
  for (const char* bad : {"", ".", "..", "a b", "a/b", "caf\xc3\xa9"}) {
    EXPECT_FALSE(CheckTopicName(bad).ok()) << bad;
  }
  EXPECT_TRUE(CheckTopicName(std::string(249, 'x')).ok());
  EXPECT_FALSE(CheckTopicName(std::string(250, 'x')).ok());
}

}  // namespace
}  // namespace jangada::server
