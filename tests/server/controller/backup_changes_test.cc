// The image that goes into a bucket, and what a restore makes of it in another cluster.
#include "server/controller/backup_changes.h"

#include <gtest/gtest.h>

#include "server/cluster/queue_set.h"
#include "server/controller/restored_cluster.h"
#include "server/security/security_state.h"
#include "tests/server/controller/fakes.h"

namespace jangada::server {
namespace {

using Kind = BackupChange::Kind;

record::AlterUser NewUser(const std::string& name, char secret) {
  const security::ScramCredential credential{
      .salt = "salt", .stored_key = std::string(32, secret), .server_key = std::string(32, secret)};
  return {{.name = name, .set = {credential}}, std::string(security::kTokenKeyBytes, secret)};
}

ClusterMetadata NewCluster(std::initializer_list<int32_t> nodes) {
  ClusterMetadata metadata = MakeCluster(nodes);
  MustApply(record::SetFeatureLevel{kFloorFeatureLevel}, &metadata);
  return metadata;
}

ClusterMetadata FormerCluster() {
  ClusterMetadata former = NewCluster({1, 2, 3});
  record::CreateTopic orders = MakeTopic("orders", {Nodes({1, 2, 3}), Nodes({2, 3, 1})});
  orders.replication_factor = 3;
  MustApply(orders, &former);
  MustApply(NewUser("admin", 'a'), &former);
  MustApply(NewUser("alice", 'b'), &former);
  MustApply(record::AlterQueue{{.name = "jobs", .topics = {"orders"}}}, &former);
  return former;
}

Status Restore(const ClusterMetadata& former, ClusterMetadata* metadata, bool skips = false) {
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : metadata->nodes) nodes.push_back(id);
  const RestoreState restore{
      .until_ms = 900, .positions_ms = 800, .repeats_from_ms = 700, .skips_damaged = skips};
  TRY_ASSIGN(
      const BackupChange change,
      PlanBackupChange(*metadata, Candidates(*metadata, nodes),
                       {.kind = Kind::kRestore,
                        .state = {.id = former.cluster_id, .generation = 1, .restore = restore},
                        .image = EncodeImage(former).ToString(),
                        .token_key = std::string(security::kTokenKeyBytes, 'n')}));
  return ApplyBackupChange(change, metadata);
}

TEST(BackupImage, HoldsNoKeyOfTokensAndDoesNotChangeWithReplicas) {
  ClusterMetadata former = FormerCluster();
  const Bytes image = EncodeImage(former);
  EXPECT_EQ(record::DecodeMetadata(image.view())->security->token_key,
            std::string(security::kTokenKeyBytes, '\0'));
  const PartitionInfo& moved = former.FindTopic("orders")->partitions[0];
  MustApply(record::ChangeReplicas{{ChangeTo(moved, Nodes({3, 2, 1}))}}, &former);
  MustApply(record::AllotProducerIds{10}, &former);
  EXPECT_TRUE(EncodeImage(former) == image);
}

TEST(BackupRestore, ATopicGetsItsThreeReplicasBackWhenTheNewClusterGrows) {
  ClusterMetadata former = FormerCluster();
  MustApply(MakeTopic("single", {Nodes({1})}), &former);
  ClusterMetadata metadata = NewCluster({7});
  MustApply(record::SetFeatureLevel{kGrowingReplicasFeatureLevel}, &metadata);
  ASSERT_TRUE(Restore(former, &metadata).ok());
  EXPECT_EQ(metadata.partitions.short_of_replicas, 0U);
  for (const int32_t node : {8, 9}) {
    MustApply(record::AdmitNode{NodeId(node)}, &metadata);
    MustApply(record::RegisterNode{MakeNode(node)}, &metadata);
  }
  EXPECT_EQ(metadata.FindTopic("orders")->replication_factor, 3);
  EXPECT_EQ(metadata.FindTopic("single")->replication_factor, 1);
}

TEST(BackupRestore, ATopicThatAwaitedAThirdNodeGetsThreeInALargerCluster) {
  ClusterMetadata former = NewCluster({1});
  ClusterMetadata metadata = NewCluster({7, 8, 9});
  for (ClusterMetadata* one : {&former, &metadata}) {
    MustApply(record::SetFeatureLevel{kGrowingReplicasFeatureLevel}, one);
  }
  record::CreateTopic first = MakeTopic("first", {Nodes({1})});
  first.awaits_third_node = true;
  MustApply(first, &former);
  ASSERT_TRUE(Restore(former, &metadata).ok());
  EXPECT_EQ(metadata.FindTopic("first")->partitions[0].replicas.size(), 3U);
}

TEST(BackupRestore, FitsASmallerClusterWhoseGroupsAndUsersCameFirst) {
  const ClusterMetadata former = FormerCluster();
  ClusterMetadata metadata = NewCluster({7});
  record::CreateTopic groups = MakeTopic(kGroupsTopic, {Nodes({7}), Nodes({7}), Nodes({7})});
  groups.kind = TopicKind::kGroups;
  MustApply(groups, &metadata);
  MustApply(NewUser("admin", 'c'), &metadata);
  ASSERT_TRUE(Restore(former, &metadata).ok());

  EXPECT_EQ(metadata.FindTopic(kGroupsTopic), nullptr);
  const auto orders = metadata.FindTopic("orders");
  EXPECT_EQ(orders->id, former.FindTopic("orders")->id);
  EXPECT_EQ(orders->replication_factor, 1);
  EXPECT_EQ(orders->partitions[1].replicas, Nodes({7}));
  EXPECT_EQ(orders->partitions[0].group, GroupId(4));
  EXPECT_EQ(metadata.next_group, 6U);
  EXPECT_EQ(metadata.security->FindUser("admin")->credentials[0].stored_key[0], 'c');
  EXPECT_NE(metadata.security->FindUser("alice"), nullptr);
  const QueueBinding binding = FindQueue(metadata, "jobs")->topics.at(KeyOf(*orders));
  EXPECT_GT(binding.id, uint64_t{1} << 40U) << "no version of this cluster's metadata can equal it";
  EXPECT_EQ(binding.start_ms, 700);
  const ClusterMetadata back =
      record::DecodeMetadata(record::EncodeMetadata(metadata).view()).value();
  EXPECT_TRUE(*back.backup == *metadata.backup);
}

TEST(BackupRestore, TakesAFreshKeyOfTokens) {
  ClusterMetadata metadata = NewCluster({1});
  ASSERT_TRUE(Restore(FormerCluster(), &metadata).ok());
  EXPECT_EQ(metadata.security->token_key, std::string(security::kTokenKeyBytes, 'n'));
}

TEST(BackupRestore, IsRefusedWhereThereAreTopicsButMayBeRepeated) {
  const ClusterMetadata former = FormerCluster();
  ClusterMetadata used = NewCluster({1});
  MustApply(MakeTopic("mine", {Nodes({1})}), &used);
  EXPECT_EQ(Restore(former, &used).error().code, ErrorCode::kFailedPrecondition);

  ClusterMetadata metadata = NewCluster({1});
  ASSERT_TRUE(Restore(former, &metadata).ok());
  const uint64_t next_group = metadata.next_group;
  ASSERT_TRUE(Restore(former, &metadata, /*skips=*/true).ok());
  EXPECT_EQ(metadata.next_group, next_group);
  EXPECT_TRUE(metadata.backup->restore.value_or(RestoreState()).skips_damaged);
}

TEST(BackupRestore, AClusterFromCopiedFoldersOnlyReadsItsBackupUntilItTakesOver) {
  ClusterMetadata metadata = FormerCluster();
  MustApply(record::ChangeBackup{{.kind = Kind::kBegin, .state = {.id = metadata.cluster_id}}},
            &metadata);
  MustApply(record::RestoreCluster{MakeUuid(77)}, &metadata);
  EXPECT_TRUE(metadata.backup->is_read_only);
  MustApply(record::ChangeBackup{{.kind = Kind::kTakeOver, .state = {.generation = 1}}}, &metadata);
  EXPECT_FALSE(metadata.backup->is_read_only);
}

}  // namespace
}  // namespace jangada::server
