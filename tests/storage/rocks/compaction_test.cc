// A compaction that takes long holds up no write.
#include <gtest/gtest.h>
#include <pthread.h>
#include <rocksdb/env.h>

#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <thread>

#include "storage/rocks/db/rocks_db.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

using namespace std::chrono_literals;

bool IsCompactionThread() {
  std::array<char, 16> name{};
  pthread_getname_np(pthread_self(), name.data(), name.size());
  return std::string_view(name.data()).starts_with("rocksdb:low");
}

/// The next compaction that makes a table waits until it is released.
class HoldingEnv final : public rocksdb::EnvWrapper {
 public:
  HoldingEnv() : EnvWrapper(rocksdb::Env::Default()) {}

  rocksdb::Status NewWritableFile(const std::string& name,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    if (name.ends_with(".sst") && IsCompactionThread() && holds_next.exchange(false)) {
      held.set_value();
      released.get_future().wait();
    }
    return EnvWrapper::NewWritableFile(name, file, options);
  }

  std::atomic<bool> holds_next = false;
  std::promise<void> held;
  std::promise<void> released;
};

bool AddTables(const RocksDb& store) {
  rocksdb::WriteBatch batch;
  const std::vector families = {store.entries, store.sparse, store.meta};
  for (auto* family : families) {
    for (const char* key : {"a", "z"}) batch.Put(family, key, "so that all tables overlap");
  }
  return store.db->Write({}, &batch).ok() && store.db->Flush({}, families).ok();
}

/// Whether fewer tables wait, or soon do, than would slow writes down.
bool TablesGetMerged(const RocksDb& store, rocksdb::ColumnFamilyHandle* family) {
  const int too_many = store.db->GetOptions(family).level0_slowdown_writes_trigger - 1;
  const auto give_up = std::chrono::steady_clock::now() + 60s;
  for (std::string tables; std::chrono::steady_clock::now() < give_up;) {
    store.db->GetProperty(family, "rocksdb.num-files-at-level0", &tables);
    if (std::stoi(tables) < too_many) return true;
    std::this_thread::sleep_for(1ms);
  }
  return false;
}

TEST(RocksCompactionTest, NewTablesAreMergedBesideACompactionThatLasts) {
  const TempFolder folder;
  HoldingEnv env;
  RocksOptions options = SmallOptions(folder.path());
  options.env = &env;
  std::filesystem::create_directories(options.path);
  const RocksDb store = OpenRocksDb(options, true).value().db;
  ASSERT_TRUE(store.db->EnableAutoCompaction({store.entries}).ok());
  ASSERT_TRUE(AddTables(store) && AddTables(store));

  env.holds_next = true;
  const std::jthread reclaimer([&store] {
    rocksdb::CompactRangeOptions beside_others;
    beside_others.exclusive_manual_compaction = false;
    EXPECT_TRUE(store.db->CompactRange(beside_others, store.entries, nullptr, nullptr).ok());
  });
  EXPECT_EQ(env.held.get_future().wait_for(60s), std::future_status::ready);
  int flushes = 0;
  while (flushes < 50 && AddTables(store) && TablesGetMerged(store, store.entries) &&
         TablesGetMerged(store, store.sparse) && TablesGetMerged(store, store.meta)) {
    ++flushes;
  }
  env.released.set_value();
  EXPECT_EQ(flushes, 50);
}

}  // namespace
}  // namespace jangada::storage
