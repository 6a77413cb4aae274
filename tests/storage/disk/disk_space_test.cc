// What so much free space allows, and how much of a disk of some size is spared for the store.
#include "storage/disk/disk_space.h"

#include <gtest/gtest.h>

#include "storage/rocks/db/sizes.h"
#include "tests/own_file_system.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

constexpr int64_t kGiB = 1 << 30;

TEST(DiskSpaceTest, AFileSystemThatReportsNoSizeIsNotFull) {
  EXPECT_GT(AskDiskRoom("/proc").value().free_bytes, 100 * kGiB);
}

TEST(DiskSpaceTest, AroundTheLimitItChangesItsMindOnce) {
  int64_t free = 2 * kGiB;
  const DiskSpace space([&free] { return DiskSpace::Room{free, 25 * kGiB}; }, kGiB);
  int changes = 0;
  bool accepted = true;
  for (int swing = 0; swing < 50; ++swing) {
    for (const int64_t beside : {30 * kMiB, -30 * kMiB}) {
      free = kGiB + beside;
      if (space.usage().accepts_produce != accepted) ++changes;
      accepted = space.usage().accepts_produce;
    }
  }
  EXPECT_EQ(changes, 1);
  free = kGiB + kGiB / 4 - 1;
  EXPECT_FALSE(space.usage().accepts_produce);
  free = kGiB + kGiB / 4;
  EXPECT_TRUE(space.usage().accepts_produce);
}

TEST(DiskSpaceTest, AHugeLimitIsNotLeftByAQuarterMore) {
  int64_t free = 100 * kGiB - 1;
  const DiskSpace space([&free] { return DiskSpace::Room{free, 1000 * kGiB}; }, 100 * kGiB);
  EXPECT_FALSE(space.usage().accepts_produce);
  free += kGiB;
  EXPECT_TRUE(space.usage().accepts_produce);
}

TEST(DiskSpaceTest, MoreThanHalfOfEveryDiskIsForRecords) {
  for (int64_t disk = 256 * kMiB; disk < 64 * 1024 * kGiB; disk *= 2) {
    const RocksOptions options = FitToDisk({}, disk);
    const int64_t spared = 2 * StillToWrite(options);  // once more as ballast
    EXPECT_LT(spared, disk / 8) << disk / kMiB << " MiB";
    EXPECT_LE(2 * options.compaction_step_bytes, static_cast<uint64_t>(disk / 16));
  }
  EXPECT_EQ(FitToDisk({}, 1024 * kGiB).write_buffer_bytes, RocksOptions().write_buffer_bytes);
}

TEST(DiskSpaceTest, RecordsAreRefusedBeforeTheLastInodeIsTaken) {
  OwnFileSystem disk(256, "-N 128");
  SKIP_WITHOUT_OWN_FILE_SYSTEM(disk);
  const DiskSpace space(disk.path(), 0, kMiB);
  int files = 0;
  const auto make_file = [&] {
    return std::ofstream(disk.path() / std::to_string(files++)).good();
  };
  while (space.AdmitsRecords(1)) ASSERT_TRUE(make_file());
  EXPECT_GT(files, 50);
  for (int more = 0; more < 20; ++more) EXPECT_TRUE(make_file());
}

TEST(DiskSpaceTest, TheLowerLimitOfAQuotaCountsInBytesAndInodes) {
  const DiskRoom disk{.free_bytes = 500 * kGiB, .total_bytes = 1000 * kGiB};
  EXPECT_EQ(WithinQuota(disk, {.used_bytes = kGiB, .used_inodes = 9}).free_bytes, 500 * kGiB);
  const DiskRoom soft =
      WithinQuota(disk, {.used_bytes = 7 * kGiB, .soft_bytes = 8 * kGiB, .hard_bytes = 10 * kGiB});
  EXPECT_EQ(soft.free_bytes, kGiB);
  EXPECT_EQ(soft.total_bytes, 8 * kGiB);
  EXPECT_EQ(WithinQuota(disk, {.used_bytes = 11 * kGiB, .hard_bytes = 10 * kGiB}).free_bytes, 0);
  EXPECT_EQ(WithinQuota(disk, {.used_inodes = 990, .hard_inodes = 1000}).free_bytes, 0);
}

TEST(DiskSpaceTest, TheBallastHasRealBlocksAndGoesWhereThereIsNoOtherRoom) {
  TempFolder folder;
  const std::string file = folder.path() / "ballast";
  Ballast ballast(file, 8 * kMiB);
  EXPECT_EQ(ballast.held(), 0);
  ASSERT_TRUE(ballast.Take());
  EXPECT_GE(ballast.held(), 8 * kMiB);
  EXPECT_EQ(ballast.missing(), 0);
  EXPECT_EQ(Ballast(file, 8 * kMiB).held(), ballast.held()) << "the next process finds it";
  ballast.GiveUp();
  EXPECT_EQ(ballast.held(), 0);
  EXPECT_FALSE(std::filesystem::exists(file));
}

}  // namespace
}  // namespace jangada::storage
