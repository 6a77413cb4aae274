// DirectReadBuffer on a real file, in the working folder: /tmp may be a memory disk, which is never
// cold.
#include "storage/segments/direct_read_buffer.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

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

TEST_F(DirectReadBufferTest, TheOldestPiecesGiveWay) {
  ASSERT_TRUE(Load(1, 1000) && Load(1, 1000) && Load(1000, kFileBytes));
  EXPECT_EQ(Has(1, 99), 0U);
  EXPECT_EQ(Has(kFileBytes - kCapacity / 2, kCapacity), kCapacity / 2);
}

TEST_F(DirectReadBufferTest, AShortOrMissingFileIsLeftToTheUsualRead) {
  EXPECT_FALSE(Load(kFileBytes - 10, kFileBytes + 1));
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
    EXPECT_TRUE(Load(offset, offset + 1 + random.Below(kFileBytes / 2)));
  }
}

}  // namespace
}  // namespace jangada::storage
