// What a reader of segments asks the disk for before it needs it.
#include "storage/segments/read_ahead.h"

#include <algorithm>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/rocks_reader.h"
#include "tests/storage/rocks/rocks_store_fixture.h"
#include "tests/storage/segments/mem_segment_files.h"

namespace jangada::storage {
namespace {

constexpr GroupId kReadGroup{1};
constexpr size_t kReadEntryBytes = 10'000;

TEST(ReadAheadTest, OnlyAReadThatGoesOnAsksBeyondItsEnd) {
  const TempFolder folder;
  RocksOptions options = SmallOptions(folder.path());
  options.segments = {};
  ASSERT_TRUE(RunningStore(options)
                  .call()
                  .Append(kReadGroup, MakeEntries(1, 100, 1, 0, 1, kReadEntryBytes))
                  .ok());
  {
    const RunningStore flushes_the_rows(options);
  }

  RocksOpened opened = OpenRocksDb(options, /*is_new=*/false).value();
  const auto files = std::make_shared<MemSegmentFiles>(1);
  uint64_t asked_to = 0;
  files->hooks().on_prefetch = [&asked_to](uint64_t end) { asked_to = std::max(asked_to, end); };
  opened.db.segments = files;
  ReadAhead read_ahead(nullptr);
  const RocksReader reader(opened.db, &read_ahead);
  const GroupView view{.first = 1, .last = 100, .end_offset = 100, .terms = {{1, 1}}};

  ASSERT_TRUE(reader.Read(kReadGroup, view, {.range = {1, 3}, .max_bytes = SIZE_MAX}).ok());
  EXPECT_LT(asked_to, 4 * kReadEntryBytes);
  ASSERT_TRUE(reader.Read(kReadGroup, view, {.range = {4, 6}, .max_bytes = SIZE_MAX}).ok());
  EXPECT_GT(asked_to, 30 * kReadEntryBytes);
}

TEST(ReadAheadTest, AReadThatGoesOnFindsItsOffsetInALogThatWasReplacedMeanwhile) {
  const TempFolder folder;
  RunningStore running(SmallOptions(folder.path()));
  ASSERT_TRUE(running.call().Append(kReadGroup, MakeEntries(1, 10, 1, 0, 1, kReadEntryBytes)).ok());
  ASSERT_EQ(running.call().ReadOffset(kReadGroup, 0, 4).value().size(), 4U);
  EXPECT_EQ(running.call().ReadOffset(kReadGroup, 4, 10).value().at(0).index, 5U);

  const std::vector<raft::Entry> of_two_records = MakeEntries(2, 10, 2, 1, 2, kReadEntryBytes);
  ASSERT_TRUE(running.call().Append(kReadGroup, of_two_records).ok());
  EXPECT_EQ(running.call().ReadOffset(kReadGroup, 4, 10).value().at(0).base_offset, 3);
}

}  // namespace
}  // namespace jangada::storage
