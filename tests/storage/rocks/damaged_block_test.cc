// A damaged block of a table hides the row that was hit, and no row of an older table.
#include <gtest/gtest.h>
#include <rocksdb/table_properties.h>

#include <map>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/row_cursor.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

constexpr GroupId kBefore{3};
constexpr GroupId kAlone{4};
constexpr GroupId kIdle{5};
constexpr GroupId kWithGaps{6};
constexpr GroupId kBehind{7};
constexpr raft::Index kOlderRows = 10;

/// An older table with rows of two groups, and a newer one whose only block spans their keys.
class SpanningBlock : public ::testing::Test {
 protected:
  SpanningBlock() {
    for (raft::Index index = 1; index <= kOlderRows; ++index) {
      Put(kIdle, index, "idle");
      Put(kWithGaps, index, "old");
    }
    EXPECT_TRUE(db_.Flush().ok());
    for (raft::Index index = 1; index <= 3; ++index) {
      Put(kBefore, index, "before");
      Put(kBehind, index, "behind");
    }
    Put(kAlone, 1000, std::string(72, '\xff'));  // as in a batch without a producer id
    Put(kWithGaps, 2, "thinned");
    Put(kWithGaps, kOlderRows + 1, "new");
  }

  void Put(GroupId group, raft::Index index, const std::string& payload) {
    const raft::Entry entry{index, 1, raft::EntryType::kRecords, 0, 1, Bytes::Copy(payload)};
    const auto header = EntryHeader(group, entry);
    const std::string row = std::string(header.data(), header.size()) + payload;
    EXPECT_TRUE(db_.db->Put({}, db_.entries, EntryKey(group, index), row).ok());
    written_[{group, index}] = payload;
  }

  struct Losses {
    size_t most = 0;  // of all groups together, after one flip
    size_t most_of_idle = 0;
  };

  /// Flips a bit of each byte of the block in turn. Expects that no former row comes back.
  Losses Sweep() {
    EXPECT_TRUE(db_.Flush().ok());
    rocksdb::TablePropertiesCollection tables;
    EXPECT_TRUE(db_.db->GetPropertiesOfAllTables(db_.entries, &tables).ok());
    const auto newer = std::ranges::max_element(tables, {}, [](const auto& t) { return t.first; });
    EXPECT_EQ(newer->second->num_data_blocks, 1U);
    Losses losses;
    for (uint64_t byte = 0; byte < newer->second->data_size; ++byte) {
      SCOPED_TRACE("byte " + std::to_string(byte));
      FlipBit(newer->first, 8 * byte + byte % 8);
      const size_t of_idle = CountLost(kIdle);
      losses.most_of_idle = std::max(losses.most_of_idle, of_idle);
      losses.most = std::max(
          losses.most, of_idle + CountLost(kBefore) + CountLost(kBehind) + CountLostOfCompacted());
      EXPECT_TRUE(IsFoundOrMissed(kAlone, 1000));
      EXPECT_TRUE(IsFoundOrMissed(kBehind, 3));
      FlipBit(newer->first, 8 * byte + byte % 8);
    }
    return losses;
  }

  /// A start must never take a log for shorter than it is.
  bool IsFoundOrMissed(GroupId group, raft::Index last) const {
    RowCursor cursor(db_, group, {});
    for (raft::Index index = 1;;) {
      const RowOrHole at = cursor.At(index).value();
      if (at.last == RowOrHole::kNoEnd) return at.has_unreadable;
      if (at.last >= last) return true;
      index = at.last + 1;
    }
  }

  size_t CountLost(GroupId group, raft::IndexRange rewritten = {}) const {
    RowCursor cursor(db_, group, rewritten);
    std::map<raft::Index, std::string> found;
    for (raft::Index index = 1; index <= kOlderRows + 1;) {
      const RowOrHole at = cursor.At(index).value();
      if (at.row) found[at.last] = at.row->entry.payload.view();
      index = at.last + 1;
    }
    for (const auto& [index, payload] : found) {
      const auto written = written_.find({group, index});
      EXPECT_TRUE(written != written_.end() && written->second == payload) << index << payload;
    }
    const auto is_lost = [&](const auto& row) {
      return row.first.first == group && !found.contains(row.first.second);
    };
    return std::ranges::count_if(written_, is_lost);
  }
  size_t CountLostOfCompacted() const { return CountLost(kWithGaps, rewritten_); }

