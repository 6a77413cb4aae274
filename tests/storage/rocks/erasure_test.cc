// After an erasure no file of the store holds a byte of a deleted record.
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr GroupId kKept{1};
constexpr GroupId kPurged{2};
constexpr GroupId kTrimmed{3};
/// In a table, and in a segment.
constexpr std::array<size_t, 3> kSizes = {100, 1500, 30'000};
constexpr raft::Index kEntries = 30;

class Erasure : public ::testing::Test {
 protected:
  Erasure() { store_.options.segments.punch_after_us = 3'600'000'000; }

  static raft::Entry EntryOf(raft::Index index, std::string_view text) {
    return BusyStore::EntryOf(index, kSizes.at(index % kSizes.size()), text);
  }
  void Fill(raft::Index first, raft::Index last) {
    for (raft::Index index = first; index <= last; ++index) {
      store_.Append(kKept, EntryOf(index, "kept"));
      store_.Append(kPurged, EntryOf(index, "purged"));
      store_.Append(kTrimmed, EntryOf(index, index <= kEntries / 2 ? "trimmed" : "stays"));
    }
  }
  /// The names of the files that hold the text.
  std::string Holders(std::string_view text) const {
    std::string names;
    for (const fs::path& file : store_.Files()) {
      std::ifstream in(file, std::ios::binary);
      const std::string bytes((std::istreambuf_iterator<char>(in)), {});
      if (bytes.find(text) != std::string::npos) names += file.filename().string() + " ";
    }
    return names;
  }
  void ExpectHolds(GroupId group, raft::Index first, raft::Index last, std::string_view text) {
    const auto read = store_.call().Read(group, {first, last}).value();
    ASSERT_EQ(read.size(), last - first + 1);
    for (const raft::Entry& entry : read) EXPECT_TRUE(entry == EntryOf(entry.index, text));
  }
  void Erase() {
    const Status erased = store_.call().EraseDeleted();
    ASSERT_TRUE(erased.ok()) << erased.error();
  }

  BusyStore store_;
};

TEST_F(Erasure, PurgedAndTrimmedRecordsLeaveEveryFileAndAllOthersStay) {
  store_.Start();
  Fill(1, 10);
  store_.Start();  // these are in tables now, the next ones in memory and the newest log
  Fill(11, kEntries);
  ASSERT_TRUE(store_.call().Persist({.group = kPurged, .erase = true}).ok());
  store_.TrimTo(kTrimmed, kEntries / 2);
  ASSERT_NE(Holders("purged"), "");
  Erase();
  EXPECT_EQ(Holders("purged"), "");
  EXPECT_EQ(Holders("trimmed"), "");
  store_.Start();
  ExpectHolds(kKept, 1, kEntries, "kept");
  ExpectHolds(kTrimmed, kEntries / 2 + 1, kEntries, "stays");
}

TEST_F(Erasure, ARestartForgetsNoDeletionAndALaterOneIsErasedFromTheSameSegments) {
  store_.Start();
  Fill(1, kEntries);
  Erase();
  store_.TrimTo(kTrimmed, kEntries / 2);
  store_.Start();
  Erase();
  EXPECT_EQ(Holders("trimmed"), "");
  store_.TrimTo(kTrimmed, kEntries);
  Erase();
  EXPECT_EQ(Holders("stays"), "");
  ExpectHolds(kPurged, 1, kEntries, "purged");
}

TEST_F(Erasure, NeitherSpareFilesNorRecycledOnesKeepWhatTheyHeld) {
  store_.Start();
  for (raft::Index index = 1; index <= 40; ++index) {
    store_.Append(kPurged, BusyStore::EntryOf(index, 60'000, "purged"));
  }
  ASSERT_TRUE(store_.call().Persist({.group = kPurged, .erase = true}).ok());
  ASSERT_TRUE(Eventually([&] { return store_.Files(".spare").size() > 4; }));
  for (raft::Index index = 1; index <= kEntries; ++index) {
    store_.Append(kKept, EntryOf(index, "kept"));
  }
  Erase();
  EXPECT_EQ(Holders("purged"), "");
  ExpectHolds(kKept, 1, kEntries, "kept");
}

TEST_F(Erasure, ATruncatedEndLeavesToo) {
  store_.Start();
  Fill(1, kEntries);
  store_.Start();
  ASSERT_TRUE(store_.call().Append(kPurged, {MakeNoop(1, 2, 0)}).ok());
  Erase();
  EXPECT_EQ(Holders("purged"), "");
}

TEST_F(Erasure, TheFormerPayloadOfAReplacedEntryLeaves) {
  store_.Start();
  Fill(1, kEntries);
  Erase();
  std::vector<raft::Entry> replacements;
  for (raft::Index index = 1; index <= kEntries; ++index) {
    replacements.push_back(EntryOf(index, "blank"));
  }
  ASSERT_TRUE(store_.call().Replace(kPurged, replacements).ok());
  store_.Start();
  Erase();
  EXPECT_EQ(Holders("purged"), "");
  ExpectHolds(kPurged, 1, kEntries, "blank");
}

TEST_F(Erasure, SegmentsWithoutDeletionsAreNotWrittenAgain) {
  const auto write_times = [this] {
    std::vector<fs::file_time_type> times;
    for (const fs::path& file : store_.Files(".seg")) times.push_back(fs::last_write_time(file));
    times.resize(3);
    return times;
  };
  store_.Start();
  for (raft::Index index = 1; index <= 100; ++index) {
    store_.Append(kKept, BusyStore::EntryOf(index, 10'000));
  }
  const auto before = write_times();
  Erase();
  EXPECT_TRUE(write_times() == before);
}

TEST_F(Erasure, BlobFilesOfFormat1AreEmptied) {
  constexpr GroupId kThird{3};
  for (const char* name : {"format1-stopped", "format1-killed"}) {
    SCOPED_TRACE(name);
    UnpackKeptStore(name, store_.options.path);
    store_.Start();
    ASSERT_NE(Holders(KeptText(kThird)).find(".blob"), std::string::npos);
    ASSERT_TRUE(store_.call().Persist({.group = kThird, .erase = true}).ok());
    Erase();
    EXPECT_EQ(Holders(KeptText(kThird)), "");
    EXPECT_TRUE(store_.call().Read(kKept, {1, kKeptEntries}).value() == KeptEntries(kKept));
    store_.Stop();
    fs::remove_all(store_.options.path);
  }
}

}  // namespace
}  // namespace jangada::storage
