// A log whose disk hangs holds nobody up, and loses nothing that there is room for.
#include "server/node/process/async_logger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/logger.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <vector>

namespace jangada::server {
namespace {

using std::chrono::steady_clock;
using ::testing::ElementsAre;

/// A disk that hangs when it is told to.
class Disk final : public spdlog::sinks::sink {
 public:
  void log(const spdlog::details::log_msg& line) override {
    std::unique_lock lock(mutex_);
    was_called = true;
    was_called.notify_all();
    works_again_.wait(lock, [this] { return !hangs_; });
    lines_.emplace_back(line.payload.data(), line.payload.size());
    written_.notify_all();
  }
  void flush() override { ++flushes; }
  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}

  void Hang(bool hangs) {
    const std::lock_guard lock(mutex_);
    hangs_ = hangs;
    works_again_.notify_all();
  }
  std::vector<std::string> lines() {
    const std::lock_guard lock(mutex_);
    return lines_;
  }
  std::vector<std::string> AwaitLines(size_t count) {
    std::unique_lock lock(mutex_);
    written_.wait_for(lock, std::chrono::seconds(60), [&] { return lines_.size() >= count; });
    return lines_;
  }

  std::atomic<size_t> flushes = 0;
  std::atomic<bool> was_called = false;

 private:
  std::mutex mutex_;
  std::condition_variable works_again_;
  std::condition_variable written_;
  bool hangs_ = false;
  std::vector<std::string> lines_;
};

class AsyncLoggerTest : public ::testing::Test {
 protected:
  std::shared_ptr<Disk> disk_ = std::make_shared<Disk>();
  spdlog::logger log_{"test", std::make_shared<AsyncLogger>(disk_)};
  /// Never takes a busy machine for a hung disk.
  spdlog::logger patient_log_{"test", std::make_shared<AsyncLogger>(disk_, std::chrono::hours(1))};
};

TEST_F(AsyncLoggerTest, ALineIsWrittenWhenTheCallReturns) {
  for (int i = 0; i < 100; ++i) {
    patient_log_.info("line {}", i);
    ASSERT_EQ(disk_->lines().size(), static_cast<size_t>(i) + 1);
  }
}

TEST_F(AsyncLoggerTest, AFloodIsWrittenInBatchesAndAWarningWaitsForIt) {
  for (int i = 0; i < 30'000; ++i) patient_log_.info("line {}", i);
  patient_log_.warn("last");
  const std::vector<std::string> lines = disk_->lines();
  ASSERT_EQ(lines.size(), 30'001u);
  EXPECT_EQ(lines.back(), "last");
  EXPECT_LT(disk_->flushes, 10'000u);
}

TEST_F(AsyncLoggerTest, TheEndOfAFloodIsWrittenUnasked) {
  for (int i = 0; i < 1'000; ++i) log_.info("line {}", i);
  EXPECT_EQ(disk_->AwaitLines(1'000).size(), 1'000u);
}

TEST_F(AsyncLoggerTest, ADiskThatHangsHoldsNobodyUpAndGetsItsLinesLater) {
  disk_->Hang(true);
  int waits = 0;
  for (int i = 0; i < 1'000; ++i) {
    const auto began = steady_clock::now();
    log_.info("line {}", i);
    waits += steady_clock::now() - began >= AsyncLogger::kDefaultPatience ? 1 : 0;
  }
  log_.flush();
  EXPECT_LT(waits, 50) << "not a wait for each line";
  EXPECT_TRUE(disk_->lines().empty());
  disk_->Hang(false);
  const std::vector<std::string> lines = disk_->AwaitLines(1'000);
  ASSERT_EQ(lines.size(), 1'000u);
  EXPECT_EQ(lines.front(), "line 0");
  EXPECT_EQ(lines.back(), "line 999");
}

TEST_F(AsyncLoggerTest, WhatThereIsNoRoomForIsCounted) {
  disk_->Hang(true);
  log_.info("first");
  disk_->was_called.wait(false);  // the thread hangs with that line, and the others wait
  for (int i = 0; i < 10'007; ++i) log_.info("line");
  disk_->Hang(false);
  const std::vector<std::string> lines = disk_->AwaitLines(10'002);
  ASSERT_EQ(lines.size(), 10'002u);
  EXPECT_THAT(lines.back(), ::testing::HasSubstr("lines are lost count=7"));
}

TEST_F(AsyncLoggerTest, TheEndWaitsForADiskThatHangsOnlyForAMoment) {
  disk_->Hang(true);
  {
    spdlog::logger other("other", std::make_shared<AsyncLogger>(disk_));
    other.info("late");
  }
  disk_->Hang(false);
  EXPECT_THAT(disk_->AwaitLines(1), ElementsAre("late"));
}

}  // namespace
}  // namespace jangada::server
