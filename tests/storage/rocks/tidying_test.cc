// What a store costs follows what it holds, not how much has passed through it.
#include <malloc.h>

#include <future>
#include <iostream>
#include <map>

#include "storage/disk/crash_points.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/row_encoder.h"
#include "tests/storage/rocks/busy_store_fixture.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr GroupId kFirehose{1};
constexpr GroupId kUntouched{2};
constexpr size_t kKeptBytes = 8000;
constexpr size_t kFirehoseBytes = 120'000;
constexpr const char* kLength = "length of the files";

/// Each kept entry is followed by so many of the firehose, which expire soon. Answers the traffic.
uint64_t Age(BusyStore& store, raft::Index kept, raft::Index firehose_per_kept,
             raft::Index kept_per_trim = 4) {
  raft::Entry firehose = BusyStore::EntryOf(1, kFirehoseBytes);
  for (raft::Index index = 1; index <= kept; ++index) {
    store.Append(kUntouched, BusyStore::EntryOf(index, kKeptBytes));
    for (raft::Index i = 0; i < firehose_per_kept; ++i, ++firehose.index, ++firehose.base_offset) {
      store.Append(kFirehose, firehose);
    }
    if (index % kept_per_trim == 0 || index == kept) store.TrimTo(kFirehose, firehose.index - 1);
  }
  return kept * (kKeptBytes + firehose_per_kept * kFirehoseBytes);
}

