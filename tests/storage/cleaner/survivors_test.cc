#include "storage/cleaner/survivors.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/cleaner/folder_scratch.h"
#include "tests/storage/mem_scratch.h"

namespace jangada::storage {
namespace {

/// Random updates of `keys` keys, with tombstones and records without a key among them.
Status FindSurvivors(Scratch& scratch, size_t slots, uint64_t keys, int64_t updates) {
  const CancellationToken never;
  Survivors survivors(slots, scratch, never);
  TRY_ASSIGN(KeyHasher hasher, KeyHasher::Make());
  Random random(keys);
  std::map<uint64_t, Survivor> last;
  std::vector<Survivor> expected;
  for (int64_t offset = 0; offset < updates; ++offset) {
    if (random.Below(20) == 0) {
      expected.push_back({.offset = offset});
      TRY(survivors.AddKeyless(offset));
      continue;
    }
    const uint64_t key = random.Below(keys);
    last[key] = {offset, random.Below(4) == 0};
    TRY(survivors.Add(hasher.Hash(key == 0 ? "" : std::to_string(key)), last[key]));
  }
  for (const auto& [key, record] : last) expected.push_back(record);
  std::ranges::sort(expected, {}, &Survivor::offset);
  TRY(survivors.Finish());
  std::vector<Survivor> found;
  while (true) {
    TRY_ASSIGN(const std::optional<Survivor> next, survivors.Next());
    if (!next) break;
    found.push_back(*next);
  }
  EXPECT_TRUE(found == expected) << slots << " slots, " << keys << " keys";
  return {};
}

TEST(Survivors, AreTheLastRecordsWhateverTheSizeOfTheTable) {
  for (const size_t slots : {16U, 17U, 100U, 4096U}) {
    for (const uint64_t keys : {1U, 13U, 14U, 500U, 100'000U}) {
      MemScratch scratch;
      EXPECT_TRUE(FindSurvivors(scratch, slots, keys, 5000).ok());
    }
  }
}

TEST(Survivors, ThatFitIntoMemoryNeedNoFile) {
  MemScratch scratch;
  EXPECT_TRUE(FindSurvivors(scratch, 4096, 500, 5000).ok());
  EXPECT_EQ(scratch.created(), 0U);
}

TEST(Survivors, AreNeverTakenFromADamagedFile) {
  MemScratch scratch;
  scratch.SetRotten(true);
  EXPECT_EQ(FindSurvivors(scratch, 16, 500, 5000).error().code, ErrorCode::kIoError);
}

TEST(Survivors, LeaveNoFileInTheFolder) {
  std::string folder = std::filesystem::temp_directory_path() / "jangada-scratch-XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  FolderScratch scratch(folder);
  EXPECT_TRUE(FindSurvivors(scratch, 100, 500, 5000).ok());
  EXPECT_TRUE(std::filesystem::is_empty(folder));
  std::filesystem::remove_all(folder);
  EXPECT_NE(FindSurvivors(scratch, 100, 500, 5000).error().message.find(folder), std::string::npos);
}

TEST(Survivors, TakeNoMoreMemoryThanTheirSlotsWhateverTheNumberOfKeys) {
  constexpr size_t kSlots = 50'000;
  constexpr int64_t kKeys = 20 * kSlots;
  const auto heap = [] { return static_cast<int64_t>(mallinfo2().uordblks + mallinfo2().hblkhd); };
  FolderScratch scratch(std::filesystem::temp_directory_path());
  const CancellationToken never;
  Random random(1);
  const int64_t before = heap();
  int64_t most = 0;
  Survivors survivors(kSlots, scratch, never);
  for (int64_t offset = 0; offset < kKeys; ++offset) {
    ASSERT_TRUE(survivors.Add({random.Next(), random.Next()}, {.offset = offset}).ok());
    if (offset % 1'000 == 0) most = std::max(most, heap() - before);
  }
  ASSERT_TRUE(survivors.Finish().ok());
  for (int64_t offset = 0; offset < kKeys; ++offset) {
    ASSERT_EQ(survivors.Next().value(), Survivor{.offset = offset});
    if (offset % 1'000 == 0) most = std::max(most, heap() - before);
  }
  EXPECT_LE(most, kSlots * Survivors::kBytesPerSlot);
}

TEST(KeyHasher, HasASecretOfItsOwn) {
  KeyHasher one = KeyHasher::Make().value();
  KeyHasher other = KeyHasher::Make().value();
  EXPECT_EQ(one.Hash("key"), one.Hash("key"));
  EXPECT_NE(one.Hash("key"), other.Hash("key"));
}

}  // namespace
}  // namespace jangada::storage
