// The segment log on real files: what the store writes, how space returns, the upgrade, and damage
// that only segments can have.
#include <fcntl.h>
#include <sys/stat.h>

#include <thread>

#include "storage/disk/crash_points.h"
#include "storage/record_batch/layout.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "tests/own_file_system.h"
#include "tests/storage/manual_executor.h"
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr GroupId kShort{1};
constexpr GroupId kLong{2};
constexpr int64_t kEntryBytes = 60'000;
constexpr int64_t kSegmentBytes = 256 << 10;
constexpr int64_t kNeverUs = 3'600'000'000;

std::vector<raft::Entry> SegmentEntries(raft::Index first, raft::Index last, raft::Term term = 1,
                                        size_t bytes = kEntryBytes) {
  return MakeEntries(first, last, term, static_cast<int64_t>(first) - 1, 1, bytes);
}

class SegmentStore : public ::testing::Test {
 protected:
  SegmentStore() {
    options_.min_free_bytes = 1 << 20;
    options_.segments = {
        .segment_bytes = kSegmentBytes, .punch_after_us = 0, .reclaim_every_us = 2000};
  }

  void Start() { running_.emplace(options_); }
  void Stop() { running_.reset(); }
  Caller call() { return running_->call(); }
  fs::path segments() const { return options_.path + "/db/segments"; }

