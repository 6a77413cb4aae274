// What is true of the real store alone: which CRC it runs, how fast it opens, that the room of
// trimmed entries returns, and that reads which race with trims are answered honestly.
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "storage/rocks/db/rocks_db.h"
#include "tests/storage/manual_executor.h"
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

/// `scripts/measure.sh start` measures how long this takes.
TEST(RocksLogStore, AThousandGroupsLoadAtOnce) {
  constexpr uint64_t kGroups = 1000;
  TempFolder folder;
  RocksOptions options;
  options.path = folder.path() / "store";
  {
    RunningStore running(options);
    ThreadExecutor shard("shard");
    std::promise<void> all;
    std::atomic<uint64_t> left = kGroups;
    for (uint64_t g = 1; g <= kGroups; ++g) {
      GroupWrite write{GroupId(g)};
      write.hard_state = raft::HardState{1, NodeId(1)};
      write.entries = MakeEntries(1, 12, 1, 0, 1, 8000);
      write.checkpoint = CheckpointAt({6, 1}, 6);
      running.store().Persist(std::move(write), shard, [&](Status status) {
        CHECK(status.ok());
        if (--left == 0) all.set_value();
      });
    }
    all.get_future().wait();
  }
  RunningStore running(options);
  const auto states = running.store().Load().value();
  ASSERT_EQ(states.size(), kGroups);
  for (const GroupState& state : states) EXPECT_EQ(state.last.index, 12U);
}

TEST(RocksLogStore, WritesGoOnWhileTwoBuffersWaitToBeWrittenOut) {
  TempFolder folder;
  const RocksOptions options = SmallOptions(folder.path());
  std::filesystem::create_directories(options.path);
  const RocksDb store = OpenRocksDb(options, true).value().db;
  ASSERT_TRUE(store.db->PauseBackgroundWork().ok());
  rocksdb::WriteOptions or_never;
  or_never.no_slowdown = true;
  for (int row = 0; row < 10; ++row) {
    rocksdb::WriteBatch batch;
    batch.Put(store.entries, std::to_string(row), std::string(options.write_buffer_bytes / 4, 'x'));
    batch.Put(store.sparse, std::to_string(row), "");
    batch.Put(store.meta, std::to_string(row), "");
    EXPECT_EQ(store.db->Write(or_never, &batch).ToString(), "OK") << row;
  }
  ASSERT_TRUE(store.db->ContinueBackgroundWork().ok());
}

int64_t BytesUnder(const std::filesystem::path& folder) {
  int64_t bytes = 0;
  for (const auto& file : std::filesystem::recursive_directory_iterator(folder)) {
    std::error_code gone;
    const auto size = file.is_regular_file(gone) ? file.file_size(gone) : 0;
    if (!gone) bytes += static_cast<int64_t>(size);
  }
  return bytes;
}

