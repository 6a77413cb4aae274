// Damage that no log store may serve, hide or die of: flipped bits in the files of a stopped store,
// lost log tails, missing files. After each the store opens, and whatever it does not have any more
// it says it has lost.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <map>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "storage/rocks/db/synced_mark.h"
#include "tests/storage/rocks/kept_stores.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kGroups = 4;
constexpr raft::Term kTerm = 3;

/// What was acknowledged.
using Truth = std::map<GroupId, std::vector<raft::Entry>>;

/// Several syncs, several write-outs, small values (in tables) and large ones (in segments), and
/// a tail whose rows are only in frames.
Truth Fill(const RocksOptions& options, raft::Index entries = 60) {
  Truth truth;
  for (int life = 0; life < 2;
       ++life) {  // two lives: the first one's log is written out at the second's start
    RunningStore running(options);
    for (raft::Index i = 1; i <= entries; ++i) {
      for (uint64_t g = 1; g <= kGroups; ++g) {
        // The last group is quiet, and silent at the end: what it loses nothing later betrays.
        if (g == kGroups && (i % 10 != 1 || i > entries * 8 / 10)) continue;
        auto& log = truth[GroupId(g)];
        const raft::Index index = log.size() + 1;
        const size_t bytes = g == 1 ? 40 : 3000;
        auto more = MakeEntries(index, index, kTerm, static_cast<int64_t>(index) - 1, 1, bytes);
        GroupWrite write{GroupId(g)};
        write.entries = more;
        if (index == 1) write.hard_state = raft::HardState{kTerm, NodeId(2)};
        EXPECT_TRUE(running.call().Persist(std::move(write)).ok());
        log.push_back(more.front());
      }
    }
  }
  return truth;
}

struct Verdict {
  bool all_held = true;  // every entry that was acknowledged is served
  std::string
      untold;  // where one is not, the group must be damaged or the store say that groups were lost
  bool wrong_bytes = false;  // something was served that was never written
};

/// Opens, reads everything, opens again (what was found by reading is durable), and judges.
Verdict Judge(const RocksOptions& options, const Truth& truth) {
  Verdict verdict;
  std::map<GroupId, bool> damaged;
  bool lost = false;
  for (int life = 0; life < 2; ++life) {
    RunningStore running(options);
    lost = running.store().may_have_lost_groups();
    damaged.clear();
    const auto states = running.store().Load().value();
    for (const GroupState& state : states) {
      damaged[state.group] = state.damaged;
      if (state.hard_state != raft::HardState{kTerm, NodeId(2)} && !state.forgot_votes) {
        verdict.untold = "the vote is gone";
      }
    }
    for (const auto& [group, log] : truth) {
      for (const raft::Entry& entry : log) {
        const auto read = running.call().Read(group, {entry.index, entry.index});
        if (!read.ok()) {
          verdict.all_held = false;
          const bool told = damaged.contains(group) ? damaged[group] : lost;
          if (life == 1 && !told && read.error().code != ErrorCode::kDataCorrupt) {
            verdict.untold = read.error().message;
          }
          break;
        }
        if (read->front() != entry) verdict.wrong_bytes = true;
      }
      if (life == 1 && !damaged.contains(group) && !lost) verdict.untold = "a group is gone";
    }
  }
  return verdict;
}

TEST(RocksDamage, ASoundStoreIsSound) {
  TempFolder folder;
  const Truth truth = Fill(SmallOptions(folder.path()));
  const Verdict verdict = Judge(SmallOptions(folder.path()), truth);
  EXPECT_TRUE(verdict.all_held);
  EXPECT_EQ(verdict.untold, "");
}

bool IsOfKind(const fs::path& file, const std::string& kind) {
  const std::string name = file.filename();
  return name.starts_with(kind) || name.ends_with(kind);
}