  const TempFolder folder_;
  const RocksOpened opened_ = Open();
  const RocksDb& db_ = opened_.db;
  std::map<std::pair<GroupId, raft::Index>, std::string> written_;
  raft::IndexRange rewritten_{2, 2};

 private:
  RocksOpened Open() const {
    const RocksOptions options = SmallOptions(folder_.path());
    std::filesystem::create_directory(options.path);
    return OpenRocksDb(options, /*is_new=*/true).value();
  }
};

TEST_F(SpanningBlock, CostsOneRowAtMostWhereverItIsHit) {
  const Losses losses = Sweep();
  EXPECT_EQ(losses.most, 1U);
  EXPECT_EQ(losses.most_of_idle, 0U);
}

TEST_F(SpanningBlock, BringsBackNoRowThatItsTableHasDeleted) {
  rewritten_ = {2, 5};
  for (const raft::Index index : {4, 5}) {
    ASSERT_TRUE(db_.db->Delete({}, db_.entries, EntryKey(kWithGaps, index)).ok());
    written_.erase({kWithGaps, index});
  }
  // As a truncation does it, which is no rewrite.
  ASSERT_TRUE(db_.db->DeleteRange({}, db_.entries, EntryKey(kIdle, 9), GroupKey(kWithGaps)).ok());
  written_.erase({kIdle, 9});
  written_.erase({kIdle, 10});
  EXPECT_EQ(Sweep().most_of_idle, 0U);
}

TEST(DamagedBlock, MayHideAnyRowWhereItsBytesAreAllAlike) {
  const TempFolder folder;
  const std::string file = folder.path() / "000007.sst";
  for (const char byte : {'\0', '\xff'}) {
    std::ofstream(file) << std::string(4096, byte);
    const DamagedBlock block("block checksum mismatch:  in " + file + " offset 0 size 4096");
    EXPECT_TRUE(block.was_read());
    EXPECT_TRUE(block.MayHide(kIdle, 1));
  }
}

TEST(DamagedBlock, LeavesALongLogInAnOlderTableWholeAlsoThroughARebuild) {
  const TempFolder folder;
  RocksOptions options = SmallOptions(folder.path());
  options.write_buffer_bytes = 4 << 20;
  options.segments.min_run_bytes = 1 << 20;
  const auto idle = MakeEntries(1, 1500, 1, 0, 1, 10);
  const auto hit = MakeEntries(1, 3, 1, 7000);
  ASSERT_TRUE(RunningStore(options).call().Append(kIdle, idle).ok());
  {
    RunningStore running(options);
    ASSERT_TRUE(running.call().Append(kBefore, MakeEntries(1, 1, 1, 0)).ok());
    const Checkpoint start = CheckpointAt({0, 0}, 7000);
    ASSERT_TRUE(
        running.call().Persist({.group = kBehind, .install = {{start}}, .entries = hit}).ok());
  }
  ASSERT_TRUE(RunningStore(options).store().damage().empty());  // a start writes a table
  FlipInEntry(folder.path(), hit[1]);
  for (const bool rebuilds : {false, true}) {
    if (rebuilds) MarkSuspect(options.path);
    RunningStore running(options);
    for (const GroupId group : {kBefore, kIdle, kBehind}) {
      EXPECT_FALSE(running.call().Reload(group)->damaged) << group.value();
    }
    EXPECT_TRUE(running.call().Read(kIdle, {1, 1500}).value() == idle);
    EXPECT_EQ(running.store().damage().totals().damaged, 1U);
  }
}

}  // namespace
}  // namespace jangada::storage
