// What compaction's rewrites do to the files of the real store, and what damage does to gaps.
#include <atomic>

#include "storage/record_batch/marker.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;
using Entries = std::vector<raft::Entry>;

constexpr GroupId kCompacted{7};
constexpr raft::Index kLogEnd = raft::Index{1} << 60;

/// In these logs entry `index` has offset index - 1.
raft::Entry GapOf(raft::Index first, raft::Index last) {
  return MakeGap({first, last}, 1, static_cast<int64_t>(last));
}

class Rewrite : public ::testing::Test {
 protected:
  void Fill(raft::Index first, raft::Index last, size_t bytes, std::string_view text) {
    Entries entries;
    for (raft::Index index = first; index <= last; ++index) {
      entries.push_back(BusyStore::EntryOf(index, bytes, text));
      if (entries.size() * bytes < 100'000 && index < last) continue;
      store_.call().Append(kCompacted, std::exchange(entries, {})).value();
    }
  }
  /// Step by step, as the cleaner extends a gap.
  void Remove(raft::Index first, raft::Index last, raft::Index step) {
    for (; first < last; first += step) Replace({GapOf(first, std::min(first + step, last))});
  }
  void Replace(Entries entries) { store_.call().Replace(kCompacted, std::move(entries)).value(); }
  Entries All() { return store_.call().Read(kCompacted, {1, kLogEnd}).value(); }

  int64_t AllocatedBytes(std::string_view extension) const {
    int64_t bytes = 0;
    for (const fs::path& file : store_.Files(extension)) {
      struct stat status = {};
      if (::stat(file.c_str(), &status) == 0) bytes += status.st_blocks * 512;
    }
    return bytes;
  }
  std::string Holders(std::string_view text) const {
    std::string names;
    for (const fs::path& file : store_.Files()) {
      std::ifstream in(file, std::ios::binary);
      const std::string bytes((std::istreambuf_iterator<char>(in)), {});
      if (bytes.find(text) != std::string::npos) names += file.filename().string() + " ";
    }
    return names;
  }
  /// Of the closed store; but for the directories of segments, which go with those.
  size_t CountRows() {
    store_.Start();  // it flushes
    store_.Stop();
    const RocksOpened opened = OpenRocksDb(store_.options, /*is_new=*/false).value();
    size_t rows = 0;
    for (auto* family : {opened.db.entries, opened.db.sparse, opened.db.meta}) {
      const auto row = opened.db.Walk(family, nullptr);
      for (row->SeekToFirst(); row->Valid(); row->Next()) {
        const bool is_directory = row->key().starts_with(MetaKey(kStoreRows, MetaTag::kSegment)) ||
                                  row->key().starts_with(MetaKey(kStoreRows, MetaTag::kSegmentUse));
        rows += is_directory ? 0 : 1;
      }
    }
    return rows;
  }

  BusyStore store_;
};

TEST_F(Rewrite, TenTimesTheUpdatesBesideAColdKeyLeaveNoMoreRows) {
  std::vector<size_t> rows;
  for (const raft::Index passes : {2, 20}) {
    fs::remove_all(store_.options.path);
    store_.Start();
    Fill(1, 1, 100, "cold");
    for (raft::Index pass = 0, last = 1; pass < passes; ++pass, last += 1000) {
      Fill(last + 1, last + 1000, 300, "hot");
      Remove(pass == 0 ? 2 : last - 10, last + 990, 300);
    }
    const Entries log = All();
    EXPECT_EQ(log.size(), 12U);
    EXPECT_EQ(store_.store().LogBytes(kCompacted), BytesOf(log));
    rows.push_back(CountRows());
  }
  EXPECT_LE(rows[1], rows[0]);
  EXPECT_LT(rows[0], 30U);
}

TEST_F(Rewrite, SpaceInSegmentsReturnsWithoutATrimAlsoAfterARestart) {
  for (const bool restarts : {false, true}) {
    const int64_t every_us = store_.options.segments.reclaim_every_us;
    if (restarts) store_.options.segments.reclaim_every_us = 3'600'000'000;
    store_.Start();
    const raft::Index base = restarts ? 800 : 0;
    Fill(base + 1, base + 800, 10'000, "x");
    for (raft::Index first = base + 1; first < base + 800; first += 40) {
      Replace({GapOf(first + 1, first + 30), BusyStore::EntryOf(first + 31, 300),
               GapOf(first + 32, first + 39)});
    }
    const Entries log = All();
    store_.options.segments.reclaim_every_us = every_us;
    if (restarts) store_.Start();
    const int64_t most = 2 * BytesOf(log) + 3 * int64_t{BusyStore::kSegmentBytes};
    EXPECT_TRUE(Eventually([&] { return AllocatedBytes(".seg") < most; }))
        << AllocatedBytes(".seg");
    EXPECT_TRUE(All() == log);
  }
}

TEST_F(Rewrite, SpaceInTablesReturnsWithoutATrim) {
  store_.options.write_buffer_bytes = 8 << 20;
  store_.Start();
  Fill(1, 20'000, 150, "x");
  store_.Start();
  ASSERT_GT(AllocatedBytes(".sst"), 3'000'000);
  Entries gaps;
  for (raft::Index first = 1; first < 20'000; first += 100)
    gaps.push_back(GapOf(first, first + 98));
  Replace(gaps);
  EXPECT_TRUE(Eventually([&] { return AllocatedBytes(".sst") < 500'000; }));
  EXPECT_EQ(All().size(), 400U);
}

TEST_F(Rewrite, RemovedValuesLeaveEveryFileWithTheNextErasure) {
  store_.options.segments.punch_after_us = 3'600'000'000;
  store_.Start();
  raft::Index last = 0;
  for (const size_t bytes : {100, 30'000}) {
    for (const char* text : {"kept", "apple", "melon", "kept"}) {
      Fill(last + 1, last + 3, bytes, text);
      last += 3;
    }
  }
  store_.call().EraseDeleted().value();
  for (const auto& [first, text] : {std::pair(4U, "apple"), std::pair(7U, "melon")}) {
    ASSERT_NE(Holders(text), "");
    for (const raft::Index at : {first, first + 12}) {
      Replace({GapOf(at, at + 1), BusyStore::EntryOf(at + 2, 90, "thinned")});
    }
    if (first == 7) store_.Start();
    store_.call().EraseDeleted().value();
    EXPECT_EQ(Holders(text), "");
  }
  EXPECT_EQ(All().size(), 20U);
}

TEST_F(Rewrite, ADiskThatRefusesRecordsAdmitsIt) {
  store_.Start();
  Fill(1, 3, 10'000, "x");
  store_.store().SetMinFreeBytes(int64_t{1} << 60);
  ASSERT_EQ(store_.call().Append(kCompacted, {BusyStore::EntryOf(4, 100)}).error().code,
            ErrorCode::kDiskFull);
  const Entries rewritten = {GapOf(1, 2), BusyStore::EntryOf(3, 5000)};
  Replace(rewritten);
  EXPECT_TRUE(All() == rewritten);
}

TEST_F(Rewrite, AReadThatRacesWithItAndWithTheSweepFindsNoDamage) {
  store_.options.segments.punch_after_us = 0;
  store_.Start();
  Fill(1, 600, 8000, "x");
  std::atomic<raft::Index> at = 1;
  std::thread reader([&] {
    for (raft::Index index = 1; index < 600; index = at) {
      const auto read = store_.call().ReadOffset(kCompacted, int64_t(index) - 1, 600, 100'000);
      EXPECT_TRUE(read.ok() || read.error().code == ErrorCode::kNotFound) << read.error();
      EXPECT_EQ(store_.call().Verify(kCompacted, {index, 600}, 100'000).value().damaged, 0U);
    }
  });
  for (raft::Index index = 1; index < 600; at = index += 4) {
    Replace({GapOf(index, index + 2), BusyStore::EntryOf(index + 3, 5000)});
  }
  reader.join();
  EXPECT_EQ(store_.store().damage().totals().found, 0U);
}

TEST_F(Rewrite, AStoreOfFormat4KeepsItsGapsWhenItIsUpgraded) {
  UnpackKeptStore("format4-gaps", store_.options.path);
  const Entries log = {BusyStore::EntryOf(1, 8000), GapOf(2, 49), BusyStore::EntryOf(50, 8000),
                       GapOf(51, 90)};
  for (int start = 0; start < 2; ++start) {
    store_.Start();
    EXPECT_TRUE(store_.call().Read(GroupId(1), {1, kLogEnd}).value() == log);
    EXPECT_EQ(store_.store().LogBytes(GroupId(1)), BytesOf(log));
  }
}

enum class Harm : uint8_t { kRowIsLost, kRowIsGarbage, kBlockIsDamaged, kTableIsRebuilt };

/// A log with three gaps of billions, of which the second is harmed.
class DamagedGap : public ::testing::TestWithParam<Harm> {
 protected:
  static constexpr raft::Index kSpan = 4'000'000'000;
  static constexpr raft::Index kFirst = kSpan + 3;
  static constexpr raft::Index kLast = 2 * kSpan;

  DamagedGap() {
    log_ = {Plain(1),         GapOf(2, kSpan + 1),        Plain(kFirst - 1), GapOf(kFirst, kLast),
            Plain(kLast + 1), GapOf(kLast + 2, 3 * kSpan)};
    for (raft::Index i = 1; i <= 600; ++i) log_.push_back(Plain(3 * kSpan + i));
    running_.emplace(options_).call().Append(kCompacted, log_).value();
    running_.emplace(options_);  // it flushes
    running_.reset();
    GetParam() <= Harm::kRowIsGarbage ? HarmRow() : FlipInTable();
    if (GetParam() == Harm::kTableIsRebuilt) MarkSuspect(options_.path);
    running_.emplace(options_);
  }

  static raft::Entry Plain(raft::Index index) { return BusyStore::EntryOf(index, 100); }
  RunningStore& running() {
    return running_.value();  // NOLINT(bugprone-unchecked-optional-access)
  }
  Caller call() { return running().call(); }
  DamageTable& damage() { return running().store().damage(); }
  raft::Index FirstDamaged() {
    return damage().FindFrom(kCompacted, 0).value_or(DamagedEntry()).position.index;
  }

  void HarmRow() const {
    const RocksOpened opened = OpenRocksDb(options_, /*is_new=*/false).value();
    const std::string key = EntryKey(kCompacted, kLast);
    CHECK((GetParam() == Harm::kRowIsLost ? opened.db.db->Delete({}, opened.db.entries, key)
                                          : opened.db.db->Put({}, opened.db.entries, key, "?"))
              .ok());
  }
  void FlipInTable() const {
    const std::string needle = EncodeGap(kCompacted, log_[3], kFirst - 1);
    for (const fs::path& file : FilesUnder(folder_.path())) {
      if (file.extension() != ".sst") continue;
      std::ifstream in(file, std::ios::binary);
      const std::string all((std::istreambuf_iterator<char>(in)), {});
      if (const size_t at = all.find(needle); at != std::string::npos) return FlipBit(file, at * 8);
    }
    FAIL() << "the gap is in no table";
  }

  void ExpectSound(const Entries& log) {
    EXPECT_TRUE(damage().empty());
    for (int life = 0; life < 2; ++life) {
      if (life > 0) running_.emplace(options_);
      EXPECT_TRUE(call().Read(kCompacted, {1, kLogEnd}).value() == log);
      EXPECT_EQ(call().Verify(kCompacted)->damaged, 0U);
      EXPECT_EQ(running().store().LogBytes(kCompacted), BytesOf(log));
    }
  }

  const TempFolder folder_;
  const RocksOptions options_ = SmallOptions(folder_.path());
  Entries log_;
  std::optional<RunningStore> running_;
};

TEST_P(DamagedGap, IsNoticedAsOneEntryAndCostsNoOther) {
  EXPECT_EQ(call().Read(kCompacted, {1, kLogEnd})->size(), 3U);
  EXPECT_EQ(call().Verify(kCompacted)->damaged, 1U);
  EXPECT_EQ(damage().totals().damaged, 1U);
  const DamagedEntry found = damage().FindFrom(kCompacted, 0).value_or(DamagedEntry());
  EXPECT_EQ(found.position, (raft::Position{kFirst, 1}));
  EXPECT_EQ(found.base_offset, int64_t{kFirst - 1});
  EXPECT_EQ(found.end_offset, int64_t{kLast});
  EXPECT_EQ(call().Read(kCompacted, {kFirst + 9, kLogEnd}).error().code, ErrorCode::kDataCorrupt);
  EXPECT_EQ(call().ReadOffset(kCompacted, kLast - 1, kLogEnd).error().code,
            ErrorCode::kDataCorrupt);
  EXPECT_EQ(call().ReadOffset(kCompacted, kLast, kLogEnd)->size(), 601U);
  call().Replace(kCompacted, {log_[3]}).value();
  ExpectSound(log_);
}

TEST_P(DamagedGap, IsRepairedByALargerOne) {
  EXPECT_EQ(call().Verify(kCompacted)->damaged, 1U);
  call().Replace(kCompacted, {GapOf(kFirst - 2, kLast + 2)}).value();
  log_.erase(log_.begin() + 2, log_.begin() + 6);
  log_[1] = GapOf(2, 3 * kSpan);
  ExpectSound(log_);
}

TEST_P(DamagedGap, IsRepairedPieceByPieceByEntriesAndSmallerGaps) {
  raft::Entry marker = Plain(kFirst + 1);
  marker.payload = EncodeMarker({.producer_id = 4, .first_offset = 0, .stable_offset = kLast});
  const Entries pieces = {Plain(kFirst), marker, GapOf(kFirst + 2, kLast - 1), Plain(kLast)};
  EXPECT_EQ(call().Verify(kCompacted)->damaged, 1U);
  for (const raft::Entry& piece : pieces) {
    EXPECT_EQ(FirstDamaged(), piece.first_index());
    call().Replace(kCompacted, {piece}).value();
  }
  log_.insert(log_.erase(log_.begin() + 3), pieces.begin(), pieces.end());
  ExpectSound(log_);
  EXPECT_EQ(call().ReadAborted(kCompacted, 0, kLast)->size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Harms, DamagedGap,
                         ::testing::Values(Harm::kRowIsLost, Harm::kRowIsGarbage,
                                           Harm::kBlockIsDamaged, Harm::kTableIsRebuilt));

}  // namespace
}  // namespace jangada::storage
