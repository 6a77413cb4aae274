// Rows that wait for a shared write to RocksDB: nobody can tell, they are bounded, and a refusal
// is never taken for damage.
#include "storage/rocks/db/deferred_rows.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "storage/rocks/db/segment_rows.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

RocksDb OpenIn(const TempFolder& folder) {
  const RocksOptions options = SmallOptions(folder.path());
  std::filesystem::create_directories(options.path);
  return OpenRocksDb(options, /*is_new=*/true).value().db;
}

class DeferredRowsTest : public testing::Test {
 protected:
  /// One row for the frame, and one that each frame overwrites.
  rocksdb::WriteBatch RowsOf(uint64_t frame) const {
    rocksdb::WriteBatch rows;
    rows.Put(db_.entries, EntryKey(kGroup, frame), std::to_string(frame));
    rows.Put(db_.meta, newest_key_, std::to_string(frame));
    return rows;
  }
  bool Defer(uint64_t frame) { return db_.deferred->Add(RowsOf(frame), {.frame = frame}); }
  /// What RocksDB itself holds.
  std::string NewestInRocksDb() const {
    std::string value;
    return db_.db->Get({}, db_.meta, newest_key_, &value).ok() ? value : "none";
  }
  rocksdb::Status Refuse(const rocksdb::Status& status) {
    const std::array families = {db_.entries, db_.meta};
    return db_.deferred->Apply(families,
                               [&](const LogPosition&, rocksdb::WriteBatch*) { return status; });
  }

  const RocksDb& db() const { return db_; }
  const std::string& newest_key() const { return newest_key_; }

 private:
  const TempFolder folder_;
  const RocksDb db_ = OpenIn(folder_);
  const std::string newest_key_ = MetaKey(kGroup, MetaTag::kHardState);
};

TEST_F(DeferredRowsTest, EveryCallOnRowsAppliesThemFirst) {
  std::string value;
  rocksdb::WriteBatch nothing;
  const std::vector<std::function<rocksdb::Status()>> calls = {
      [&] { return db().Get(db().meta, newest_key(), &value); },
      [&] { return db().Walk(db().sparse, nullptr)->status(); },
      [&] { return db().WriteSynced(&nothing); },
      [&] { return db().WriteUnlogged(&nothing); },
      [&] { return db().Flush(); },
      [&] { return db().Compact({}, db().entries); }};
  uint64_t frame = 0;
  for (const auto& call : calls) {
    const std::string before = NewestInRocksDb();
    ASSERT_TRUE(Defer(++frame));
    ASSERT_TRUE(Defer(++frame));
    EXPECT_EQ(NewestInRocksDb(), before);
    EXPECT_EQ(call().ToString(), "OK");
    EXPECT_EQ(NewestInRocksDb(), std::to_string(frame));
  }
}

TEST_F(DeferredRowsTest, AFlushMakesThemDurableWithThePositionOfTheirLastFrame) {
  for (uint64_t frame = 1; frame <= 5; ++frame) ASSERT_TRUE(Defer(frame));
  ASSERT_TRUE(FlushRows(db()).ok());
  const Positions flushed = ReadPositions(db(), rocksdb::kPersistedTier).value();
  EXPECT_EQ(flushed.oldest.frame, 5U);
  EXPECT_EQ(flushed.newest.frame, 5U);
}

TEST_F(DeferredRowsTest, ADeletionComesAfterThem) {
  ASSERT_TRUE(Defer(1));
  rocksdb::WriteBatch single;
  single.Delete(db().meta, newest_key());
  rocksdb::WriteBatch range;
  range.DeleteRange(db().entries, EntryKey(kGroup, 1), EntryKey(kGroup, 2));
  for (rocksdb::WriteBatch* deletion : {&single, &range}) {
    EXPECT_FALSE(db().deferred->Add(*deletion, {.frame = 2}));
    ASSERT_TRUE(ApplyRows(db(), {.frame = 2}, deletion).ok());
  }
  std::string value;
  EXPECT_TRUE(db().Get(db().meta, newest_key(), &value).IsNotFound());
  EXPECT_TRUE(db().Get(db().entries, EntryKey(kGroup, 1), &value).IsNotFound());
}

TEST_F(DeferredRowsTest, FewAndSmallOnesWaitAndCountAsBuffered) {
  rocksdb::WriteBatch large;
  large.Put(db().entries, EntryKey(kGroup, 1), std::string(DeferredRows::kMaxFrameBytes, 'x'));
  EXPECT_FALSE(db().deferred->Add(large, {.frame = 1}));
  const int64_t buffered = db().BufferedBytes();
  for (uint64_t frame = 1; frame <= DeferredRows::kMaxFrames; ++frame) ASSERT_TRUE(Defer(frame));
  EXPECT_FALSE(Defer(DeferredRows::kMaxFrames + 1));
  EXPECT_GT(db().BufferedBytes(), buffered);
  ASSERT_TRUE(db().Flush().ok());
  EXPECT_TRUE(Defer(DeferredRows::kMaxFrames + 1));
}

TEST_F(DeferredRowsTest, AfterARefusalNoReaderMissesARowInSilenceAndNoFrameWaits) {
  ASSERT_TRUE(Defer(1));
  EXPECT_TRUE(Refuse(rocksdb::Status::Corruption("a table is damaged")).IsIOError());
  std::string value;
  EXPECT_TRUE(IsPassing(db().Get(db().entries, EntryKey(kGroup, 1), &value)));
  const auto row = db().Walk(db().entries, nullptr);
  row->SeekToFirst();
  EXPECT_TRUE(IsPassing(row->status()));
  EXPECT_FALSE(Defer(2));
  rocksdb::WriteBatch rows = RowsOf(2);
  EXPECT_FALSE(ApplyRows(db(), {.frame = 2}, &rows).ok());
}

TEST_F(DeferredRowsTest, ReadersOnOtherThreadsSeeEveryFrameThatWasPublished) {
  constexpr uint64_t kFrames = 20'000;
  std::atomic<uint64_t> published = 0;
  const auto read = [&] {
    for (uint64_t frame = 0; frame < kFrames;) {
      frame = published;
      if (frame == 0) continue;
      std::string value;
      ASSERT_TRUE(db().Get(db().entries, EntryKey(kGroup, frame), &value).ok()) << frame;
      ASSERT_TRUE(db().Get(db().meta, newest_key(), &value).ok());
      ASSERT_GE(std::stoull(value), frame) << "an older frame has overwritten a newer one";
    }
  };
  const std::array readers = {std::jthread(read), std::jthread(read)};
  for (uint64_t frame = 1; frame <= kFrames; ++frame) {
    if (!Defer(frame)) {
      rocksdb::WriteBatch rows = RowsOf(frame);
      EXPECT_TRUE(ApplyRows(db(), {.frame = frame}, &rows).ok());
    }
    published = frame;
  }
}

}  // namespace
}  // namespace jangada::storage
