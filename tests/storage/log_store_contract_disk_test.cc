// What every LogStore promises of a disk that is full, whoever filled it: it starts, serves, votes
// and deletes, what is deleted gives room back, and it does not change its mind with every byte.
// Each kind of store has a small disk of its own here; the real one's is a file system that the
// test mounts.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <thread>

#include "tests/own_file_system.h"
#include "tests/storage/log_store_contract.h"

namespace jangada::storage {
namespace {

constexpr int kDiskMiB = 96;
constexpr size_t kRecordBytes = 300'000;
constexpr std::chrono::seconds kPatience{60};

/// One store on a disk that others fill.
class DiskSubject {
 public:
  virtual ~DiskSubject() = default;
  virtual LogStore& store() = 0;
  virtual void Restart() = 0;
  /// Others take room, or give it back, until so much is left beside what the store has taken.
  virtual void LeaveFree(int64_t bytes) = 0;
};

class MemOnDisk final : public DiskSubject {
 public:
  explicit MemOnDisk(const OwnFileSystem&) { LeaveFree(kDiskMiB * kMiB); }
  LogStore& store() override { return store_; }
  void Restart() override {}
  void LeaveFree(int64_t bytes) override { store_.SetDisk(kDiskMiB * kMiB, bytes); }

 private:
  ThreadExecutor disk_{"disk"};
  MemLogStore store_{disk_};
};

class RocksOnDisk final : public DiskSubject {
 public:
  explicit RocksOnDisk(OwnFileSystem& disk) : disk_(disk) { Start(); }
  ~RocksOnDisk() override { Stop(); }
  LogStore& store() override { return *store_; }
  void Restart() override {
    Stop();
    Start();
  }
  void LeaveFree(int64_t bytes) override { disk_.FillTo(bytes); }

 private:
  void Start() {
    writer_ = std::make_unique<ThreadExecutor>("writer");
    RocksOptions options;
    options.path = disk_.path() / "store";
    store_ = RocksLogStore::Open(options, *writer_).value();
  }
  void Stop() {
    writer_->Stop();
    store_.reset();
    writer_.reset();
  }

  OwnFileSystem& disk_;
  std::unique_ptr<ThreadExecutor> writer_;
  std::unique_ptr<RocksLogStore> store_;
};

template <class T>
class LogStoreDiskContract : public ::testing::Test {
 protected:
  void SetUp() override {
    SKIP_WITHOUT_OWN_FILE_SYSTEM(disk_);
    subject_ = std::make_unique<T>(disk_);
  }

  LogStore& store() { return subject_->store(); }
  Caller call() { return Caller(store(), shard_); }
  void Restart() { subject_->Restart(); }
  void LeaveFree(int64_t bytes) { subject_->LeaveFree(bytes); }

  /// Entries of one record each, always the same one.
  Status Append(GroupId group, raft::Index first, raft::Index count, const Bytes& record) {
    std::vector<raft::Entry> entries;
    for (raft::Index index = first; index < first + count; ++index) {
      const int64_t offset = static_cast<int64_t>(index) - 1;
      entries.push_back({index, 1, raft::EntryType::kRecords, offset, 1, record});
    }
    return call().Append(group, std::move(entries));
  }
  Status AppendOne(GroupId group, raft::Index index) { return Append(group, index, 1, record_); }
  Status Vote(GroupId group, raft::Term term) {
    GroupWrite write{group};
    write.hard_state = raft::HardState{term, NodeId(1)};
    return call().Persist(std::move(write));
  }
  /// Records of kGroup, as many as the store takes; kOther has one. The last index.
  raft::Index FillByRecords(size_t record_bytes = kRecordBytes) {
    EXPECT_TRUE(AppendOne(kOther, 1).ok());
    const Bytes record = MakeBatch(1, record_bytes, 0);
    const raft::Index in_one_write = kRecordBytes / record_bytes;
    raft::Index last = 0;
    const auto takes_more = [&] {
      const Status appended = Append(kGroup, last + 1, in_one_write, record);
      EXPECT_TRUE(appended.ok() || appended.error().code == ErrorCode::kDiskFull)
          << appended.error();
      return appended.ok();
    };
    // What is being written out lies on the disk twice for a while, so a refusal may pass.
    constexpr std::chrono::seconds kForGood{1};
    while (Eventually(takes_more, kForGood)) last += in_one_write;
    // Small ones take half as much again, and room to sort them in.
    const int64_t part = record_bytes == kRecordBytes ? 2 : 4;
    EXPECT_GT(last * record_bytes, kDiskMiB * kMiB / part) << "most of the disk is for records";
    return last;
  }
  /// Whether the store comes to take some MB of records again, from the index `first` on. A refusal
  /// may pass here too: what a compaction keeps lies on the disk twice until it ends.
  bool TakesRecordsAgain(GroupId group, raft::Index first) {
    constexpr raft::Index kRecords = 10;
    for (raft::Index index = first; index < first + kRecords; ++index) {
      const auto takes_it = [&] {
        return store().usage().accepts_produce && AppendOne(group, index).ok();
      };
      if (!Eventually(takes_it)) return false;
    }
    return true;
  }
  bool Eventually(const std::function<bool()>& holds, std::chrono::seconds patience = kPatience) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (!holds()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    return true;
  }

