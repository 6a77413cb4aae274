// storage/data_folder: whose folder it is, and who is kept out.
#include "storage/data_folder.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace jangada::storage {
namespace {

class DataFolderTest : public testing::Test {
 protected:
  DataFolderTest() {
    std::string pattern = testing::TempDir() + "data_folder_XXXXXX";
    root_ = mkdtemp(pattern.data());
  }
  ~DataFolderTest() override { std::filesystem::remove_all(root_); }

  std::string path() const { return root_ + "/deep/data"; }
  Result<std::unique_ptr<DataFolder>> Open(int32_t node, uint64_t seed = 1) {
    Random random(seed);
    return DataFolder::Open(path(), NodeId(node), Uuid::Make(random));
  }

  std::string root_;
};

TEST_F(DataFolderTest, ANewFolderKeepsItsDiskIdForEver) {
  Uuid disk;
  {
    auto folder = Open(1, 1);
    ASSERT_TRUE(folder.ok()) << folder.error();
    disk = (*folder)->meta().disk_id;
  }
  auto again = Open(1, 2);
  ASSERT_TRUE(again.ok()) << again.error();
  EXPECT_EQ((*again)->meta().disk_id, disk);
  EXPECT_TRUE((*again)->meta().cluster_id.IsZero());
}

TEST_F(DataFolderTest, WhatWasSavedIsThereAtTheNextStart) {
  Random random(9);
  const Uuid cluster = Uuid::Make(random);
  {
    auto folder = Open(3);
    ASSERT_TRUE(folder.ok());
    DataFolderMeta meta = (*folder)->meta();
    meta.cluster_id = cluster;
    meta.feature_level = 7;
    meta.seed_disks = std::string("\0\x01 founders", 11);
    ASSERT_TRUE((*folder)->Save(meta).ok());
  }
  auto again = Open(3);
  ASSERT_TRUE(again.ok());
  EXPECT_EQ((*again)->meta().cluster_id, cluster);
  EXPECT_EQ((*again)->meta().feature_level, 7u);
  EXPECT_EQ((*again)->meta().seed_disks, std::string("\0\x01 founders", 11));
}

TEST(CheckLogIsThere, ANodeThatWasInAClusterIsRefusedWithoutItsLog) {
  Random random(9);
  DataFolderMeta fresh{
      .node = NodeId(3), .disk_id = Uuid::Make(random), .cluster_id = Uuid(), .seed_disks = ""};
  DataFolderMeta joined = fresh;
  joined.cluster_id = Uuid::Make(random);
  DataFolderMeta bootstrapped = fresh;  // it may have voted before the cluster had an id
  bootstrapped.seed_disks = "founders";
  EXPECT_FALSE(fresh.HasHistory());
  EXPECT_TRUE(CheckLogIsThere(fresh, /*log_is_new=*/true).ok());
  for (const DataFolderMeta& old : {joined, bootstrapped}) {
    EXPECT_TRUE(old.HasHistory());
    EXPECT_TRUE(CheckLogIsThere(old, /*log_is_new=*/false).ok());
    const Status refused = CheckLogIsThere(old, /*log_is_new=*/true);
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error().code, ErrorCode::kFailedPrecondition);
    EXPECT_NE(refused.error().message.find("`jangada node remove 3`"), std::string::npos);
  }
}

TEST_F(DataFolderTest, ASecondProcessIsKeptOut) {
  auto first = Open(1);
  ASSERT_TRUE(first.ok());
  auto second = Open(1);
  ASSERT_FALSE(second.ok());
  EXPECT_NE(second.error().message.find("in use by another process"), std::string::npos);
}

TEST_F(DataFolderTest, TheFolderOfAnotherNodeIsRefused) {
  {
    ASSERT_TRUE(Open(1).ok());
  }
  auto other = Open(2);
  ASSERT_FALSE(other.ok());
  EXPECT_EQ(other.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(other.error().message.find("belongs to node 1"), std::string::npos);
}

TEST_F(DataFolderTest, ALogWithoutItsMetaIsRefusedAndADiskJustMountedThereIsNone) {
  std::filesystem::create_directories(path() + "/log/lost+found");
  EXPECT_TRUE(Open(1).ok());
  std::filesystem::remove(path() + "/meta");
  std::ofstream(path() + "/log/synced") << "of an older life";
  const auto refused = Open(1);
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().message.find("no file \"meta\""), std::string::npos);
}

