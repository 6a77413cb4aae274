// Stores that something newer wrote: a start refuses them with a sentence and changes no byte on
// the disk, so that the newer program finds everything as it left it. What only looks newer, since
// a bit has flipped, is damage and heals.
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <fstream>
#include <functional>
#include <map>
#include <sstream>

#include "base/coding.h"
#include "base/compat/rocksdb.h"
#include "base/crc32c.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/db/rows.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr raft::Index kLast = 40;

std::string ReadAll(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream all;
  all << in.rdbuf();
  return all.str();
}

void WriteAll(const fs::path& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

class RocksKnown : public ::testing::Test {
 protected:
  /// Two lives, so that there are tables, segments and a tail whose rows are only in frames.
  RocksKnown() {
    for (int life = 0; life < 2; ++life) {
      RunningStore running(options());
      const raft::Index first = static_cast<raft::Index>(life) * kLast / 2 + 1;
      EXPECT_TRUE(running.call()
                      .Append(kGroup, MakeEntries(first, first + kLast / 2 - 1, 1,
                                                  static_cast<int64_t>(first) - 1, 1, 4000))
                      .ok());
      GroupWrite write{kGroup};
      write.hard_state = raft::HardState{3, NodeId(1)};
      write.checkpoint = CheckpointAt({5, 1}, 5);
      EXPECT_TRUE(running.call().Persist(std::move(write)).ok());
    }
  }

  RocksOptions options() const { return SmallOptions(folder_.path()); }
  fs::path database() const { return folder_.path() / "store/db"; }

  /// Changes rows as a newer program would.
  void Put(std::string_view family, const std::string& key, const std::string& value) {
    const auto opened = OpenRocksDb(options(), /*is_new=*/false);
    ASSERT_TRUE(opened.ok());
    const RocksDb& db = opened->db;
    ASSERT_TRUE(db.db->Put({}, family == "entries" ? db.entries : db.meta, key, value).ok());
  }

  std::map<std::string, std::string> Files() const {
    std::map<std::string, std::string> files;
    for (const auto& entry : fs::recursive_directory_iterator(folder_.path())) {
      files[entry.path().string()] = entry.is_regular_file() ? ReadAll(entry.path()) : "";
    }
    return files;
  }

  Result<std::unique_ptr<RocksLogStore>> Open(const RocksOptions& how) {
    ThreadExecutor writer("writer");
    auto opened = RocksLogStore::Open(how, writer);
    writer.Stop();
    return opened;
  }

  void ExpectRefusedAndUnchanged(ErrorCode code = ErrorCode::kUnsupportedVersion) {
    const auto before = Files();
    for (int start = 0; start < 2; ++start) {
      const auto opened = Open(options());
      ASSERT_FALSE(opened.ok());
      EXPECT_EQ(opened.error().code, code) << opened.error();
    }
    const auto after = Files();
    for (const auto& [path, bytes] : after) {
      EXPECT_TRUE(before.contains(path)) << path << " is new";
      if (before.contains(path)) {
        EXPECT_TRUE(before.at(path) == bytes) << path << " has changed";
      }
    }
    EXPECT_EQ(before.size(), after.size());
  }

  void ExpectOpensWhole() {
    RunningStore running(options());
    EXPECT_FALSE(running.store().may_have_lost_groups());
    EXPECT_EQ(running.call().Read(kGroup, {1, kLast})->size(), kLast);
  }

  TempFolder folder_;
};

TEST_F(RocksKnown, AnotherColumnFamilyIsRefused) {
  rocksdb::Options old;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const char* name : {"default", "entries", "sparse", "meta"}) {
    families.emplace_back(name, rocksdb::ColumnFamilyOptions());
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  compat::OpenedRocksDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(old, database().string(), families, &handles, &opened).ok());
  std::unique_ptr<rocksdb::DB> db = compat::Own(opened);
  handles.push_back(nullptr);
  ASSERT_TRUE(db->CreateColumnFamily({}, "transactions", &handles.back()).ok());
  for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  db.reset();
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, AnotherFormatOfTheStoreIsRefused) {
  std::string version;
  AppendBig<uint32_t>(&version, kNewestStoreFormat + 1);
  Put("meta", MetaKey(kStoreRows, MetaTag::kFormat), version);
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, AnotherKindOfRowIsRefused) {
  Put("meta", MetaKey(kGroup, static_cast<MetaTag>('Z')), "what is to come");
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, ALongerRowIsRefused) {
  Put("meta", MetaKey(kGroup, MetaTag::kHardState),
      EncodeHardState({3, NodeId(1)}) + "a field that is to come");
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, AnotherVersionOfACheckpointIsRefused) {
  std::string checkpoint(EncodeCheckpoint(CheckpointAt({5, 1}, 5)).view());
  checkpoint.resize(checkpoint.size() - 4);
  ++checkpoint.front();
  AppendBig<uint32_t>(&checkpoint, Crc32c(checkpoint));
  Put("meta", MetaKey(kGroup, MetaTag::kCheckpoint), checkpoint);
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, AnotherVersionOfAMembershipIsRefused) {
  std::string membership(raft::EncodeMembership(MembersOf({NodeId(1)})).view());
  ++membership.front();
  Put("meta", MetaKey(kGroup, MetaTag::kMembership, 9), membership);
  ExpectRefusedAndUnchanged();
}

