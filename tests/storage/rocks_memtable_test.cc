// The memtable keeps its rows in order wherever the last one went, also beside range deletions.
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/rocks_db.h"
#include "storage/rocks_rows.h"
#include "tests/storage/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

using Rows = std::vector<std::pair<std::string, std::string>>;

Rows ReadAll(const RocksDb& store) {
  Rows rows;
  const auto row = store.Walk(store.entries, nullptr);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    rows.emplace_back(row->key().ToString(), row->value().ToString());
  }
  return rows;
}

TEST(RocksMemtableTest, RowsNearAndFarReadAsFromAMap) {
  const TempFolder folder;
  const RocksOptions options = SmallOptions(folder.path());
  std::filesystem::create_directories(options.path);
  const RocksDb store = OpenRocksDb(options, true).value().db;
  std::map<std::string, std::string> expected;
  Random random(1);
  uint64_t group = 1;
  for (int step = 1; step <= 10'000; ++step) {
    group = random.Chance(1, 10) ? 1 + random.Below(300) : group + random.Below(3);
    const std::string key = EntryKey(GroupId(group), random.Below(20));
    if (random.Chance(1, 50)) {
      const std::string end = GroupKey(GroupId(group + 1));
      ASSERT_TRUE(store.db->DeleteRange({}, store.entries, key, end).ok());
      expected.erase(expected.lower_bound(key), expected.lower_bound(end));
    } else {
      expected[key] = std::to_string(step);
      ASSERT_TRUE(store.db->Put({}, store.entries, key, expected[key]).ok());
    }
    if (step % 500 == 0) {
      ASSERT_EQ(ReadAll(store), Rows(expected.begin(), expected.end())) << step;
    }
  }
}

}  // namespace
}  // namespace jangada::storage