TEST_F(DataFolderTest, ADamagedMetaIsMendedFromItsCopy) {
  Uuid disk;
  {
    auto folder = Open(1);
    DataFolderMeta meta = (*folder)->meta();
    disk = meta.disk_id;
    meta.feature_level = 7;
    ASSERT_TRUE((*folder)->Save(meta).ok());
  }
  std::ofstream(path() + "/meta") << "rubbish";
  std::filesystem::create_directory(path() +
                                    "/meta.new");  // as on a full disk, no file can be made
  for (const char* when : {"from the copy", "as it was mended"}) {
    auto folder = Open(1, 2);
    ASSERT_TRUE(folder.ok()) << when;
    EXPECT_EQ((*folder)->meta().disk_id, disk) << when;
    EXPECT_EQ((*folder)->meta().feature_level, 7U) << when;
    std::filesystem::remove(path() + "/meta.copy");
  }
}

TEST_F(DataFolderTest, FilesThatAreDamagedWhileItIsOpenAreWrittenAgain) {
  auto folder = Open(1);
  ASSERT_TRUE((*folder)->SaveGenerations("some bytes").ok());
  ASSERT_TRUE((*folder)->SaveNote(DataFolder::kRunsFile, "more").ok());
  for (const char* file : {"/meta", "/meta.copy", "/generations"}) {
    std::ofstream(path() + file, std::ios::app) << 'x';
  }
  std::filesystem::remove(path() + "/runs");
  EXPECT_EQ((*folder)->MendFiles().value(), 4U);
  EXPECT_EQ((*folder)->MendFiles().value(), 0U);
  EXPECT_EQ((*folder)->LoadGenerations(), "some bytes");
  EXPECT_EQ((*folder)->LoadNote(DataFolder::kRunsFile), "more");
}

TEST_F(DataFolderTest, NoFileIsWrittenIntoAFolderThatHasTakenItsPath) {
  const auto folder = Open(1);
  std::filesystem::rename(path(), path() + ".aside");
  std::filesystem::create_directory(path());
  EXPECT_FALSE((*folder)->MendFiles().ok());
  EXPECT_TRUE(std::filesystem::is_empty(path()));
}

TEST_F(DataFolderTest, EveryFlippedBitOfAMetaWithoutACopyIsNoticed) {
  {
    ASSERT_TRUE(Open(1).ok());
  }
  std::filesystem::remove(path() + "/meta.copy");
  std::ifstream in(path() + "/meta", std::ios::binary);
  const std::string good((std::istreambuf_iterator<char>(in)), {});
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::string bad = good;
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    std::ofstream(path() + "/meta", std::ios::binary) << bad;
    ASSERT_FALSE(Open(1).ok()) << "bit " << bit;
  }
}

TEST_F(DataFolderTest, GenerationsComeBackUnlessTheyAreDamaged) {
  auto folder = Open(1);
  ASSERT_TRUE(folder.ok()) << folder.error();
  EXPECT_EQ((*folder)->LoadGenerations(), "");
  ASSERT_TRUE((*folder)->SaveGenerations("some bytes").ok());
  EXPECT_EQ((*folder)->LoadGenerations(), "some bytes");
  std::ofstream(path() + "/generations", std::ios::binary | std::ios::app) << 'x';
  EXPECT_EQ((*folder)->LoadGenerations(), "");
}

TEST_F(DataFolderTest, AFolderThatCannotBeMadeIsAClearError) {
  std::ofstream(root_ + "/deep") << "a file in the way";
  auto folder = Open(1);
  ASSERT_FALSE(folder.ok());
  EXPECT_NE(folder.error().message.find("cannot be used"), std::string::npos);
}

}  // namespace
}  // namespace jangada::storage