/// A store whose syncs a test runs one by one; groups 1 to 9 have their first entry.
class RocksLogStoreOrder : public testing::Test {
 protected:
  RocksLogStoreOrder() {
    RocksOptions options;
    options.path = folder_.path() / "store";
    store_ = RocksLogStore::Open(options, writer_).value();
    // Large, so that the groups count as bulk loads. Else large writes would be split, as in
    // segment_store_test.cc.
    for (uint64_t group = 1; group <= 9; ++group) Append(group, 1, 20'000);
    RunAll();
    answered_.clear();
  }

  void Append(uint64_t group, raft::Index index, size_t bytes,
              std::shared_ptr<AppendChain> chain = nullptr) {
    GroupWrite write{GroupId(group)};
    write.entries = MakeEntries(index, index, 1, static_cast<int64_t>(index) - 1, 1, bytes);
    write.chain = std::move(chain);
    store_->Persist(std::move(write), shard_, [this, group, index](const Status& status) {
      EXPECT_TRUE(status.ok());
      answered_.push_back(std::to_string(group) + ":" + std::to_string(index));
    });
  }
  /// What one round of the writer answers.
  std::vector<std::string> RunRound() {
    writer_.RunOnce();
    shard_.RunOnce();
    return std::exchange(answered_, {});
  }
  std::vector<std::string> RunAll() {
    while (writer_.RunOnce() + shard_.RunOnce() > 0) continue;
    return std::exchange(answered_, {});
  }

  using Answers = std::vector<std::string>;
  TempFolder folder_;
  ManualExecutor writer_, shard_;
  std::unique_ptr<RocksLogStore> store_;
  Answers answered_;
};

TEST_F(RocksLogStoreOrder, SmallWritesWaitForNoLargeOnesOfOtherGroups) {
  Append(1, 2, 6 << 20);
  Append(2, 2, 5 << 20);
  Append(1, 3, 10);  // small, but behind a large one of its own group
  Append(3, 2, 10);
  EXPECT_EQ(RunRound(), (Answers{"3:2"}));
  EXPECT_EQ(RunAll(), (Answers{"1:2", "1:3", "2:2"}));
}

TEST_F(RocksLogStoreOrder, ASmallWriteWaitsForOneSyncHoweverMuchCameBeforeIt) {
  for (uint64_t group = 1; group <= 4; ++group) Append(group, 2, 3 << 19);
  EXPECT_EQ(RunRound(), (Answers{"1:2"}));
  Append(6, 2, 10);
  Append(7, 2, 10);
  EXPECT_EQ(RunRound(), (Answers{"6:2", "7:2"}));
  EXPECT_EQ(RunAll(), (Answers{"2:2", "3:2", "4:2"}));
}

TEST_F(RocksLogStoreOrder, ASmallWriteWaitsForOneSyncHoweverLongLargeOnesHaveWaited) {
  for (uint64_t group = 1; group <= 8; ++group) Append(group, 2, 3 << 19);
  for (uint64_t group = 1; group <= 7; ++group) {
    EXPECT_EQ(RunRound(), (Answers{std::to_string(group) + ":2"}));
    Append(group, 3, 3 << 19);  // as many wait as before, and the next one for a sync longer
  }
  Append(9, 2, 10);
  EXPECT_EQ(RunRound(), (Answers{"9:2"}));
}

TEST_F(RocksLogStoreOrder, TheAppendsOfAChainThatWaitTogetherAreOneWrite) {
  const auto chain = std::make_shared<AppendChain>();
  const uint64_t writes = store_->stats().writer.group_writes;
  Append(1, 2, 10, chain);
  Append(2, 2, 10, std::make_shared<AppendChain>());
  Append(1, 3, 10, chain);
  Append(1, 4, 10, chain);
  EXPECT_EQ(RunRound(), (Answers{"1:2", "1:3", "1:4", "2:2"}));
  EXPECT_EQ(store_->stats().writer.group_writes - writes, 2U);
}

TEST_F(RocksLogStoreOrder, ALargeWriteGivesWayToOneSyncOfSmallOnes) {
  Append(1, 2, 3 << 20);
  Append(1, 3, 10);
  Append(2, 2, 10);
  EXPECT_EQ(RunRound(), (Answers{"2:2"}));
  Append(2, 3, 10);
  EXPECT_EQ(RunRound(), (Answers{"2:3", "1:2"}));
  Append(2, 4, 10);
  EXPECT_EQ(RunRound(), (Answers{"1:3", "2:4"}));
}

TEST_F(RocksLogStoreOrder, AFullSyncTakesNothingOfAGroupWhoseEarlierWriteMustWait) {
  Append(1, 2, 3 << 19);
  Append(2, 2, 3 << 19);
  Append(2, 3, 10);
  EXPECT_EQ(RunRound(), (Answers{"1:2"}));
  EXPECT_EQ(RunRound(), (Answers{"2:2", "2:3"}));
}

TEST(RocksLogStore, TheRoomOfTrimmedBlobFilesReturnsThoughNothingIsWrittenAnyMore) {
  TempFolder folder;
  RocksOptions options;
  options.path = folder.path() / "store";
  options.write_buffer_bytes = 4 << 20;
  UnpackKeptStore("format1-large", options.path);
  RunningStore running(options);
  constexpr raft::Index kLast = 288;  // of a MiB each
  EXPECT_GT(BytesUnder(folder.path() / "store/db"), 250 << 20);
  GroupWrite write{kGroup};
  write.checkpoint = CheckpointAt({kLast, 1}, kLast);
  write.trim_below = kLast - 10;
  ASSERT_TRUE(running.call().Persist(std::move(write)).ok());
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (BytesUnder(folder.path() / "store/db") > 64 << 20 &&
         std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  EXPECT_LE(BytesUnder(folder.path() / "store/db"), 64 << 20);
  EXPECT_EQ(running.call().Read(kGroup, {kLast - 10, kLast})->size(), 11U);
}

TEST(RocksLogStore, ReadsThatRaceWithTrimsAndTruncationsNeverCryDamage) {
  TempFolder folder;
  RunningStore running(SmallOptions(folder.path()));
  std::atomic<bool> stop = false;
  std::atomic<raft::Index> last = 0;
  std::thread reader([&] {
    Random random(5);
    while (!stop) {
      const raft::Index end = last;
      if (end == 0) continue;
      const auto read = running.call().Read(kGroup, {random.Between(1, end), end});
      if (!read.ok()) {
        EXPECT_EQ(read.error().code, ErrorCode::kNotFound) << read.error();
      }
    }
  });
  for (raft::Index i = 1; i <= 600; ++i) {
    GroupWrite write{kGroup};
    // Every tenth write takes the last two entries back and writes them anew in the next term.
    const raft::Index first = i % 10 == 0 ? i - 2 : i;
    const raft::Term term = 1 + i / 10;
    write.entries = MakeEntries(first, i, term, static_cast<int64_t>(first) - 1, 1, 2000);
    if (i % 25 == 0) {
      write.checkpoint =
          CheckpointAt({i - 1, i % 10 == 0 ? term : 1 + (i - 1) / 10}, static_cast<int64_t>(i) - 1);
      write.trim_below = i - 20;
    }
    ASSERT_TRUE(running.call().Persist(std::move(write)).ok());
    last = i;
  }
  stop = true;
  reader.join();
  EXPECT_FALSE(running.call().Reload(kGroup)->damaged);
}

TEST(RocksLogStore, ALostVoteIsNoticedByTheFirstProgramThatNamesTheDisk) {
  const TempFolder folder;
  RocksOptions options = SmallOptions(folder.path());
  UnpackKeptStore("format1-killed", options.path);
  for (const std::filesystem::path& file : FilesUnder(folder.path())) {
    if (file.extension() == ".log" && std::filesystem::file_size(file) > 0) {
      FlipBit(file, 8 * (std::filesystem::file_size(file) - 1));  // the newest vote
    }
  }
  Random random(1);
  options.disk_id = Uuid::Make(random);
  RunningStore running(options);
  const auto states = running.store().Load().value();
  ASSERT_EQ(states.size(), 3U);
  for (const GroupState& state : states) EXPECT_TRUE(state.damaged && state.forgot_votes);
}

}  // namespace
}  // namespace jangada::storage
