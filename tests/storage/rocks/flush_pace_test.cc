// How fast full buffers are written out beside the syncs of what comes.
#include "storage/rocks/db/flush_pace.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "storage/rocks/db/rocks_db.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

TEST(FlushPaceTest, ABufferIsWrittenOutInHalfTheTimeInWhichItFilled) {
  FlushPace pace(100 * kMiB);
  pace.OnBufferFull(5 * kSecondUs);
  pace.OnBufferFull(6 * kSecondUs);
  EXPECT_EQ(pace.limiter()->GetBytesPerSecond(), 200 * kMiB);
  pace.OnBufferFull(8 * kSecondUs);
  EXPECT_EQ(pace.limiter()->GetBytesPerSecond(), 100 * kMiB);
}

TEST(FlushPaceTest, ABurstAfterAQuietHourIsNotHeldUpByIt) {
  FlushPace pace(100 * kMiB);
  pace.OnBufferFull(kSecondUs);
  pace.OnBufferFull(3600 * kSecondUs);
  EXPECT_EQ(pace.limiter()->GetBytesPerSecond(), 32 * kMiB);
  pace.OnBufferFull(3600 * kSecondUs + kSecondUs / 10);
  EXPECT_EQ(pace.limiter()->GetBytesPerSecond(), 2000 * kMiB);
}

TEST(FlushPaceTest, OpeningAStoreIsUnhinderedAndWorkSetsThePace) {
  TempFolder folder;
  const RocksOptions options = SmallOptions(folder.path());
  std::filesystem::create_directories(options.path);
  const RocksDb store = OpenRocksDb(options, true).value().db;
  const rocksdb::RateLimiter& limiter = *store.db->GetDBOptions().rate_limiter;
  const int64_t at_first = limiter.GetBytesPerSecond();
  EXPECT_GE(at_first, 1000 * kMiB);
  for (int row = 0; row < 20; ++row) {
    rocksdb::WriteBatch batch;
    batch.Put(store.entries, std::to_string(row), std::string(options.write_buffer_bytes / 4, 'x'));
    ASSERT_TRUE(store.db->Write({}, &batch).ok());
  }
  EXPECT_LT(limiter.GetBytesPerSecond(), at_first);
}

}  // namespace
}  // namespace jangada::storage