  void Fill(std::vector<GroupId> groups, raft::Index first, raft::Index last, raft::Term term = 1) {
    for (const raft::Entry& entry : SegmentEntries(first, last, term)) {
      for (const GroupId group : groups) ASSERT_TRUE(call().Append(group, {entry}).ok());
    }
  }
  void TrimTo(GroupId group, raft::Index last) {
    GroupWrite write{group};
    write.checkpoint = CheckpointAt({last, 1}, static_cast<int64_t>(last));
    write.trim_below = last + 1;
    ASSERT_TRUE(call().Persist(std::move(write)).ok());
  }
  int64_t Allocated(std::string_view extension = ".seg") const {
    int64_t bytes = 0;
    for (const auto& file : fs::directory_iterator(segments())) {
      struct stat about;
      if (file.path().extension() != extension || ::stat(file.path().c_str(), &about) != 0)
        continue;
      bytes += about.st_blocks * 512;
    }
    return bytes;
  }
  /// Beside the entries there are the blocks at their edges, and the newest segment with its
  /// reserve.
  void ExpectShrinksTo(int64_t entries) {
    const int64_t most = entries * (kEntryBytes + 10'000) + kSegmentBytes * 9 / 8 + kEntryBytes;
    EXPECT_TRUE(Eventually([&] { return Allocated() <= most; })) << Allocated() << " > " << most;
  }
  void ExpectHolds(GroupId group, const std::vector<raft::Entry>& entries) {
    const auto read = call().Read(group, {entries.front().index, entries.back().index});
    ASSERT_TRUE(read.ok()) << read.error();
    EXPECT_TRUE(*read == entries);
    EXPECT_FALSE(call().Reload(group)->damaged);
  }

  uint32_t FormatAfterStop() {
    Stop();
    return OpenRocksDb(options_, /*is_new=*/false).value().db.Format().value();
  }

  TempFolder folder_;
  RocksOptions options_ = SmallOptions(folder_.path());
  std::optional<RunningStore> running_;
};

TEST_F(SegmentStore, ARecordIsWrittenOnceAndCountsInItsLogsSize) {
  Start();
  Fill({kLong}, 1, 40);
  EXPECT_EQ(running_->store().LogBytes(kLong), 40 * SegmentEntries(1, 1).front().size());
  Start();
  Stop();
  uintmax_t bytes = 0;
  for (const fs::path& file : FilesUnder(options_.path + "/db")) {
    if (!file.filename().string().starts_with("LOG")) bytes += fs::file_size(file);
  }
  EXPECT_LT(bytes, uintmax_t{43 * kEntryBytes});
}

TEST_F(SegmentStore, AColdReaderThatGoesOnGetsEveryEntry) {
  Start();
  Fill({kShort, kLong}, 1, 100);
  for (const fs::path& path : FilesUnder(segments())) {
    const int file = ::open(path.c_str(), O_RDONLY);
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
  std::vector<raft::Entry> all;
  while (all.size() < 100) {
    const auto read = call().ReadOffset(kLong, std::ssize(all), 100, 3 * kEntryBytes).value();
    ASSERT_FALSE(read.empty());
    all.insert(all.end(), read.begin(), read.end());
  }
  EXPECT_TRUE(all == SegmentEntries(1, 100));
}

TEST_F(SegmentStore, WhereAReadEndedIsNotTrustedAfterTheLogWasCut) {
  Start();
  Fill({kLong}, 1, 6);
  ASSERT_EQ(call().ReadOffset(kLong, 0, 3, 1 << 20)->size(), 3U);  // offset 3 is entry 4
  const std::vector<raft::Entry> wider = MakeEntries(2, 6, 2, 1, 5, kEntryBytes);
  ASSERT_TRUE(call().Append(kLong, wider).ok());
  EXPECT_TRUE(call().ReadOffset(kLong, 3, 6, 4 << 20).value() == wider);
}

TEST_F(SegmentStore, ADeadSegmentIsRecycled) {
  options_.segments.punch_after_us = kNeverUs;
  Start();
  Fill({kShort}, 1, 21);
  TrimTo(kShort, 20);
  ExpectShrinksTo(0);
  const int64_t spare = Allocated(".spare");
  EXPECT_GE(spare, 3 * kSegmentBytes);
  Fill({kShort}, 22, 32);
  EXPECT_LT(Allocated(".spare"), spare);
  Start();
  ExpectHolds(kShort, SegmentEntries(21, 32));
}

TEST_F(SegmentStore, ATrimJustBeforeAStopFreesItsSpaceBesideALongLivedLog) {
  options_.segments.reclaim_every_us = kNeverUs;
  Start();
  Fill({kShort, kLong}, 1, 30);
  TrimTo(kShort, 30);
  options_.segments.reclaim_every_us = 2000;
  Start();
  ExpectShrinksTo(30);
  ExpectHolds(kLong, SegmentEntries(1, 30));
}

TEST_F(SegmentStore, AnErasureAndATruncationFreeTheirSpace) {
  Start();
  Fill({kShort, kLong}, 1, 30);
  ASSERT_TRUE(call().Persist({.group = kShort, .erase = true}).ok());
  ExpectShrinksTo(30);
  ASSERT_TRUE(call().Append(kLong, SegmentEntries(3, 30, 2, 5000)).ok());  // the same indices again
  ExpectShrinksTo(5);
  Start();
  ExpectHolds(kLong, SegmentEntries(1, 2));
  ExpectHolds(kLong, SegmentEntries(3, 30, 2, 5000));
}

TEST_F(SegmentStore, ANewStoreAndEachOlderOneHaveTheNewestFormatOnceTheyAreOpen) {
  for (const std::string name :
       {"", "format1-stopped", "format2-workload", "format3-workload", "format4-workload"}) {
    if (!name.empty()) UnpackKeptStore(name, options_.path);
    Start();
    EXPECT_EQ(FormatAfterStop(), kNewestStoreFormat) << name;
    fs::remove_all(options_.path);
  }
}

TEST_F(SegmentStore, AnUpgradeLeavesOldEntriesWhereTheyAre) {
  UnpackKeptStore("format1-killed", options_.path);
  Start();
  Fill({kLong}, kKeptEntries + 1, kKeptEntries + 2);
  Start();
  Fill({kLong}, kKeptEntries + 3, kKeptEntries + 4);
  ASSERT_TRUE(running_->StopAndFlush().ok());
  uintmax_t in_segments = 0;
  for (const fs::path& file : FilesUnder(segments())) in_segments += fs::file_size(file);
  EXPECT_EQ(in_segments / kEntryBytes, 4U);
  Start();
  ExpectHolds(kLong, KeptEntries(kLong));
  ExpectHolds(kLong, SegmentEntries(kKeptEntries + 1, kKeptEntries + 4));
  EXPECT_EQ(call().Reload(kLong)->hard_state, kKeptVote);
}

TEST_F(SegmentStore, AStoreThatCannotBeUpgradedIsRefusedAndStaysWhole) {
  UnpackKeptStore("format1-killed", options_.path);
  static fs::path in_the_way;
  in_the_way = segments();
  crash_hook = [](std::string_view point) {
    if (point == kCrashAfterOpen) std::ofstream{in_the_way};
  };
  ThreadExecutor writer("writer");
  const auto refused = RocksLogStore::Open(options_, writer);
  crash_hook = nullptr;
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kIoError);
  fs::remove(segments());
  EXPECT_EQ(FormatAfterStop(), kFirstStoreFormat);
  Start();
  ExpectHolds(kLong, KeptEntries(kLong));
}

TEST_F(SegmentStore, TheLossOfTheWriteThatUpgradedItIsNoticed) {
  options_.segments.reclaim_every_us = kNeverUs;
  UnpackKeptStore("format1-stopped", options_.path);
  Start();
  Fill({kLong}, kKeptEntries + 1, kKeptEntries + 1);
  Stop();
  for (const fs::path& file : FilesUnder(folder_.path())) {
    const bool is_written = file.extension() == ".log" && fs::file_size(file) > 0;
    if (is_written) fs::resize_file(file, fs::file_size(file) - 1);
  }
  Start();
  EXPECT_TRUE(running_->store().may_have_lost_groups());
}

TEST_F(SegmentStore, AMissingOldSegmentIsFoundAtTheStartAndCostsOnlyItsEntries) {
  Start();
  Fill({kShort}, 1, 15);
  Fill({kLong}, 1, 3);
  Start();
  Stop();
  ASSERT_TRUE(fs::remove(segments() / "000000000002.seg"));
  Start();
  const GroupState state = running_->store().Load().value().front();
  EXPECT_FALSE(state.damaged);
  EXPECT_EQ(state.last.index, 15U);
  EXPECT_EQ(running_->store().damage().FindFrom(kShort, 0).value().position.index, 6U);
  EXPECT_TRUE(call().Read(kShort, {15, 15}).ok());
  ExpectHolds(kLong, SegmentEntries(1, 3));
}

TEST_F(SegmentStore, ASegmentThatCannotBeReadIsNotTakenForDamaged) {
  Start();
  Fill({kLong}, 1, 12);
  Start();
  Stop();
  const fs::path first = segments() / "000000000001.seg";
  fs::rename(first, folder_.path() / "away");
  fs::create_directory(first);
  ThreadExecutor writer("writer");
  EXPECT_EQ(RocksLogStore::Open(options_, writer).error().code, ErrorCode::kIoError);
  fs::remove(first);
  fs::rename(folder_.path() / "away", first);
  Start();
  ExpectHolds(kLong, SegmentEntries(1, 12));
}

TEST_F(SegmentStore, ADiskThatOthersFillJustBeforeAFrameIsWrittenCostsOnlyBallast) {
  OwnFileSystem disk(64);
  SKIP_WITHOUT_OWN_FILE_SYSTEM(disk);
  static std::atomic<OwnFileSystem*> to_fill;
  crash_hook = [](std::string_view point) {
    if (point == kCrashAfterNewSegment && to_fill != nullptr) to_fill.exchange(nullptr)->FillTo(0);
  };
  options_.path = disk.path() / "store";
  Start();
  to_fill = &disk;
  Fill({kLong}, 1, 6);  // the last one begins a segment
  EXPECT_EQ(to_fill, nullptr);
  Start();
  ExpectHolds(kLong, SegmentEntries(1, 6));
  Stop();
  crash_hook = nullptr;
}

/// The reclaimer looks for deleted rows once for each rise of that count.
TEST_F(SegmentStore, TrimmedBytesAreCountedOnlyWhenReadersSeeTheTrim) {
  static std::atomic<const RocksLogStore*> to_ask;
  static std::atomic<int64_t> counted_early;
  counted_early = -1;
  crash_hook = [](std::string_view point) {
    if (point != kCrashAfterMark || to_ask == nullptr) return;
    counted_early = to_ask.exchange(nullptr)->stats().writer.dropped_bytes;
  };
  Start();
  Fill({kShort}, 1, 12);
  to_ask = &running_->store();
  TrimTo(kShort, 10);
  EXPECT_EQ(counted_early, 0);
  EXPECT_GT(running_->store().stats().writer.dropped_bytes, 0);
  Stop();
  crash_hook = nullptr;
}

TEST_F(SegmentStore, VotesAndDeletionsGoOnWhileAnotherProgramTakesEveryFreeBlock) {
  OwnFileSystem disk(256);
  SKIP_WITHOUT_OWN_FILE_SYSTEM(disk);
  options_ = {.path = disk.path() / "store"};
  Start();
  Fill({kShort, kLong}, 1, 50);
  disk.FillTo(0);
  constexpr raft::Term kVotes = 5000;  // more than the reserve and a buffer of RocksDB hold
  for (raft::Term term = 1; term <= kVotes; ++term) {
    GroupWrite vote{.group = kLong, .hard_state = raft::HardState{term, NodeId(1)}};
    ASSERT_TRUE(call().Persist(std::move(vote)).ok()) << term;
    if (term == kVotes / 2) call().Persist({.group = kShort, .erase = true}).value();
    if (fs::space(disk.path()).available > 0) disk.FillTo(0);
  }
  EXPECT_EQ(call().Append(kLong, SegmentEntries(51, 51)).error().code, ErrorCode::kDiskFull);
  Stop();
  disk.FreeAgain();
  Start();
  EXPECT_EQ(call().Reload(kLong)->hard_state.term, kVotes);
  ExpectHolds(kLong, SegmentEntries(1, 50));
  Stop();
}

TEST_F(SegmentStore, HasRoomForControlBatchesAndEntriesThatAreCleanedInPlace) {
  std::vector<raft::Entry> entries = MakeEntries(1, 3, 1, 0, 10, 30'000);  // a segment each
  std::string control = entries[2].payload.ToString();
  control[kAttributesAt + 1] |= 0x30;
  entries[2].payload = Bytes(control);
  Start();
  for (const raft::Entry& entry : entries) ASSERT_TRUE(call().Append(kLong, {entry}).ok());
  Start();
  Stop();
  entries[1].payload = MakeBatch(1, 10, 0);  // one record is left of its ten offsets
  {
    const RocksDb db = OpenRocksDb(options_, false).value().db;
    const auto header = EntryHeader(kLong, entries[1]);
    const std::string row =
        std::string(header.data(), header.size()) + entries[1].payload.ToString();
    ASSERT_TRUE(db.db->Put({}, db.entries, EntryKey(kLong, 2), row).ok());
  }
  Start();
  ExpectHolds(kLong, entries);
  EXPECT_EQ(call().ReadOffset(kLong, 17, 3)->front().index, 2U);
}

TEST_F(SegmentStore, SmallAppendsShareNoSyncWithMegabytesAndTheLargeWriteStaysAtomic) {
  const auto large = SegmentEntries(1, 1, 1, 3 << 20);
  raft::Index small = 0;
  for (const int rounds : {12, 30}) {  // the first life ends in the middle of it
    ManualExecutor here;
    const auto store = RocksLogStore::Open(options_, here).value();
    EXPECT_EQ(store->LogBytes(kLong), std::nullopt);
    store->Persist({.group = kLong, .entries = large}, here, [](Status) {});
    for (int round = 0; round < rounds; ++round) {
      const uint64_t written = store->stats().writer.written_bytes;
      const auto held = store->LogBytes(kShort);
      ++small;
      store->Persist({.group = kShort, .entries = SegmentEntries(small, small, 1, 10)}, here,
                     [](Status) {});
      here.RunOnce();
      EXPECT_GT(store->LogBytes(kShort), held);
      EXPECT_LT(store->stats().writer.written_bytes - written, 260U << 10);
    }
  }
  Start();
  ExpectHolds(kLong, large);
  ExpectShrinksTo((3 << 20) / kEntryBytes);
}

TEST_F(SegmentStore, ASmallWriteWaitsForTheHalfWrittenOneOfItsOwnGroup) {
  std::vector<raft::Index> answered;
  ManualExecutor here;
  const auto store = RocksLogStore::Open(options_, here).value();
  const auto append = [&](GroupId group, raft::Index index, size_t bytes) {
    store->Persist({.group = group, .entries = SegmentEntries(index, index, 1, bytes)}, here,
                   [&answered, group, index](const Status& synced) {
                     if (group == kLong && synced.ok()) answered.push_back(index);
                   });
  };
  append(kLong, 1, 3 << 20);
  for (raft::Index round = 1; round <= 40; ++round) {
    if (round == 6) {
      ASSERT_EQ(store->LogBytes(kLong), std::nullopt);
      append(kLong, 2, 10);
    }
    append(kShort, round, 10);
    here.RunOnce();
  }
  EXPECT_EQ(answered, (std::vector<raft::Index>{1, 2}));
}

}  // namespace
}  // namespace jangada::storage