/// Age, with no survivor moved before the next start.
void AgeUntidily(BusyStore& store, raft::Index kept, raft::Index firehose_per_kept) {
  const int64_t after_us = std::exchange(store.options.segments.punch_after_us, 3'600'000'000);
  store.Start();
  Age(store, kept, firehose_per_kept);
  store.Start();
  store.options.segments.punch_after_us = after_us;
}

void ExpectKept(BusyStore& store, raft::Index first, raft::Index last) {
  const auto read = store.call().Read(kUntouched, {first, last}).value();
  ASSERT_EQ(read.size(), last - first + 1);
  for (const raft::Entry& entry : read) {
    ASSERT_TRUE(entry == BusyStore::EntryOf(entry.index, kKeptBytes)) << entry.index;
  }
}

/// All but the newest are more than half full.
bool IsTidy(BusyStore& store, raft::Index kept) {
  return store.Files(".seg").size() <= 2 * kept * kKeptBytes / BusyStore::kSegmentBytes + 2;
}

int64_t ReadCalls() {
  std::ifstream in("/proc/self/io");
  std::string name;
  int64_t count = 0;
  while (in >> name >> count && name != "syscr:") continue;
  return count;
}

/// Every store is trimmed after the same traffic, and the tidier has no work between two trims.
/// With more frequent trims a slow machine would make many small passes, each of which copies the
/// survivors of the last one again, and the store with little traffic would run out of credit.
std::map<std::string, int64_t> CostsAfterAgeing(raft::Index firehose_per_kept) {
  constexpr raft::Index kEntries = 256;
  constexpr raft::Index kFirehosePerTrim = 60;
  BusyStore store;
  store.options.compaction_step_bytes = 256 << 10;  // and with it the MANIFEST's limit
  store.options.segments.punch_after_us = 300'000;
  store.Start();
  const uint64_t traffic =
      Age(store, kEntries, firehose_per_kept, kFirehosePerTrim / firehose_per_kept);
  EXPECT_TRUE(Eventually([&] { return IsTidy(store, kEntries); })) << store.Files(".seg").size();
  EXPECT_LT(store.moved_bytes(), traffic / 5);
  std::cout << "traffic " << traffic << ", moved " << store.moved_bytes() << "\n";
  EXPECT_TRUE(store.call().EraseDeleted().ok());  // as twice a day; it also removes spare files
  store.Stop();

  std::map<std::string, int64_t> costs;
  for (const fs::path& file : store.Files()) {
    struct stat about{};
    ::stat(file.c_str(), &about);
    ++costs["files"];
    costs["bytes on the disk"] += about.st_blocks * 512;
    costs[kLength] += about.st_size;
  }
  store.options.segments.reclaim_every_us = 3'600'000'000;
  const int64_t calls = ReadCalls();
  const size_t heap = ::mallinfo2().uordblks;
  store.Start();
  costs["memory"] = static_cast<int64_t>(::mallinfo2().uordblks - heap);
  costs["reads of a start"] = ReadCalls() - calls;
  ExpectKept(store, 1, kEntries);
  return costs;
}

/// Costs rise and fall with compactions and tidying, so where one pair of stores differs by too
/// much the sums of several are compared. The tidier leaves a segment that is more than half live,
/// and how full it leaves them depends on the machine's speed: with their holes, the files of one
/// store may be twice as long as those of another.
TEST(Tidying, TenTimesTheTrafficCostsNoMoreAtTheSameRetainedSize) {
  constexpr int kMostPairs = 5;
  std::map<std::string, int64_t> young;
  std::map<std::string, int64_t> aged;
  const auto is_within = [&young](const auto& cost) {
    const int64_t halves = cost.first == kLength ? 4 : 3;
    return 2 * cost.second <= halves * young.at(cost.first);
  };
  for (int pair = 0; pair < kMostPairs; ++pair) {
    for (const auto& [name, cost] : CostsAfterAgeing(1)) young[name] += cost;
    for (const auto& [name, cost] : CostsAfterAgeing(10)) aged[name] += cost;
    if (std::ranges::all_of(aged, is_within)) break;
  }
  for (const auto& cost : aged) {
    std::cout << cost.first << ": " << young.at(cost.first) << ", aged " << cost.second << "\n";
    EXPECT_TRUE(is_within(cost)) << cost.first;
  }
}

TEST(Tidying, WhatWasLeftBeforeARestartIsTidiedAfterIt) {
  BusyStore store;
  AgeUntidily(store, 64, 2);
  EXPECT_GE(store.Files(".seg").size(), 32U);
  store.Start();
  EXPECT_TRUE(Eventually([&] { return IsTidy(store, 64); }));
  store.Start();
  ExpectKept(store, 1, 64);
}

TEST(Tidying, MovedEntriesDoNotMakeTheirOlderNeighboursGarbageAndGoWithATrim) {
  BusyStore store;
  store.Start();
  Age(store, 32, 2);
  ASSERT_TRUE(Eventually([&] { return IsTidy(store, 32); }));
  store.TrimTo(kUntouched, 10);
  ASSERT_TRUE(store.call().EraseDeleted().ok());
  ExpectKept(store, 11, 32);
  store.TrimTo(kUntouched, 32);
  EXPECT_TRUE(Eventually([&] { return store.Files(".seg").size() == 1; }));
}

TEST(Tidying, SegmentsThatAreAThirdLiveAreCopiedOnlyAsFarAsTheCreditGoes) {
  BusyStore store;
  store.Start();
  constexpr raft::Index kEntries = 100;
  for (raft::Index index = 1; index <= kEntries; ++index) {
    store.Append(kUntouched, BusyStore::EntryOf(index, 40'000));
    store.Append(kFirehose, BusyStore::EntryOf(index, 80'000));
    store.Append(GroupId(3), BusyStore::EntryOf(index, 10));
  }
  for (raft::Index index = kEntries + 1; index <= 2 * kEntries; ++index) {
    store.Append(kFirehose, BusyStore::EntryOf(index, 80'000));
  }
  store.TrimTo(kFirehose, 2 * kEntries);
  ASSERT_TRUE(Eventually([&] { return store.moved_bytes() > 0; }));
  ASSERT_TRUE(store.call().EraseDeleted().ok());
  EXPECT_LE(store.moved_bytes(), kEntries * 200'000 / 8);
}

TEST(Tidying, SmallSurvivorsThatPinMostBlocksAreCopiedWithoutCredit) {
  BusyStore store;
  store.options.segments.min_run_bytes = 512;
  store.Start();
  constexpr raft::Index kEntries = 600;
  constexpr size_t kBytes = 1000;
  for (raft::Index index = 1; index <= kEntries; ++index) {
    store.Append(kUntouched, BusyStore::EntryOf(index, kBytes));
    store.Append(kFirehose, BusyStore::EntryOf(index, 2 * kBytes));
  }
  store.TrimTo(kFirehose, kEntries);
  const auto segments_needed = 2 * kEntries * kBytes / BusyStore::kSegmentBytes + 2;
  EXPECT_TRUE(Eventually([&] { return store.Files(".seg").size() <= segments_needed; }))
      << store.Files(".seg").size();
  EXPECT_EQ(store.call().Read(kUntouched, {1, kEntries})->size(), kEntries);
}

TEST(Tidying, ADamagedEntryStaysWhereItIsAndItsNeighboursMove) {
  BusyStore store;
  AgeUntidily(store, 32, 1);
  store.Stop();
  const raft::Entry damaged = BusyStore::EntryOf(5, kKeptBytes);
  FlipInEntry(store.options.path, damaged);
  store.Start();
  EXPECT_TRUE(Eventually([&] { return store.Files(".seg").size() <= 5; }));
  EXPECT_EQ(store.call().Read(kUntouched, {5, 5}).error().code, ErrorCode::kDataCorrupt);
  ASSERT_TRUE(store.call().Replace(kUntouched, {damaged}).ok());
  store.Start();
  ExpectKept(store, 1, 32);
}

TEST(Tidying, AMoveNeverBringsBackAPayloadThatWasReplacedMeanwhile) {
  BusyStore store;
  AgeUntidily(store, 8, 2);
  store.Stop();
  ThreadExecutor writer("writer");
  ThreadExecutor shard("shard");
  store.options.segments.punch_after_us = 500'000;
  const auto real = RocksLogStore::Open(store.options, writer).value();
  const raft::Entry replacement = BusyStore::EntryOf(3, kKeptBytes, "new");
  std::promise<void> released;
  writer.Post([&released] { released.get_future().wait(); });
  real->Persist({.group = kUntouched, .replacements = {replacement}}, shard, [](const Status&) {});
  EXPECT_TRUE(Eventually([&] { return real->stats().writer.queue > 1; })) << "a move is behind it";
  released.set_value();
  EXPECT_TRUE(Eventually([&] { return real->stats().writer.queue == 0; }));
  Caller call(*real, shard);
  EXPECT_TRUE(call.Reload(kUntouched).ok());
  EXPECT_TRUE(call.Read(kUntouched, {3, 3}).value().front() == replacement);
  writer.Stop();
}

TEST(Tidying, SmallRecordsBesideAFirehoseMakeNoBlobFiles) {
  BusyStore store;
  store.Start();
  store.Start();
  for (raft::Index index = 1; index <= 40; ++index) {
    store.Append(kUntouched, BusyStore::EntryOf(index, 1000));
    store.Append(kFirehose, BusyStore::EntryOf(index, kFirehoseBytes));
  }
  store.Start();
  EXPECT_EQ(store.Files(".blob").size(), 0U);
}

TEST(Tidying, ErasingOneGroupLeavesMostTablesOfAnotherAlone) {
  BusyStore store;
  store.options.compaction_step_bytes = 1 << 20;
  store.options.segments.min_run_bytes = SIZE_MAX;  // all payloads are rows
  store.Start();
  store.Append(kFirehose, BusyStore::EntryOf(1, 1000));
  for (raft::Index index = 1; index <= 400; ++index) {
    store.Append(kUntouched, BusyStore::EntryOf(index, 20'000));
  }
  store.TrimTo(kFirehose, 1);
  ASSERT_TRUE(store.call().EraseDeleted().ok());
  store.Stop();
  {
    // Compactions that the appends have made due would replace tables too.
    const RocksDb db = OpenRocksDb(store.options, false).value().db;
    for (auto* family : {db.entries, db.sparse, db.meta}) ASSERT_TRUE(db.Compact({}, family).ok());
  }
  const std::vector<fs::path> before = store.Files(".sst");
  store.Start();
  store.Append(kFirehose, BusyStore::EntryOf(2, 1000));
  store.Start();
  store.TrimTo(kFirehose, 2);
  ASSERT_TRUE(store.call().EraseDeleted().ok());
  const auto stayed =
      std::ranges::count_if(before, [](const auto& path) { return fs::exists(path); });
  EXPECT_GT(2 * stayed, std::ssize(before));
}

class SparseDeletions final : public rocksdb::WriteBatch::Handler {
 public:
  rocksdb::Status PutCF(uint32_t, const rocksdb::Slice&, const rocksdb::Slice&) override {
    return {};
  }
  rocksdb::Status DeleteRangeCF(uint32_t family, const rocksdb::Slice& begin,
                                const rocksdb::Slice& end) override {
    EXPECT_GE(begin.ToString(), ends[family]) << "family " << family;
    ends[family] = end.ToString();
    return {};
  }
  std::map<uint32_t, std::string> ends;
};

TEST(Tidying, TheRangeDeletionsOfTrimsDoNotNest) {
  const TempFolder folder;
  const RocksOptions options = SmallOptions(folder.path());
  fs::create_directories(options.path);
  const RocksDb db = OpenRocksDb(options, true).value().db;
  GroupLog log;
  SparseDeletions deletions;
  for (raft::Index index = 1; index <= 10; ++index) {
    GroupWrite write{.group = kUntouched, .entries = {BusyStore::EntryOf(index, 70'000)}};
    if (index > 3) {
      write.checkpoint = CheckpointAt({index - 3, 1}, static_cast<int64_t>(index) - 3);
      write.trim_below = index - 2;
    }
    rocksdb::WriteBatch batch;
    ASSERT_TRUE(RowEncoder(db, &batch, kUntouched, &log).Apply(write, {}).ok());
    ASSERT_TRUE(batch.Iterate(&deletions).ok());
    ASSERT_TRUE(db.db->Write({}, &batch).ok());
  }
  EXPECT_EQ(deletions.ends.size(), 2U);
}

}  // namespace
}  // namespace jangada::storage
