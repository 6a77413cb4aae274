// The pace of background writes: how fast one may write, who gives way, and that nobody waits for
// another thread to wake it.
#include "storage/rocks/db/pace_limiter.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>
#include <vector>

#include "tests/storage/store_fixture.h"

namespace jangada::storage {
namespace {

using rocksdb::Env;
using std::chrono::steady_clock;

constexpr int64_t kSecondNs = 1'000'000'000;

TEST(PaceLimiterTest, NothingIsWrittenFasterThanThePace) {
  PaceLimiter limiter(100 * kMiB);
  EXPECT_EQ(limiter.TakeTurn(50 * kMiB, Env::IO_HIGH, 7 * kSecondNs), kSecondNs / 2);
  EXPECT_EQ(limiter.TakeTurn(50 * kMiB, Env::IO_HIGH, 7 * kSecondNs), kSecondNs);
  // What was not used while nobody wrote is gone.
  EXPECT_EQ(limiter.TakeTurn(50 * kMiB, Env::IO_HIGH, 60 * kSecondNs), kSecondNs / 2);
}

TEST(PaceLimiterTest, ARequestLastsAsLongAsItsTurn) {
  PaceLimiter limiter(100 * kMiB);
  const auto began = steady_clock::now();
  limiter.Request(kMiB, Env::IO_HIGH, nullptr, rocksdb::RateLimiter::OpType::kWrite);
  EXPECT_GE(steady_clock::now() - began, std::chrono::milliseconds(9));
}

TEST(PaceLimiterTest, APortionIsAHundredthOfASecondsWorth) {
  EXPECT_EQ(PaceLimiter(50 * kMiB).GetSingleBurstBytes(), 50 * kMiB / 100);
  EXPECT_EQ(PaceLimiter(1).GetSingleBurstBytes(), 1);
}

TEST(PaceLimiterTest, ACompactionGivesWayWhileABufferIsWrittenOut) {
  PaceLimiter limiter(100 * kMiB);
  const int64_t flush_ns = limiter.TakeTurn(10 * kMiB, Env::IO_HIGH, kSecondNs);
  EXPECT_EQ(limiter.TakeTurn(kMiB, Env::IO_LOW, kSecondNs), kSecondNs / 10);
  // The flush did not wait for it.
  EXPECT_EQ(limiter.TakeTurn(10 * kMiB, Env::IO_HIGH, kSecondNs + flush_ns), flush_ns);
  EXPECT_EQ(limiter.TakeTurn(kMiB, Env::IO_LOW, 60 * kSecondNs), kSecondNs / 100);
}

/// With RocksDB's limiter such a burst now and then leaves one of both asleep for ever. Here a
/// thread that is asked for its last portion depends on no other.
TEST(PaceLimiterTest, ShortBurstsOfTwoThreadsAlwaysEnd) {
  PaceLimiter limiter(32 * kMiB);
  for (int round = 0; round < 20; ++round) {
    std::vector<std::thread> threads;
    for (const Env::IOPriority priority : {Env::IO_HIGH, Env::IO_LOW}) {
      threads.emplace_back([&limiter, priority, round] {
        for (int i = 0; i <= round % 3; ++i) {
          limiter.Request(64 << 10, priority, nullptr, rocksdb::RateLimiter::OpType::kWrite);
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
  EXPECT_EQ(limiter.GetTotalRequests(Env::IO_TOTAL), 2 * (7 * 1 + 7 * 2 + 6 * 3));
}

}  // namespace
}  // namespace jangada::storage
