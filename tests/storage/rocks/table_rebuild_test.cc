// A damaged block of a table costs the entries in that block, and the start that rebuilds the
// tables may be killed at any step.
#include <gtest/gtest.h>

#include "storage/disk/crash_points.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr GroupId kLarge{8};
constexpr raft::Index kLastInTable = 2000;
constexpr raft::Index kBad = 500;

/// Small entries in a table with one flipped bit, large ones in a segment, and writes that no table
/// has yet.
class TableRebuild : public ::testing::Test {
 protected:
  TableRebuild() {
    {
      RunningStore running(options_);
      EXPECT_TRUE(
          running.call().Persist({.group = kGroup, .hard_state = kVote, .entries = small_}).ok());
    }
    {
      RunningStore running(options_);
      EXPECT_TRUE(running.call().Append(kLarge, large_).ok());
    }
    Flip(kBad);
  }

  void Flip(raft::Index index) {
    const std::string needle(small_[index - 1].payload.view().substr(61));
    for (const fs::path& file : FilesUnder(folder_.path())) {
      if (file.extension() != ".sst") continue;
      std::ifstream in(file, std::ios::binary);
      const std::string all((std::istreambuf_iterator<char>(in)), {});
      if (const size_t at = all.find(needle); at != std::string::npos) return FlipBit(file, at * 8);
    }
    FAIL() << "the entry is in no table";
  }

  /// Replaces what a verification finds, as a replica would, and answers how many entries that
  /// were.
  size_t Repair(RunningStore& running) const {
    for (raft::Index next = 1; next != 0;)
      next = running.call().Verify(kGroup, {next, kLastInTable})->next;
    std::vector<raft::Entry> copies;
    for (const raft::Entry& entry : small_) {
      if (running.store().damage().Find(kGroup, entry.index)) copies.push_back(entry);
    }
    if (!copies.empty()) {
      EXPECT_TRUE(running.call().Replace(kGroup, copies).ok());
    }
    return copies.size();
  }

  void ExpectWhole(RunningStore& running) const {
    EXPECT_FALSE(running.store().may_have_lost_groups());
    const GroupState state = running.call().Reload(kGroup).value();
    EXPECT_FALSE(state.damaged);
    EXPECT_EQ(state.hard_state, kVote);
    EXPECT_TRUE(running.call().Read(kGroup, {1, kLastInTable + 1}).value() == small_);
    EXPECT_TRUE(running.call().Read(kLarge, {1, 10}).value() == large_);
  }

  static constexpr raft::HardState kVote{3, NodeId(2)};
  const TempFolder folder_;
  const RocksOptions options_ = SmallOptions(folder_.path());
  const std::vector<raft::Entry> small_ = MakeEntries(1, kLastInTable, 3, 0);
  const std::vector<raft::Entry> large_ = MakeEntries(1, 10, 3, 0, 1, 8000);
};

TEST_F(TableRebuild, CostsOnlyTheDamagedEntryAndKeepsTheOldTables) {
  MarkSuspect(options_.path);
  RunningStore running(options_);
  const size_t damaged = running.store().damage().totals().damaged;
  EXPECT_EQ(damaged, 1U);
  EXPECT_EQ(Repair(running), damaged);
  ExpectWhole(running);
  EXPECT_TRUE(fs::exists(options_.path + "/db.damaged-1"));
}

TEST_F(TableRebuild, WaitsForADiskWithRoomAndServesMeanwhile) {
  const fs::path filler = options_.path + "/db/filler";  // sparse, and larger than the free space
  std::ofstream(filler).close();
  fs::resize_file(filler, fs::space(filler).available + (uint64_t{100} << 30));
  MarkSuspect(options_.path);
  {
    RunningStore running(options_);
    EXPECT_TRUE(running.store().cannot_compact());
    EXPECT_TRUE(running.call().Read(kLarge, {1, 10}).value() == large_);
    EXPECT_FALSE(fs::exists(options_.path + "/db.damaged-1"));
  }
  fs::remove(filler);
  RunningStore running(options_);
  EXPECT_FALSE(running.store().cannot_compact());
  EXPECT_EQ(Repair(running), 1U);
  ExpectWhole(running);
}

TEST_F(TableRebuild, CostsNothingOnceTheEntriesWereReplaced) {
  {
    // Not through a store, whose compactions may meet the damage first.
    const RocksOpened opened = OpenRocksDb(options_, /*is_new=*/false).value();
    for (const raft::Entry& entry : std::span(small_).subspan(kBad - 40, 80)) {
      const auto header = EntryHeader(kGroup, entry);
      const std::string row =
          std::string(header.data(), header.size()).append(entry.payload.view());
      ASSERT_TRUE(
          opened.db.db->Put({}, opened.db.entries, EntryKey(kGroup, entry.index), row).ok());
    }
  }
  {
    RunningStore running(options_);
    ExpectWhole(running);
  }
  MarkSuspect(options_.path);
  {
    RunningStore running(options_);
    EXPECT_TRUE(running.store().damage().empty());
    ExpectWhole(running);
  }
  EXPECT_FALSE(fs::exists(options_.path + "/db.damaged-1"));
  EXPECT_TRUE(OpenRocksDb(options_, /*is_new=*/false)->db.db->VerifyChecksum().ok());
}

/// The folder as a kill would leave it after each step.
TEST_F(TableRebuild, MayBeKilledAtAnyStep) {
  static const fs::path* source = nullptr;
  static std::vector<std::unique_ptr<TempFolder>> killed;
  source = &folder_.path();
  killed.clear();
  crash_hook = [](std::string_view point) {
    if (point != kCrashInRebuild) return;
    killed.push_back(std::make_unique<TempFolder>());
    fs::copy(*source, killed.back()->path(), fs::copy_options::recursive);
  };
  MarkSuspect(options_.path);
  {
    const RunningStore running(options_);
  }
  crash_hook = nullptr;
  ASSERT_EQ(killed.size(), 5U);
  for (const auto& copy : std::exchange(killed, {})) {
    RunningStore running(SmallOptions(copy->path()));
    EXPECT_EQ(Repair(running), 1U);
    ExpectWhole(running);
  }
}

}  // namespace
}  // namespace jangada::storage
