// The space reclaimer on a database whose rows lie in the last level, with empty levels above it.
// RocksDB's dynamic levels leave it so.
#include <rocksdb/metadata.h>

#include "base/compat/rocksdb.h"
#include "storage/rocks/db/families.h"
#include "storage/rocks/db/rocks_db.h"
#include "tests/storage/rocks/busy_store_fixture.h"

namespace jangada::storage {
namespace {

class DynamicLevels : public ::testing::Test {
 protected:
  static constexpr int kLastLevel = 6;
  using Tables = std::array<size_t, kLastLevel + 1>;  // in each level

  /// 2 MB in one table of the last level.
  void SetUp() override {
    store_.options.write_buffer_bytes = 16 << 20;
    store_.options.segments.min_run_bytes = SIZE_MAX;  // all payloads are rows
    AddTable(2'000'000);
    const RocksDb db = OpenRocksDb(store_.options, /*is_new=*/false).value().db;
    rocksdb::ColumnFamilyMetaData family;
    db.db->GetColumnFamilyMetaData(db.entries, &family);
    ASSERT_EQ(family.levels.at(0).files.size(), 1U);
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kNoCompression;
    const std::string table = family.levels.at(0).files.front().name;
    ASSERT_TRUE(db.db->CompactFiles(options, db.entries, {table}, kLastLevel).ok());
  }

  void AddTable(size_t bytes) {
    RunningStore running(store_.options);
    running.call().Append(kGroup, {BusyStore::EntryOf(++last_, bytes)}).value();
    running.StopAndFlush().value();
  }

  /// Of `entries`, while the store runs. All zero if its files changed during the look.
  Tables CountTables() const {
    std::vector<rocksdb::ColumnFamilyDescriptor> families = Families(store_.options);
    families.resize(2);
    compat::OpenedRocksDb opened = nullptr;
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    const std::string path = store_.options.path + "/db";
    if (!rocksdb::DB::OpenForReadOnly({}, path, families, &handles, &opened).ok()) return {};
    const std::unique_ptr<rocksdb::DB> db = compat::Own(opened);
    rocksdb::ColumnFamilyMetaData family;
    db->GetColumnFamilyMetaData(handles.at(1), &family);
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
    Tables tables{};
    for (const auto& level : family.levels) tables.at(level.level) = level.files.size();
    return tables;
  }

  /// Waits until level 0 has fewer than `waiting` tables.
  Tables TablesOnceFewerWaitThan(size_t waiting) const {
    Tables tables{};
    for (int looks = 0; looks < 600; ++looks) {
      tables = CountTables();
      if (tables != Tables{} && tables.front() < waiting) break;
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    return tables;
  }

  BusyStore store_;
  raft::Index last_ = 0;
};

TEST_F(DynamicLevels, SmallNewTablesAreMergedAmongThemselves) {
  AddTable(100);
  AddTable(100);  // each start has added one too
  store_.Start();
  const Tables tables = TablesOnceFewerWaitThan(kTablesToMerge);
  EXPECT_GE(tables.front(), 1U);
  EXPECT_LT(tables.front(), kTablesToMerge);
  EXPECT_EQ(store_.call().Read(kGroup, {1, last_})->size(), last_);
}

TEST_F(DynamicLevels, ACompactionAtRestGoesToTheLevelThatRocksDbWouldChoose) {
  store_.options.compaction_step_bytes = 4 << 20;
  AddTable(2'200'000);  // more than half of a step
  store_.Start();
  const Tables tables = TablesOnceFewerWaitThan(1);
  EXPECT_EQ(tables.at(0), 0U);
  EXPECT_EQ(tables.at(1), 0U);
  EXPECT_GT(tables.at(kLastLevel), 0U);
  EXPECT_EQ(store_.call().Read(kGroup, {1, last_})->size(), last_);
}

}  // namespace
}  // namespace jangada::storage
