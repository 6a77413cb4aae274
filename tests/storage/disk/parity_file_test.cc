// Parity restores one page of a stripe exactly, and never writes anything else.
#include "storage/disk/parity_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

constexpr size_t kStripe = kPagesInStripe * kParityPageBytes;

class ParityFile : public ::testing::Test {
 protected:
  ParityFile() {
    Append(2 * kStripe + 5000);
    EXPECT_EQ(WriteParity(file_).value(), sound_.size());
  }

  void Append(size_t bytes) {
    std::string more(bytes, '\0');
    for (char& byte : more) byte = static_cast<char>(random_.Next());
    std::ofstream(file_.path, std::ios::app) << more;
    sound_ += more;
  }
  std::string Contents() const {
    std::ifstream in(file_.path);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  const TempFolder folder_;
  FileWithParity file_{.path = folder_.path() / "file", .parity_path = folder_.path() / "parity"};
  Random random_{1};
  std::string sound_;
};

TEST_F(ParityFile, MendsABitInAnyPage) {
  for (size_t byte = 0; byte < sound_.size(); byte += kParityPageBytes - 1) {
    FlipBit(file_.path, 8 * byte + byte % 8);
    ASSERT_EQ(MendFromParity(file_)->mended_pages, 1U) << byte;
    ASSERT_TRUE(Contents() == sound_) << byte;
  }
  EXPECT_EQ(MendFromParity(file_)->mended_pages, 0U);
}

TEST_F(ParityFile, MendsAWholePageInEachStripe) {
  for (const size_t at : {size_t{0}, kStripe + 3 * kParityPageBytes, 2 * kStripe}) {
    std::fstream(file_.path).seekp(static_cast<std::streamoff>(at))
        << std::string(kParityPageBytes, '\0');
  }
  EXPECT_EQ(MendFromParity(file_)->mended_pages, 3U);
  EXPECT_TRUE(Contents() == sound_);
}

TEST_F(ParityFile, LeavesTwoDamagedPagesOfAStripeAsTheyAre) {
  FlipBit(file_.path, 0);
  FlipBit(file_.path, 8 * kParityPageBytes);
  const std::string damaged = Contents();
  EXPECT_EQ(MendFromParity(file_)->damaged_stripes, 1U);
  EXPECT_TRUE(Contents() == damaged);
}

TEST_F(ParityFile, DamagedParityChangesNothing) {
  for (uint64_t byte = 0; byte < std::filesystem::file_size(file_.parity_path); byte += 61) {
    FlipBit(file_.parity_path, 8 * byte);
    ASSERT_EQ(MendFromParity(file_)->uncovered_stripes, 1U) << byte;
    FlipBit(file_.parity_path, 8 * byte);
  }
  EXPECT_TRUE(Contents() == sound_);
}

TEST_F(ParityFile, IsIgnoredForAFileOfAnotherSize) {
  Append(1);
  FlipBit(file_.path, 0);
  EXPECT_EQ(MendFromParity(file_)->uncovered_stripes, 3U);
  EXPECT_FALSE(Contents() == sound_);
}

TEST_F(ParityFile, CoversAFileThatGrows) {
  file_.grows = true;
  const size_t covered = sound_.size();
  Append(kStripe);
  FlipBit(file_.path, 8 * (covered - 1));
  EXPECT_EQ(MendFromParity(file_)->mended_pages, 1U);
  ASSERT_TRUE(WriteParity(file_, covered).ok());
  FlipBit(file_.path, 0);
  FlipBit(file_.path, 8 * (sound_.size() - 1));
  EXPECT_EQ(MendFromParity(file_)->mended_pages, 2U);
  EXPECT_TRUE(Contents() == sound_);
}

}  // namespace
}  // namespace jangada::storage