 private:
  const Bytes record_ = MakeBatch(1, kRecordBytes, 0);
  OwnFileSystem disk_{kDiskMiB};
  ThreadExecutor shard_{"shard"};
  std::unique_ptr<DiskSubject> subject_;
};

using StoresOnDisk = ::testing::Types<MemOnDisk, RocksOnDisk>;
TYPED_TEST_SUITE(LogStoreDiskContract, StoresOnDisk);

TYPED_TEST(LogStoreDiskContract, AStoreThatOthersLeftNoByteStartsServesAndVotes) {
  constexpr raft::Index kLast = 50;
  for (raft::Index index = 1; index <= kLast; ++index) {
    ASSERT_TRUE(this->AppendOne(kGroup, index).ok());
  }
  this->Restart();  // a buffer that is being written out just then would end the store
  this->LeaveFree(0);
  for (raft::Term term = 2; term <= 4; ++term) {
    ASSERT_TRUE(this->Vote(kGroup, term).ok());
    this->Restart();
    const auto states = this->store().Load().value();
    ASSERT_EQ(states.size(), 1U);
    EXPECT_EQ(states.front().last, (raft::Position{kLast, 1}));
    EXPECT_EQ(states.front().hard_state, (raft::HardState{term, NodeId(1)}));
    EXPECT_FALSE(states.front().damaged);
    EXPECT_FALSE(this->store().may_have_lost_groups());
    EXPECT_EQ(this->call().Read(kGroup, {1, kLast})->size(), kLast);
    EXPECT_FALSE(this->store().usage().accepts_produce);
    EXPECT_EQ(this->AppendOne(kGroup, kLast + 1).error().code, ErrorCode::kDiskFull);
  }
  this->LeaveFree(kDiskMiB / 2 * kMiB);
  EXPECT_TRUE(this->AppendOne(kGroup, kLast + 1).ok());
}

TYPED_TEST(LogStoreDiskContract, WhatRecordsHaveFilledAnErasureGivesBack) {
  const raft::Index last = this->FillByRecords();
  this->Restart();
  EXPECT_EQ(this->call().Read(kGroup, {last, last})->size(), 1U);
  GroupWrite erase{kGroup};
  erase.erase = true;
  ASSERT_TRUE(this->call().Persist(std::move(erase)).ok());
  EXPECT_TRUE(this->TakesRecordsAgain(kOther, 2));
}

TYPED_TEST(LogStoreDiskContract, WhatRecordsHaveFilledATrimGivesBack) {
  const raft::Index last = this->FillByRecords();
  this->Restart();
  GroupWrite trim{kGroup};
  trim.checkpoint = CheckpointAt({last, 1}, static_cast<int64_t>(last));
  trim.trim_below = last - 50;
  ASSERT_TRUE(this->call().Persist(std::move(trim)).ok());
  EXPECT_TRUE(this->TakesRecordsAgain(kGroup, last + 1));
  EXPECT_EQ(this->call().Read(kGroup, {last - 50, last + 1})->size(), 52U);
}

/// Small ones lie among the keys, which are written anew when some of them go.
TYPED_TEST(LogStoreDiskContract, WhatSmallRecordsHaveFilledATrimGivesBack) {
  const raft::Index last = this->FillByRecords(/*record_bytes=*/200);
  this->Restart();
  GroupWrite trim{kGroup};
  trim.checkpoint = CheckpointAt({last, 1}, static_cast<int64_t>(last));
  trim.trim_below = last / 2;
  ASSERT_TRUE(this->call().Persist(std::move(trim)).ok());
  EXPECT_TRUE(this->TakesRecordsAgain(kGroup, last + 1));
  EXPECT_EQ(this->call().Read(kGroup, {last / 2, last / 2 + 9})->size(), 10U);
}

TYPED_TEST(LogStoreDiskContract, OnceItRefusesItTakesRecordsAgainOnlyAGoodDealAboveTheLimit) {
  const auto free = [this] { return this->store().usage().disk_free_bytes; };
  const auto leave = [&](int64_t bytes) {
    const int64_t before = free();
    this->LeaveFree(bytes);
    ASSERT_TRUE(this->Eventually([&] { return free() != before; }));
  };
  // Down to the limit, in steps; the last one goes to and fro.
  constexpr int64_t kStep = 1 * kMiB;
  int64_t left = 16 * kMiB;
  ASSERT_NO_FATAL_FAILURE(leave(left));
  ASSERT_TRUE(this->store().usage().accepts_produce);
  while (left > 0 && this->store().usage().accepts_produce) {
    left -= kStep;
    ASSERT_NO_FATAL_FAILURE(leave(left));
  }
  ASSERT_GT(left, 0) << "it never refuses";
  for (int swing = 0; swing < 2; ++swing) {
    ASSERT_NO_FATAL_FAILURE(leave(left + kStep));
    EXPECT_FALSE(this->store().usage().accepts_produce) << "it had refused with little less";
    ASSERT_NO_FATAL_FAILURE(leave(left));
    EXPECT_FALSE(this->store().usage().accepts_produce);
  }
  this->LeaveFree(2 * left);
  EXPECT_TRUE(this->Eventually([this] { return this->store().usage().accepts_produce; }));
}

}  // namespace
}  // namespace jangada::storage