/// Flips bits of a copy of one filled store; each file of the kind is hit, at places that the seed
/// picks.
void ExpectSoundOrHonestAfterFlips(const TempFolder& master, const Truth& truth, const char* kind) {
  Random random(20'261'122);
  constexpr int kFlipsPerFile = 6;
  int flips = 0;
  int told = 0;
  for (const fs::path& file : FilesUnder(master.path())) {
    if (!IsOfKind(file, kind) || fs::file_size(file) == 0) continue;
    for (int i = 0; i < kFlipsPerFile && flips < 40; ++i, ++flips) {
      TempFolder copy;
      fs::copy(master.path(), copy.path(), fs::copy_options::recursive);
      const uint64_t bit = random.Below(fs::file_size(file) * 8);
      SCOPED_TRACE(file.filename().string() + " bit " + std::to_string(bit));
      FlipBit(copy.path() / fs::relative(file, master.path()), bit);
      const Verdict verdict = Judge(SmallOptions(copy.path()), truth);
      EXPECT_FALSE(verdict.wrong_bytes);
      EXPECT_EQ(verdict.untold, "");
      if (!verdict.all_held) ++told;
    }
  }
  EXPECT_GT(flips, 0) << "the store has no such file: the test tests nothing";
  ::testing::Test::RecordProperty("flips", flips);
  ::testing::Test::RecordProperty("damage_told", told);
}

class BitFlips : public ::testing::TestWithParam<const char*> {};

TEST_P(BitFlips, LeadToASoundOrAnHonestStore) {
  const TempFolder master;
  ExpectSoundOrHonestAfterFlips(master, Fill(SmallOptions(master.path())), GetParam());
}

INSTANTIATE_TEST_SUITE_P(OfEachFile, BitFlips,
                         ::testing::Values(".seg", ".sst", "MANIFEST", "synced"));

class Format1BitFlips : public BitFlips {};

TEST_P(Format1BitFlips, LeadToASoundOrAnHonestStore) {
  static_assert(kKeptVote.term == kTerm);
  const TempFolder master;
  UnpackKeptStore("format1-killed", SmallOptions(master.path()).path);
  Truth truth;
  for (const GroupId group : {GroupId(1), GroupId(2), GroupId(3)})
    truth[group] = KeptEntries(group);
  ExpectSoundOrHonestAfterFlips(master, truth, GetParam());
}

INSTANTIATE_TEST_SUITE_P(OfEachFile, Format1BitFlips,
                         ::testing::Values(".log", ".sst", ".blob", "MANIFEST", "CURRENT",
                                           "IDENTITY", "OPTIONS", "synced"));

TEST(RocksDamage, ALostTailOfTheWriteAheadLogMarksEveryGroup) {
  TempFolder folder;
  Fill(SmallOptions(folder.path()));
  // The newest log, cut in the middle: recovery takes it for a torn write.
  CutNewestLog(folder.path(), 50);
  for (int life = 0; life < 2; ++life) {
    RunningStore running(SmallOptions(folder.path()));
    EXPECT_TRUE(running.store().may_have_lost_groups());
    const auto states = running.store().Load().value();
    EXPECT_EQ(states.size(), kGroups);
    for (const GroupState& state : states) EXPECT_TRUE(state.damaged && state.forgot_votes);
  }
}