/// It is met when the entries are read: RocksDB has written out its log by then, but no row
/// changes.
TEST_F(RocksKnown, AnotherTypeOfEntryIsRefusedAndKept) {
  ExpectOpensWhole();  // no replay writes the row again
  raft::Entry entry = MakeEntries(kLast, kLast, 1, kLast - 1, 1, 4000).front();
  const auto row = [](const raft::Entry& of) {
    const auto header = EntryHeader(kGroup, of);
    return std::string(header.data(), header.size()) + std::string(of.payload.view());
  };
  const std::string known = row(entry);
  entry.type = static_cast<raft::EntryType>(static_cast<int>(raft::EntryType::kGap) + 1);
  Put("entries", EntryKey(kGroup, kLast), row(entry));
  for (int start = 0; start < 2; ++start) {
    const auto opened = Open(options());
    ASSERT_FALSE(opened.ok());
    EXPECT_EQ(opened.error().code, ErrorCode::kUnsupportedVersion) << opened.error();
  }
  Put("entries", EntryKey(kGroup, kLast), known);  // as the program that wrote it would go on
  ExpectOpensWhole();
}

/// Xors bits into the version that each table ends with.
int ChangeTables(const fs::path& database, char bits) {
  int tables = 0;
  for (const auto& file : fs::directory_iterator(database)) {
    if (file.path().extension() != ".sst") continue;
    std::string table = ReadAll(file.path());
    table[table.size() - 12] ^= bits;
    WriteAll(file.path(), table);
    ++tables;
  }
  return tables;
}

TEST_F(RocksKnown, AnotherFormatOfTablesIsRefused) {
  ASSERT_GT(ChangeTables(database(), 5 ^ 10), 0);
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, ABitThatFlippedInATableIsDamage) {
  ASSERT_GT(ChangeTables(database(), 8), 0);
  RunningStore running(options());
  EXPECT_TRUE(running.store().may_have_lost_groups());
}

/// A record of the MANIFEST that says what only a newer RocksDB understands.
TEST_F(RocksKnown, AManifestWithAnotherKindOfRecordIsRefused) {
  std::string name = ReadAll(database() / "CURRENT");
  name.pop_back();
  // Type "full", tag 300; RocksDB's log format is told in storage/rocks/db/manifest_check.cc.
  const std::string covered("\x01\xac\x02", 3);
  const uint32_t crc = Crc32c(covered);
  const uint32_t masked = ((crc >> 15) | (crc << 17)) + 0xa282ead8U;
  std::string record;
  for (int byte = 0; byte < 4; ++byte) record.push_back(static_cast<char>(masked >> (8 * byte)));
  record += std::string("\x02\0", 2) + covered;
  WriteAll(database() / name, ReadAll(database() / name) + record);
  ExpectRefusedAndUnchanged();
}

/// As if a newer RocksDB had opened the database last.
void NameNewerRocksDb(const fs::path& database) {
  for (const auto& file : fs::directory_iterator(database)) {
    if (!file.path().filename().string().starts_with("OPTIONS-")) continue;
    std::string text = ReadAll(file.path());
    const std::string key = "rocksdb_version=";
    const size_t at = text.find(key) + key.size();
    text.replace(at, text.find('\n', at) - at, "99.1.0");
    WriteAll(file.path(), text);
  }
}

TEST_F(RocksKnown, WhatANewerRocksDbWroteIsNoDamageWhereItCannotBeRead) {
  NameNewerRocksDb(database());
  for (const auto& file : fs::directory_iterator(database())) {
    if (file.path().filename().string().starts_with("MANIFEST-")) FlipBit(file.path(), 200);
  }
  ExpectRefusedAndUnchanged();
}

TEST_F(RocksKnown, WhatANewerRocksDbWroteAsThisOneDoesOpens) {
  NameNewerRocksDb(database());
  ExpectOpensWhole();
}

// ---- whose store it is ----

class StoreOfADisk : public RocksKnown {
 protected:
  RocksOptions OptionsOf(uint64_t seed) const {
    Random random(seed);
    RocksOptions how = options();
    how.disk_id = Uuid::Make(random);
    return how;
  }
};

TEST_F(StoreOfADisk, IsTheFirstOnesThatOpensIt) {
  // The store of an older program names no disk.
  ASSERT_TRUE(Open(OptionsOf(1)).ok());
  ASSERT_TRUE(Open(OptionsOf(1)).ok());
  const auto before = Files();
  const auto other = Open(OptionsOf(2));
  ASSERT_FALSE(other.ok());
  EXPECT_EQ(other.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_EQ(Files(), before);
  ExpectOpensWhole();
}

TEST_F(StoreOfADisk, IsNamedByTheStoreThatStandsInForALostOne) {
  ASSERT_TRUE(Open(OptionsOf(1)).ok());
  fs::remove(database() / "CURRENT");
  ASSERT_TRUE(Open(OptionsOf(1)).ok());
  EXPECT_FALSE(Open(OptionsOf(2)).ok());
}

TEST(StoreIsIn, OnlyWhereItsMarkAndItsDatabaseAre) {
  TempFolder folder;
  const fs::path store = folder.path() / "store";
  EXPECT_FALSE(RocksLogStore::IsIn(store));
  {
    const RunningStore running(SmallOptions(folder.path()));
  }
  EXPECT_TRUE(RocksLogStore::IsIn(store));
  fs::remove(store / "db/CURRENT");
  EXPECT_TRUE(RocksLogStore::IsIn(store)) << "that is damage, which heals";
  fs::rename(store / "db", folder.path() / "db");
  EXPECT_FALSE(RocksLogStore::IsIn(store));
  fs::create_directory(store / "db");
  EXPECT_FALSE(RocksLogStore::IsIn(store));
  fs::remove(store / "db");
  fs::rename(folder.path() / "db", store / "db");
  fs::remove(store / "synced");
  EXPECT_FALSE(RocksLogStore::IsIn(store));
}

}  // namespace
}  // namespace jangada::storage
