// server/identity_keeper: what a node was bootstrapped with comes back from its folder.
#include "server/node/identity/saved_identity.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace jangada::server {
namespace {

TEST(SavedIdentity, SeedNodesAndClusterComeBackAfterARestart) {
  std::string root = ::testing::TempDir() + "identity_XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  Random random(3);
  const std::vector<SeedDisk> seed_nodes = {
      {.node = NodeId(1), .peer = {"127.0.0.1", 6092}, .disk_id = Uuid::Make(random)},
      {.node = NodeId(2), .peer = {"node-2.example", 65535}, .disk_id = Uuid::Make(random)},
  };
  const Uuid cluster = Uuid::Make(random);
  {
    auto folder = storage::DataFolder::Open(root, NodeId(1), seed_nodes[0].disk_id);
    ASSERT_TRUE(folder.ok());
    SavedIdentity keeper(**folder);
    EXPECT_TRUE(keeper.Get().IsEmpty());
    ASSERT_TRUE(keeper.SaveBootstrap(seed_nodes, kNewestFeatureLevel).ok());
    ASSERT_TRUE(keeper.SaveCluster(cluster).ok());
    EXPECT_EQ(keeper.Get().seed_disks, seed_nodes);
  }
  {
    auto folder = storage::DataFolder::Open(root, NodeId(1), Uuid());
    ASSERT_TRUE(folder.ok());
    const SavedIdentity keeper(**folder);
    EXPECT_EQ(keeper.Get().seed_disks, seed_nodes);
    EXPECT_EQ(keeper.Get().cluster_id, cluster);
    EXPECT_EQ(keeper.Get().disk_id, seed_nodes[0].disk_id);
  }
  std::filesystem::remove_all(root);
}

TEST(SavedFeatureLevel, IsWrittenWhenItRisesAndKeepsOlderProgramsOut) {
  std::vector<storage::DataFolderMeta> saved;
  SavedIdentity identity({}, [&](const storage::DataFolderMeta& meta) {
    saved.push_back(meta);
    return Status();
  });
  for (const uint32_t level :
       {1U, kFloorFeatureLevel, kFloorFeatureLevel, 1U, kNewestFeatureLevel + 1}) {
    ASSERT_TRUE(identity.SaveFeatureLevel(level).ok());
  }
  ASSERT_EQ(saved.size(), 2u);
  EXPECT_EQ(saved[0].feature_level, kFloorFeatureLevel);
  EXPECT_EQ(identity.Get().feature_level, kNewestFeatureLevel + 1);
  EXPECT_TRUE(CheckFeatureLevel(saved[0]).ok());
  EXPECT_FALSE(CheckFeatureLevel(saved[1]).ok());
}

}  // namespace
}  // namespace jangada::server
