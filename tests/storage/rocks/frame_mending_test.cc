// A flipped bit in a frame that a start must replay costs nothing, wherever a second checksum
// confirms its place.
#include "storage/segments/frame_mending.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "storage/disk/open_file.h"
#include "tests/storage/rocks/rocks_store_fixture.h"

namespace jangada::storage {
namespace {

std::string WithFlipped(std::string bytes, size_t bit) {
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
  return bytes;
}

TEST(FrameMending, TheCrcTellsWhereOneBitIsAndTwoAreNeverTakenForOne) {
  const std::string sound = "any bytes of a trailer";
  EXPECT_EQ(FindFlippedBit(sound, Crc32c(sound)), std::nullopt);
  for (size_t bit = 0; bit < 8 * sound.size(); ++bit) {
    const std::string damaged = WithFlipped(sound, bit);
    EXPECT_EQ(FindFlippedBit(damaged, Crc32c(sound)), bit);
    for (size_t other = 0; other < bit; ++other) {
      ASSERT_EQ(FindFlippedBit(WithFlipped(damaged, other), Crc32c(sound)), std::nullopt);
    }
  }
}

TEST(FrameMending, EveryBitOfAHeaderIsMended) {
  const std::string sound = EncodeFrameHeader({.salt = 7, .number = 3, .row_bytes = 99});
  for (size_t bit = 0; bit < 8 * sound.size(); ++bit) {
    EXPECT_EQ(EncodeFrameHeader(MendFrameHeader(WithFlipped(sound, bit)).value_or(FrameHeader())),
              sound);
  }
}

TEST(FrameMending, ATrailerIsMendedOnlyIfASecondCheckConfirmsTheBit) {
  const std::string sound = "checked, unchecked";
  const auto mend = [&sound](size_t bit) {
    return MendTrailer(WithFlipped(sound, bit), Crc32c(sound),
                       [](std::string_view bytes) { return bytes.starts_with("checked"); });
  };
  EXPECT_EQ(mend(3), sound);
  EXPECT_EQ(mend(8 * sound.size() - 1), std::nullopt);
}

/// A store as a crash leaves it: three frames, whose rows are in no table.
class FramesAfterACrash : public ::testing::Test {
 protected:
  static constexpr GroupId kWritten{7};

  FramesAfterACrash() {
    options_.keeps_parity = true;
    {
      RunningStore running(options_);
      for (const raft::Entry& entry : entries_) {
        EXPECT_TRUE(running.call().Append(kWritten, {entry}).ok());
      }
    }
    std::filesystem::remove(options_.path + "/ballast");
    std::filesystem::copy(options_.path, crashed_, std::filesystem::copy_options::recursive);
    for (const std::filesystem::path& file : FilesUnder(options_.path)) {
      const std::string bytes = ReadFromDevice(file).value();
      const size_t record = bytes.find(entries_[1].payload.view());
      if (file.extension() != ".seg" || record == std::string::npos) continue;
      segment_ = file;
      begin_ = bytes.rfind("JFRM", record);
      record_ = record;
      end_ = bytes.find("JFRM", record);
    }
  }

  /// Whether the start finds all. If not, it must say so.
  bool SurvivesFlip(size_t byte) {
    std::filesystem::remove_all(options_.path);
    std::filesystem::copy(crashed_, options_.path, std::filesystem::copy_options::recursive);
    FlipBit(segment_, 8 * byte + byte % 8);
    RunningStore running(options_);
    if (running.store().may_have_lost_groups()) return false;
    EXPECT_FALSE(running.call().Reload(kWritten).value().damaged) << byte;
    EXPECT_TRUE(running.call().Read(kWritten, {1, 3}).value() == entries_) << byte;
    return true;
  }

  const TempFolder folder_;
  RocksOptions options_ = SmallOptions(folder_.path());
  const std::filesystem::path crashed_ = folder_.path() / "crashed";
  const std::vector<raft::Entry> entries_ = MakeEntries(1, 3, 3, 0);
  std::filesystem::path segment_;
  // Places in the frame of the second entry.
  size_t begin_ = 0;
  size_t record_ = 0;
  size_t end_ = 0;
};

TEST_F(FramesAfterACrash, ABitInAHeaderOrInTheRowOfAnEntryCostsNothing) {
  ASSERT_FALSE(segment_.empty());
  for (size_t byte = begin_; byte < begin_ + kFrameHeaderSize; byte += 9) {
    EXPECT_TRUE(SurvivesFlip(byte)) << byte - begin_;
  }
  constexpr size_t kBeforeRecord = 45;  // the row's kind, family, lengths, key and header
  for (size_t byte = record_ - kBeforeRecord; byte < end_; byte += byte < record_ ? 4 : 31) {
    EXPECT_TRUE(SurvivesFlip(byte)) << byte - begin_;
  }
}

TEST_F(FramesAfterACrash, ABitThatNoSecondChecksumConfirmsIsReportedAsALoss) {
  EXPECT_FALSE(SurvivesFlip(begin_ + kFrameHeaderSize));  // the batch's sequence number
}

}  // namespace
}  // namespace jangada::storage
