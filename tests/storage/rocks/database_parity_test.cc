// A damaged page in RocksDB's files costs nothing: a start, a read, a compaction or a scrub mends
// it.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <string>
#include <vector>

#include "base/troubles.h"
#include "storage/disk/open_file.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/synced_mark.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr raft::Index kLastWithParity = 2000;
constexpr raft::HardState kVote{3, NodeId(2)};

class DatabaseWithParity : public ::testing::Test {
 protected:
  DatabaseWithParity() {
    options_.keeps_parity = true;
    options_.write_buffer_bytes = 4 << 20;  // so that there are too few tables for a compaction
    {
      RunningStore running(options_);
      EXPECT_TRUE(
          running.call().Persist({.group = kGroup, .hard_state = kVote, .entries = entries_}).ok());
    }
    EXPECT_TRUE(RunningStore(options_).StopAndFlush().ok());
  }

  /// Tables, the MANIFEST and CURRENT.
  std::vector<fs::path> FilesOfRocksDb() const {
    std::vector<fs::path> files = FilesUnder(database_);
    std::erase_if(files, [](const fs::path& file) {
      return file.extension() != ".sst" && file.filename() != "CURRENT" &&
             (!file.filename().string().starts_with("MANIFEST") || file.has_extension());
    });
    return files;
  }

  void ExpectWhole(RunningStore& running) const {
    EXPECT_FALSE(running.store().may_have_lost_groups());
    const Result<GroupState> state = running.call().Reload(kGroup);
    ASSERT_TRUE(state.ok());
    EXPECT_FALSE(state->damaged);
    EXPECT_EQ(state->hard_state, kVote);
    const auto read = running.call().Read(kGroup, {1, kLastWithParity});
    EXPECT_TRUE(read.ok() && *read == entries_);
    EXPECT_TRUE(running.call().ReadOffset(kGroup, 700, kLastWithParity).ok());
  }

  /// RocksDB may have compacted a table away.
  static void DamageIfThere(const fs::path& path) {
    std::fstream file(path);
    const int byte = file.seekg(10).get();
    file.seekp(10).put(static_cast<char>(byte ^ 1));
  }

  /// An erasure compacts the tables that hold deleted rows, and reads no entry before that.
  static Status TrimAndErase(RunningStore& running) {
    const Checkpoint checkpoint{.meta = {.last = {10, 3}}, .next_offset = 10, .state = {}};
    TRY(running.call().Persist({.group = kGroup, .checkpoint = checkpoint, .trim_below = 10}));
    return running.call().EraseDeleted();
  }

  static FileScrub ScrubFile(RunningStore& running, uint64_t place) {
    std::promise<Result<FileScrub>> answer;
    running.store().ScrubFile(place, running.shard(),
                              [&answer](const Result<FileScrub>& one) { answer.set_value(one); });
    const FileScrub found = answer.get_future().get().value();
    running.shard().RunAndWait([] {});  // the promise outlives its use
    return found;
  }

  static FileScrub Scrub(RunningStore& running) {
    FileScrub sum;
    do {
      const FileScrub step = ScrubFile(running, sum.next);
      sum = {step.next, 0, sum.mended + step.mended, sum.damaged + step.damaged};
    } while (sum.next != 0);
    return sum;
  }

  const TempFolder folder_;
  RocksOptions options_ = SmallOptions(folder_.path());
  const fs::path database_ = fs::path(options_.path) / "db";
  const std::vector<raft::Entry> entries_ = MakeEntries(1, kLastWithParity, 3, 0);
};

TEST_F(DatabaseWithParity, ABitInAnyFileOfAStoppedStoreCostsNothing) {
  const fs::path sound = folder_.path() / "sound";
  fs::remove(fs::path(options_.path) / "ballast");
  fs::copy(options_.path, sound, fs::copy_options::recursive);
  Random random(1);
  for (const fs::path& file : FilesOfRocksDb()) {
    const uint64_t bits = 8 * fs::file_size(sound / file.lexically_relative(options_.path));
    // The index of a table, its properties and its footer are near its end.
    for (const uint64_t within : {bits, bits, bits / 16, bits / 64, uint64_t{8 * 16}}) {
      const uint64_t bit = bits - 1 - random.Below(std::max<uint64_t>(within, 1));
      SCOPED_TRACE(file.string() + " bit " + std::to_string(bit));
      fs::remove_all(options_.path);
      fs::copy(sound, options_.path, fs::copy_options::recursive);
      FlipBit(file, bit);
      RunningStore running(options_);
      ExpectWhole(running);
    }
  }
}

