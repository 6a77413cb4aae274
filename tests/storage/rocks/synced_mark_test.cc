// The side file that notes how far each sync came, with damaged and unreadable slots.
#include "storage/rocks/db/synced_mark.h"

#include <gtest/gtest.h>

#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

class MemMark final : public MarkFile {
 public:
  explicit MemMark(std::string* bytes, bool fails = false) : bytes_(*bytes), fails_(fails) {}
  Result<bool> Read(char* bytes, size_t size, int64_t offset) override {
    if (fails_) return Error{ErrorCode::kIoError, "the disk does not answer"};
    if (bytes_.size() < static_cast<size_t>(offset) + size) return false;
    bytes_.copy(bytes, size, static_cast<size_t>(offset));
    return true;
  }
  bool Write(const char* bytes, size_t size, int64_t offset) override {
    bytes_.resize(std::max(bytes_.size(), static_cast<size_t>(offset) + size));
    bytes_.replace(static_cast<size_t>(offset), size, bytes, size);
    return true;
  }
  bool Sync() override { return true; }

 private:
  std::string& bytes_;
  const bool fails_;
};

Result<SyncedMark> OpenMark(std::string* bytes) {
  return SyncedMark::Open(std::make_unique<MemMark>(bytes));
}

TEST(SyncedMarkTest, DamagedSlotCostsOneNoteAndRaisesNoFalseAlarm) {
  std::string bytes;
  {
    SyncedMark mark = OpenMark(&bytes).value();
    ASSERT_TRUE(mark.Note(100, {5, 1000}).ok());
    ASSERT_TRUE(mark.Note(101, {5, 1001}).ok());
  }
  EXPECT_EQ(OpenMark(&bytes)->noted(), 101u);
  bytes[4096] ^= 1;  // the newer slot's number is now far larger
  EXPECT_EQ(OpenMark(&bytes)->noted(), 100u);
}

TEST(SyncedMarkTest, SlotThatTheDiskDoesNotReadIsNotTakenForAnEmptyOne) {
  std::string bytes;
  ASSERT_TRUE(OpenMark(&bytes)->Note(100, {5, 1000}).ok());
  const auto opened = SyncedMark::Open(std::make_unique<MemMark>(&bytes, /*fails=*/true));
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code, ErrorCode::kIoError);
}

using RocksDeathTest = ::testing::Test;

}  // namespace
}  // namespace jangada::storage
