// DirectReadBuffer on a real file, in the working folder: /tmp may be a memory disk, which is never
// cold.
#include "storage/segments/direct_read_buffer.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

#include "base/random.h"

namespace jangada::storage {
namespace {

constexpr uint64_t kSegment = 7;
constexpr size_t kCapacity = 2 << 20;
constexpr size_t kFileBytes = 3 * kCapacity + 123;

class DirectReadBufferTest : public ::testing::Test {
 protected:
  void SetUp() override {
    Random random(1);
    for (char& byte : bytes_) byte = static_cast<char>(random.Next());
    ASSERT_EQ(::write(file_, bytes_.data(), kFileBytes), std::ssize(bytes_));
    ASSERT_EQ(::fsync(file_), 0);
    ::posix_fadvise(file_, 0, 0, POSIX_FADV_DONTNEED);
    ::posix_fadvise(file_, 0, 0, POSIX_FADV_RANDOM);
  }
  ~DirectReadBufferTest() override {
    ::close(file_);
    ::unlink(path_.c_str());
  }

  bool Load(uint64_t offset, uint64_t end) {
    const SegmentRange range{kSegment, offset, end};
    return buffer_.Load(path_, {&range, 1});
  }
  /// How many bytes it has there; they must be the file's.
  size_t Has(uint64_t offset, size_t wanted, uint64_t segment = kSegment) {
    std::string read(wanted, '\0');
    read.resize(buffer_.Copy(segment, offset, read));
    EXPECT_TRUE(read == bytes_.substr(offset, read.size())) << offset;
    return read.size();
  }

  std::string path_ = "direct-read-XXXXXX";
  const int file_ = ::mkstemp(path_.data());
  std::string bytes_ = std::string(kFileBytes, '\0');
  DirectReadBuffer buffer_{kCapacity};
};

TEST_F(DirectReadBufferTest, ItHasTheRangesAndNothingOfTheirBlocksBeside) {
  ASSERT_TRUE(Load(5000, 905'000) && Load(kFileBytes - 10, kFileBytes));
  EXPECT_EQ(Has(5000, 1'000'000), 900'000U);
  EXPECT_EQ(Has(6001, 99), 99U);
  EXPECT_EQ(Has(kFileBytes - 10, 99), 10U);
  EXPECT_EQ(Has(4999, 99) + Has(905'000, 99), 0U);
  EXPECT_EQ(Has(5000, 99, kSegment - 1) + Has(5000, 99, kSegment + 1), 0U);
}

TEST_F(DirectReadBufferTest, WhatThePageCacheHoldsIsNotReadAgain) {
  ASSERT_EQ(::pread(file_, bytes_.data(), 8192, 0), 8192);
  ASSERT_TRUE(Load(0, 8192));
  EXPECT_EQ(Has(0, 8192), 0U);
}

TEST_F(DirectReadBufferTest, TheOldestPiecesGiveWayOnceTheyAreReadOrAbandoned) {
  ASSERT_TRUE(Load(0, 4096) && Load(0, 4096) && Load(4096, kCapacity - 4096));
  EXPECT_FALSE(Load(kCapacity, kCapacity + 8192));
  EXPECT_EQ(Has(0, 4096), 4096U);
  EXPECT_TRUE(Load(kCapacity, kCapacity + 8192));
  EXPECT_EQ(Has(0, 4096), 0U);
  EXPECT_FALSE(Load(2 * kCapacity, 2 * kCapacity + 1));
  buffer_.ReleaseIfIdle();
  EXPECT_TRUE(Load(2 * kCapacity, 2 * kCapacity + 1));
  EXPECT_EQ(Has(kCapacity, 8192), 8192U);
}

TEST_F(DirectReadBufferTest, SegmentFilesReadWhatWasPreloadedUntilTheSegmentIsRetired) {
  const std::string folder = path_ + ".segments";
  std::filesystem::create_directory(folder);
  std::filesystem::rename(path_, folder + "/000000000007.seg");
  const auto files = SegmentFiles::Open(folder).value();
  const SegmentRange range{kSegment, 100, 50'000};
  EXPECT_TRUE(files->Preload({&range, 1}));
  EXPECT_TRUE(files->Punch(kSegment, 0, 40'960).ok());  // so these come from the ring
  std::string read(90'000, '\0');
  EXPECT_EQ(files->Read(kSegment, 100, read).value(), read.size());
  EXPECT_TRUE(read == bytes_.substr(100, read.size()));
  EXPECT_TRUE(files->Retire(kSegment, /*keep_as_spare=*/true).ok());
  EXPECT_EQ(files->Read(kSegment, 100, read).value(), 0U);
  std::filesystem::remove_all(folder);
}

TEST_F(DirectReadBufferTest, PiecesThatTheirReaderHasPassedGiveWay) {
  ASSERT_TRUE(Load(0, kCapacity));
  EXPECT_EQ(Has(kCapacity - 1, 1), 1U);
  EXPECT_TRUE(Load(kCapacity, 2 * kCapacity));
  buffer_.ReleaseIfIdle();
  EXPECT_FALSE(Load(0, kFileBytes)) << "but not to their own Load";
  EXPECT_EQ(Has(0, kFileBytes), kCapacity);
}

TEST_F(DirectReadBufferTest, AShortOrMissingFileIsLeftToTheUsualRead) {
  EXPECT_TRUE(Load(kFileBytes - 10, kFileBytes + 1));
  EXPECT_EQ(Has(kFileBytes - 10, 1), 0U);
  ::unlink(path_.c_str());
  EXPECT_FALSE(Load(0, 10));
}

TEST_F(DirectReadBufferTest, ItEmptiesOnlyAfterAWholeIdlePeriod) {
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(Load(0, 10));
    buffer_.ReleaseIfIdle();
    EXPECT_EQ(Has(0, 10), 10U);
    buffer_.ReleaseIfIdle();
    EXPECT_EQ(Has(0, 10), 0U);
  }
}

TEST_F(DirectReadBufferTest, AReaderNeverSeesBytesThatAreBeingReplaced) {
  const std::jthread reader([this](const std::stop_token& stop) {
    for (Random random(2); !stop.stop_requested();) Has(random.Below(kFileBytes), 100'000);
  });
  Random random(3);
  for (int i = 0; i < 100; ++i) {
    const uint64_t offset = random.Below(kFileBytes / 2);
    EXPECT_TRUE(Load(offset, offset + 1 + random.Below(kCapacity / 2)));
    buffer_.ReleaseIfIdle();
  }
}

}  // namespace
}  // namespace jangada::storage