TEST_F(DatabaseWithParity, ACompactionThatMeetsDamageHasItMended) {
  RunningStore running(options_);
  FlipInEntry(folder_.path(), entries_[1000]);
  const uint64_t mended = troubles::Counts()["file_mended"];
  EXPECT_TRUE(TrimAndErase(running).ok());
  EXPECT_EQ(troubles::Counts()["file_mended"], mended + 1);
  EXPECT_EQ(running.call().Read(kGroup, {1001, 1001}).value(), std::vector{entries_[1000]});
  EXPECT_FALSE(running.store().cannot_compact());
}

TEST_F(DatabaseWithParity, DamageBeyondParityStopsCompactionsUntilTheNextStartAndNoWrite) {
  fs::remove_all(database_ / "parity");
  {
    RunningStore running(options_);
    FlipInEntry(folder_.path(), entries_[1000]);
    EXPECT_FALSE(TrimAndErase(running).ok());
    EXPECT_TRUE(running.store().cannot_compact());
    for (raft::Index index = kLastWithParity + 1; index <= kLastWithParity + 40;
         ++index) {  // each adds a table
      const auto offset = static_cast<int64_t>(index - 1);
      ASSERT_TRUE(running.call().Append(kGroup, MakeEntries(index, index, 3, offset)).ok());
      ASSERT_EQ(ScrubFile(running, 0).damaged, 0U);
    }
  }
  RunningStore running(options_);
  EXPECT_TRUE(running.call().Replace(kGroup, {entries_[1000]}).ok());
  EXPECT_TRUE(running.call().EraseDeleted().ok());
  EXPECT_EQ(running.call().Read(kGroup, {10, kLastWithParity + 40})->size(), kLastWithParity + 31);
}

TEST_F(DatabaseWithParity, AScrubWritesTablesAgainWhoseDamageRocksDbHasNotMet) {
  // Before the start, after which a compaction may write parity and new tables at any moment.
  fs::remove_all(database_ / "parity");
  const std::vector<fs::path> files = FilesOfRocksDb();
  {
    RunningStore running(options_);
    ExpectWhole(running);
    for (const fs::path& file : files) {
      if (file.extension() == ".sst") std::fstream(file).seekp(0, std::ios::end) << "no footer";
    }
    Scrub(running);  // it cannot take a table that RocksDB is compacting
    EXPECT_EQ(Scrub(running).damaged, 0U);
  }
  RunningStore running(options_);
  ExpectWhole(running);
}

TEST_F(DatabaseWithParity, AMissingCurrentIsWrittenAgain) {
  fs::remove(database_ / "CURRENT");
  RunningStore running(options_);
  ExpectWhole(running);
}

TEST_F(DatabaseWithParity, TheManifestIsCoveredToItsEndAfterAChangeOfOptions) {
  const RocksOpened opened = OpenRocksDb(options_, /*is_new=*/false).value();
  ASSERT_TRUE(opened.db.SetOption(opened.db.entries, "enable_blob_files", false).ok());
  const fs::path manifest = CurrentManifest(database_).value();
  FlipBit(manifest, 8 * fs::file_size(manifest) - 1);
  EXPECT_EQ(opened.db.parity->ScrubManifest()->mended, 1U);
}

TEST_F(DatabaseWithParity, AScrubMendsEveryFileAlsoOfAStoreThatHadNoParity) {
  fs::remove_all(database_ / "parity");
  {
    RunningStore running(options_);
    ASSERT_EQ(Scrub(running).mended, 0U);
    for (const fs::path& file : FilesOfRocksDb()) DamageIfThere(file);
    const FileScrub found = Scrub(running);
    EXPECT_GT(found.mended, 0U);
    EXPECT_EQ(found.damaged, 0U);
  }
  fs::remove_all(database_ / "parity");
  RunningStore running(options_);
  ExpectWhole(running);
}

TEST_F(DatabaseWithParity, AScrubNamesADamagedTableThatHasNoParity) {
  DatabaseParity parity(database_);
  fs::remove_all(database_ / "parity");
  for (const fs::path& file : FilesOfRocksDb()) {
    if (file.extension() != ".sst") continue;
    DamageIfThere(file);
    EXPECT_EQ(parity.ScrubTable(file)->damaged, 1U) << file;
    EXPECT_EQ(parity.ScrubTable(file)->damaged, 1U) << "parity would hide the damage: " << file;
  }
}