TEST(RocksDamage, AMissingTableIsNoticedAtTheStartThoughFewTablesAreOpened) {
  const TempFolder master;
  for (uint64_t life = 1; life <= 4; ++life) {  // each leaves a table of each family to the next
    RunningStore running(SmallOptions(master.path()));
    ASSERT_TRUE(running.call().Append(GroupId(life), MakeEntries(1, 3, kTerm, 0)).ok());
  }
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit few{.rlim_cur = 160, .rlim_max = usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  int tables = 0;
  for (const fs::path& file : FilesUnder(master.path())) {
    if (file.extension() != ".sst") continue;
    ++tables;
    const TempFolder copy;
    fs::copy(master.path(), copy.path(), fs::copy_options::recursive);
    fs::remove(copy.path() / fs::relative(file, master.path()));
    if (RocksDb looked_into; LookInto(SmallOptions(copy.path()), &looked_into).ok()) {
      const auto rows = looked_into.Walk(looked_into.meta, nullptr, nullptr);
      rows->SeekToFirst();
      while (rows->Valid()) rows->Next();
      EXPECT_TRUE(rows->status().ok()) << rows->status().ToString();
    }
    const auto opened = OpenRocksDb(SmallOptions(copy.path()), /*is_new=*/false);
    EXPECT_TRUE(opened.ok() && opened->found == Found::kNothing) << file.filename();
  }
  setrlimit(RLIMIT_NOFILE, &usual);
  EXPECT_GE(tables, 3);
}

TEST(RocksDamage, AStoreMadeInPlaceOfALostOneNoticesThatItsFirstWriteIsGone) {
  TempFolder folder;
  Fill(SmallOptions(folder.path()));
  fs::remove(folder.path() / "store/db/CURRENT");
  {
    const RunningStore running(SmallOptions(folder.path()));
  }
  // That write alone says that groups were lost.
  size_t cut = 0;
  for (const fs::path& file : FilesUnder(folder.path() / "store/db")) {
    if (file.extension() != ".log" || fs::file_size(file) == 0) continue;
    fs::resize_file(file, 0);
    ++cut;
  }
  ASSERT_EQ(cut, 1u);
  RunningStore running(SmallOptions(folder.path()));
  EXPECT_TRUE(running.store().may_have_lost_groups());
}

/// Where the records of a log in RocksDB's format begin (one shorter than a block).
std::vector<size_t> RecordsOf(const std::string& log) {
  std::vector<size_t> records;
  for (size_t at = 0; at + 7 <= log.size();) {
    records.push_back(at);
    at += 7 + static_cast<uint8_t>(log[at + 4]) + 256 * static_cast<uint8_t>(log[at + 5]);
  }
  return records;
}

TEST(RocksDamage, AManifestWhoseEndIsTakenForATornWriteIsNotBelieved) {
  TempFolder master;
  const Truth truth = Fill(SmallOptions(master.path()), 150);
  fs::path manifest;
  for (const fs::path& file : FilesUnder(master.path())) {
    if (file.filename().string().starts_with("MANIFEST")) manifest = file;
  }
  std::ifstream in(manifest, std::ios::binary);
  const std::string log((std::istreambuf_iterator<char>(in)), {});
  ASSERT_LT(log.size(), 16384U);
  const std::vector<size_t> records = RecordsOf(log);
  for (size_t i = records.size() / 2; i < records.size(); ++i) {
    SCOPED_TRACE("record " + std::to_string(i) + " of " + std::to_string(records.size()));
    TempFolder copy;
    fs::copy(master.path(), copy.path(), fs::copy_options::recursive);
    // Its length grows by 16 KiB, beyond the end of the file.
    FlipBit(copy.path() / fs::relative(manifest, master.path()), (records[i] + 5) * 8 + 6);
    const Verdict verdict = Judge(SmallOptions(copy.path()), truth);
    EXPECT_FALSE(verdict.wrong_bytes);
    EXPECT_EQ(verdict.untold, "");
  }
}

TEST(RocksDamage, AGroupMadeAfterALossIsDamagedUntilTheNodeSaysAllAreBack) {
  TempFolder folder;
  Fill(SmallOptions(folder.path()));
  fs::remove(folder.path() / "store/db/CURRENT");
  {
    RunningStore running(SmallOptions(folder.path()));
    EXPECT_TRUE(running.store().Load().value().empty());
    EXPECT_TRUE(running.store().may_have_lost_groups());
    ASSERT_TRUE(running.call().Append(GroupId(1), MakeEntries(1, 3, 9, 0)).ok());
    EXPECT_TRUE(running.call().Reload(GroupId(1))->damaged);
  }
  {
    RunningStore running(SmallOptions(folder.path()));
    EXPECT_TRUE(running.store().Load().value().front().damaged);
    EXPECT_TRUE(running.store().may_have_lost_groups());
    ASSERT_TRUE(running.call().ForgetLostGroups().ok());
    ASSERT_TRUE(running.call().Append(GroupId(2), MakeEntries(1, 3, 9, 0)).ok());
    GroupWrite healed{GroupId(1)};
    healed.clear_damaged = true;
    ASSERT_TRUE(running.call().Persist(std::move(healed)).ok());
  }
  RunningStore running(SmallOptions(folder.path()));
  EXPECT_FALSE(running.store().may_have_lost_groups());
  const auto states = running.store().Load().value();
  for (const GroupState& state : states) EXPECT_FALSE(state.damaged);
  EXPECT_TRUE(fs::exists(folder.path() / "store/db.damaged-1")) << "kept for a person to look at";
}

class DamagedEntry : public ::testing::Test {
 protected:
  static constexpr GroupId kGroup{7};
  static constexpr raft::Index kBad = 20;

  /// Entries 1..40 in a segment, then a bit of entry 20 flipped. Entries after the
  /// last sparse row are checked at the start, so the log is long enough for 20 to lie before it.
  void Harm(std::optional<Checkpoint> checkpoint, raft::Index trim_below) {
    entries_ = MakeEntries(1, 40, kTerm, 0, 1, 8000);
    for (int life = 0; life < 2; ++life) {
      RunningStore running(SmallOptions(folder_.path()));
      if (life > 0) continue;  // the start writes the log out
      ASSERT_TRUE(running.call().Append(kGroup, entries_).ok());
      GroupWrite write{kGroup};
      write.hard_state = raft::HardState{kTerm, NodeId(1)};
      write.checkpoint = checkpoint;
      write.trim_below = trim_below;
      ASSERT_TRUE(running.call().Persist(std::move(write)).ok());
    }
    FlipInEntry(folder_.path(), entries_[kBad - 1]);
  }

  TempFolder folder_;
  std::vector<raft::Entry> entries_;
};

TEST_F(DamagedEntry, IsNeverServedAndCostsNothingElse) {
  Harm(CheckpointAt({30, kTerm}, 30), 5);
  for (int life = 0; life < 2; ++life) {
    RunningStore running(SmallOptions(folder_.path()));
    EXPECT_EQ(running.call().Read(kGroup, {5, 40})->size(), kBad - 5);
    EXPECT_EQ(running.call().Read(kGroup, {kBad, 40}).error().code, ErrorCode::kDataCorrupt);
    EXPECT_EQ(running.call().ReadOffset(kGroup, kBad - 1, 40).error().code,
              ErrorCode::kDataCorrupt);
    EXPECT_EQ(running.call().Read(kGroup, {kBad + 1, 40})->size(), 40 - kBad);
    EXPECT_EQ(running.call().ReadOffset(kGroup, kBad, 40)->size(), 40 - kBad);
    const GroupState state = *running.call().Reload(kGroup);
    EXPECT_FALSE(state.damaged);
    EXPECT_EQ(state.last, (raft::Position{40, kTerm}));
    EXPECT_TRUE(state.checkpoint.has_value());
  }
}

TEST_F(DamagedEntry, IsFoundAndIdentifiedByAVerification) {
  Harm(std::nullopt, 0);
  RunningStore running(SmallOptions(folder_.path()));
  EXPECT_EQ(running.call().Verify(kGroup, {1, kBad - 1})->damaged, 0U);
  EXPECT_EQ(running.call().Verify(kGroup, {1, 40}, 20'000)->next, 4U);
  EXPECT_EQ(running.call().Verify(kGroup)->damaged, 1U);
  const storage::DamagedEntry found = running.store().damage().FindFrom(kGroup, 0).value();
  EXPECT_EQ(found.position, (raft::Position{kBad, kTerm}));
  EXPECT_EQ(found.type, raft::EntryType::kRecords);
  EXPECT_EQ(found.base_offset, kBad - 1);
  EXPECT_EQ(found.end_offset, kBad);
}

TEST_F(DamagedEntry, IsReplacedForGoodByTheSameIndexAndTermOnly) {
  Harm(std::nullopt, 0);
  {
    RunningStore running(SmallOptions(folder_.path()));
    ASSERT_TRUE(running.call().Replace(kGroup, MakeEntries(kBad, kBad, kTerm + 1, kBad - 1)).ok());
    ASSERT_TRUE(running.call().Replace(kGroup, MakeEntries(41, 41, kTerm, 40)).ok());
    EXPECT_EQ(running.call().Verify(kGroup)->damaged, 1U);
    ASSERT_TRUE(running.call().Replace(kGroup, {entries_[kBad - 1]}).ok());
    EXPECT_TRUE(running.store().damage().empty());
    EXPECT_EQ(*running.call().Read(kGroup, {1, 41}), entries_);
  }
  RunningStore running(SmallOptions(folder_.path()));
  EXPECT_EQ(running.call().Verify(kGroup)->damaged, 0U);
  EXPECT_EQ(*running.call().Read(kGroup, {1, 41}), entries_);
}

TEST_F(DamagedEntry, DoesNotHinderATruncationBehindItAndEndsWithOneBeforeIt) {
  Harm(std::nullopt, 0);
  RunningStore running(SmallOptions(folder_.path()));
  const auto behind = MakeEntries(kBad + 1, kBad + 2, kTerm + 1, kBad);
  ASSERT_TRUE(running.call().Append(kGroup, behind).ok());
  EXPECT_EQ(*running.call().ReadOffset(kGroup, kBad, 40), behind);
  EXPECT_EQ(running.call().Verify(kGroup)->damaged, 1U);
  ASSERT_TRUE(running.call().Append(kGroup, MakeEntries(kBad, kBad, kTerm + 2, kBad - 1)).ok());
  EXPECT_TRUE(running.store().damage().empty());
}

TEST(DamageRow, VotesAreInDoubtWhereAnOlderVersionSaidNothing) {
  EXPECT_TRUE(MayHaveForgottenVotes(""));
  EXPECT_TRUE(MayHaveForgottenVotes(EncodeDamage(true)));
  EXPECT_FALSE(MayHaveForgottenVotes(EncodeDamage(false)));
}

TEST_F(DamagedEntry, NearTheEndIsFoundAtTheStart) {
  entries_ = MakeEntries(1, 5, kTerm, 0, 1, 4000);
  for (int life = 0; life < 2; ++life) {
    RunningStore running(SmallOptions(folder_.path()));
    if (life == 0) {
      ASSERT_TRUE(running.call().Append(kGroup, entries_).ok());
    }
  }
  FlipInEntry(folder_.path(), entries_[3]);
  RunningStore running(SmallOptions(folder_.path()));
  const GroupState state = running.store().Load().value().front();
  EXPECT_FALSE(state.damaged);
  EXPECT_EQ(state.last.index, 5U);
  EXPECT_TRUE(running.store().damage().Find(kGroup, 4).has_value());
}

TEST_F(DamagedEntry, ThatHidesTheEndOfItsLogIsCutOffAndMarksTheGroup) {
  const RocksOptions options = SmallOptions(folder_.path());
  UnpackKeptStore("format1-stopped", options.path);  // the row is lost with its payload
  FlipInEntry(folder_.path(), KeptEntries(GroupId(1)).back());
  RunningStore running(options);
  const GroupState state = running.store().Load().value().front();
  EXPECT_EQ(state.last.index, kKeptEntries - 1);
  EXPECT_TRUE(state.damaged);
  EXPECT_FALSE(state.forgot_votes);
}

TEST_F(DamagedEntry, DoesNotCondemnAnEmptyGroupBehindIt) {
  {
    RunningStore running(SmallOptions(folder_.path()));
    GroupWrite empty{GroupId(kGroup.value() + 1)};
    empty.hard_state = raft::HardState{kTerm, NodeId(1)};
    ASSERT_TRUE(running.call().Persist(std::move(empty)).ok());
  }
  Harm({}, 0);
  FlipInEntry(folder_.path(), entries_.back());
  RunningStore running(SmallOptions(folder_.path()));
  const auto states = running.store().Load().value();
  ASSERT_EQ(states.size(), 2U);
  EXPECT_FALSE(states[0].damaged) << "its row tells where the log ends";
  EXPECT_FALSE(states[1].damaged);
}

// ---- what RocksDB's own checks do not see ----

TEST(EntryRow, FailsItsCheckWhateverByteChangesAndUnderAnotherKey) {
  const raft::Entry entry = MakeEntries(9, 9, kTerm, 8, 1, 40).front();
  const std::array<char, kEntryHeaderSize> header = EntryHeader(GroupId(7), entry);
  const std::string row =
      std::string(header.data(), header.size()) + std::string(entry.payload.view());
  ASSERT_EQ(DecodeEntry(GroupId(7), 9, row).value().entry, entry);
  for (size_t i = 0; i < row.size(); ++i) {
    std::string changed = row;
    changed[i] = static_cast<char>(changed[i] ^ 4);
    EXPECT_FALSE(DecodeEntry(GroupId(7), 9, changed).ok()) << "byte " << i;
  }
  EXPECT_FALSE(DecodeEntry(GroupId(8), 9, row).ok());
  EXPECT_FALSE(DecodeEntry(GroupId(7), 10, row).ok());
}

/// A row near the end of the log that was written wrongly, so that RocksDB finds no fault with it.
class WrongRow : public ::testing::Test {
 protected:
  static constexpr GroupId kGroup{7};
  static constexpr raft::Index kBad = 4;

  void Replace(const raft::Entry& wrong) {
    {
      RunningStore running(SmallOptions(folder_.path()));
      ASSERT_TRUE(running.call().Append(kGroup, MakeEntries(1, 5, kTerm, 0)).ok());
    }
    {
      const RunningStore flushes(SmallOptions(folder_.path()));
    }
    const auto opened = OpenRocksDb(SmallOptions(folder_.path()), /*is_new=*/false);
    ASSERT_TRUE(opened.ok());
    const std::array<char, kEntryHeaderSize> header = EntryHeader(kGroup, wrong);
    const std::string row =
        std::string(header.data(), header.size()) + std::string(wrong.payload.view());
    ASSERT_TRUE(opened->db.db->Put({}, opened->db.entries, EntryKey(kGroup, kBad), row).ok());
  }

  void ExpectFound() {
    RunningStore running(SmallOptions(folder_.path()));
    const GroupState state = running.store().Load().value().front();
    EXPECT_EQ(state.last.index, 5U);
    EXPECT_TRUE(running.store().damage().Find(kGroup, kBad).has_value());
    EXPECT_EQ(running.call().Read(kGroup, {1, 5})->size(), kBad - 1);
  }

  TempFolder folder_;
};

TEST_F(WrongRow, ThatDoesNotJoinTheEntryBeforeIsDamaged) {
  Replace(MakeEntries(kBad, kBad, kTerm, kBad + 4).front());
  ExpectFound();
}

TEST_F(WrongRow, OfAnotherTermThanTheLogSaysIsDamaged) {
  Replace(MakeEntries(kBad, kBad, kTerm + 1, kBad - 1).front());
  ExpectFound();
}

TEST(RocksDeathTest, TrimBeyondTheCheckpointEndsTheProcess) {
  ::testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_DEATH(
      {
        TempFolder folder;
        RunningStore running(SmallOptions(folder.path()));
        GroupWrite write{GroupId(7)};
        write.entries = MakeEntries(1, 20, kTerm, 0);
        write.checkpoint = CheckpointAt({10, kTerm}, 10);
        write.trim_below = 15;  // 11 to 14 would be nowhere
        (void)running.call().Persist(std::move(write));
      },
      "checkpoint");
}

}  // namespace
}  // namespace jangada::storage