TEST_F(DatabaseWithParity, AManifestBeyondItsParityIsWrittenAgainFromMemory) {
  const fs::path manifest = CurrentManifest(database_).value();
  const std::string sound = ReadFromDevice(manifest).value();
  DatabaseParity parity(database_);
  parity.OnManifestGrew();
  for (const std::string& damaged : {std::string(sound.size(), 'x'), std::string()}) {
    fs::remove_all(database_ / "parity");
    std::ofstream(manifest) << damaged;
    const FileScrub found = parity.ScrubManifest().value();
    EXPECT_EQ(found.mended, 1U);
    EXPECT_EQ(found.damaged, 0U);
    EXPECT_TRUE(ReadFromDevice(manifest).value() == sound);
  }
}

TEST_F(DatabaseWithParity, AScrubWritesTheMarkOfSyncedWritesAgain) {
  const std::string path = options_.path + "/synced";
  RunningStore running(options_);
  ASSERT_TRUE(
      running.call()
          .Append(kGroup, MakeEntries(kLastWithParity + 1, kLastWithParity + 1, 3, kLastWithParity))
          .ok());
  EXPECT_EQ(ScrubFile(running, 0).mended, 0U);
  const uint64_t noted = SyncedMark::Open(path)->noted();

  std::ofstream(path) << "rubbish";
  EXPECT_EQ(ScrubFile(running, 0).mended, 1U);
  EXPECT_EQ(SyncedMark::Open(path)->noted(), noted);

  fs::remove(path);
  EXPECT_EQ(std::ranges::count(running.store().MissingFiles(), path), 1);
  EXPECT_EQ(ScrubFile(running, 0).mended, 1U);
  ASSERT_TRUE(running.call()
                  .Append(kGroup, MakeEntries(kLastWithParity + 2, kLastWithParity + 2, 3,
                                              kLastWithParity + 1))
                  .ok());
  EXPECT_GT(SyncedMark::Open(path)->noted(), noted);
}

TEST_F(DatabaseWithParity, NothingIsMendedInAStoreThatHasTakenThePath) {
  DatabaseParity parity(database_);
  parity.OnManifestGrew();
  SyncedMark mark = SyncedMark::Open(options_.path + "/synced").value();
  fs::rename(options_.path, folder_.path() / "aside");
  fs::copy(folder_.path() / "aside", options_.path, fs::copy_options::recursive);
  const fs::path manifest = CurrentManifest(database_).value();
  fs::resize_file(manifest, 0);
  fs::remove(options_.path + "/synced");

  EXPECT_EQ(parity.ScrubManifest()->damaged, 1U);
  EXPECT_EQ(fs::file_size(manifest), 0U);
  EXPECT_FALSE(mark.Mend().ok());
  EXPECT_FALSE(fs::exists(options_.path + "/synced"));
}

TEST_F(DatabaseWithParity, ParityGoesWithItsFile) {
  RunningStore running(options_);
  ASSERT_TRUE(running.call().Persist({.group = kGroup, .erase = true}).ok());
  ASSERT_TRUE(running.call().EraseDeleted().ok());
  running.store().Stop();
  const std::vector<fs::path> parities = FilesUnder(database_ / "parity");
  EXPECT_FALSE(parities.empty());
  for (const fs::path& parity : parities) {
    EXPECT_TRUE(fs::exists(database_ / parity.stem()) || !fs::exists(parity)) << parity;
  }
}

TEST_F(DatabaseWithParity, AStoreThatWasFlushedAtItsStopNeedsNoFrame) {
  const std::vector<raft::Entry> newest =
      MakeEntries(kLastWithParity + 1, kLastWithParity + 1, 3, kLastWithParity);
  {
    RunningStore running(options_);
    ASSERT_TRUE(running.call().Append(kGroup, newest).ok());
    ASSERT_TRUE(running.StopAndFlush().ok());
  }
  std::vector<fs::path> segments = FilesUnder(database_ / "segments");
  std::erase_if(segments, [](const fs::path& file) { return file.extension() != ".seg"; });
  FlipBit(segments.back(), 8 * 20);
  RunningStore running(options_);
  ExpectWhole(running);
  EXPECT_EQ(running.call().Read(kGroup, {kLastWithParity + 1, kLastWithParity + 1}).value(),
            newest);
}

}  // namespace
}  // namespace jangada::storage
