// The parts of a replica that can be looked at alone: fates of proposals, read barriers, the state
// in a checkpoint, trims, the queue of writes, and what is let in from other nodes.
#include <gtest/gtest.h>

#include <optional>

#include "server/partition/fetch_waiters.h"
#include "server/replication/checkpoint_state.h"
#include "server/replication/log_reader.h"
#include "server/replication/message_check.h"
#include "server/replication/pending_proposals.h"
#include "server/replication/read_barriers.h"
#include "server/replication/trim.h"
#include "server/replication/write_queue.h"
#include "storage/entry_cache.h"
#include "tests/server/partition/virtual_world.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

using testing::VirtualExecutor;
using testing::VirtualWorld;

// ---- read barriers ----

TEST(ReadBarriersTest, ReadsWaitForTheGrantedIndexToBeApplied) {
  ReadBarriers reads;
  int done = 0;
  for (int i = 0; i < 3; ++i)
    reads.Add([&](const Status& status) { done += status.ok() ? 1 : 100; });
  ASSERT_TRUE(reads.HasUnasked());
  reads.Asked(7);
  EXPECT_FALSE(reads.HasUnasked());
  reads.OnGrant({.read_id = 6, .granted = true, .index = 1}, 10);  // another round
  EXPECT_EQ(done, 0);
  reads.OnGrant({.read_id = 7, .granted = true, .index = 12}, 10);
  reads.OnApplied(11);
  EXPECT_EQ(done, 0);
  reads.OnApplied(12);
  EXPECT_EQ(done, 3);
}

TEST(ReadBarriersTest, RefusedGrantReadsNothing) {
  ReadBarriers reads;
  std::optional<Status> answer;
  reads.Add([&](const Status& status) { answer = status; });
  reads.Asked(1);
  reads.OnGrant({.read_id = 1, .granted = false, .index = 0}, 10);
  EXPECT_EQ(answer->error().code, ErrorCode::kNotLeader);
}

TEST(ReadBarriersTest, FailAllEndsEveryReadOnce) {
  ReadBarriers reads;
  int failed = 0;
  const auto count = [&](const Status& status) { failed += status.ok() ? 100 : 1; };
  reads.Add(count);
  reads.Asked(1);
  reads.Add(count);
  reads.Asked(2);
  reads.OnGrant({.read_id = 2, .granted = true, .index = 50}, 10);
  reads.Add(count);
  reads.FailAll({ErrorCode::kShuttingDown, "bye"});
  EXPECT_EQ(failed, 3);
}

// ---- the state in a checkpoint ----

CheckpointState SomeState() {
  CheckpointState contents;
  contents.base.meta.last = {10, 2};
  contents.base.meta.membership = {
      3, {.voters = {NodeId(1), NodeId(2)}, .outgoing = {}, .learners = {}}};
  contents.base.next_offset = 100;
  contents.applied = {50, 4};
  contents.next_offset = 140;
  contents.machine = Bytes(std::string("machine"));
  return contents;
}

TEST(CheckpointStateTest, EncodedStateComesBackWhole) {
  EXPECT_EQ(DecodeCheckpointState(EncodeCheckpointState(SomeState())).value(), SomeState());
}

TEST(CheckpointStateTest, ForeignBytesAreRefused) {
  const Bytes bytes = EncodeCheckpointState(SomeState());
  const size_t machine_size = SomeState().machine.size();
  for (size_t length = 0; length < bytes.size() - machine_size; ++length) {
    EXPECT_FALSE(DecodeCheckpointState(bytes.Slice(0, length)).ok()) << length;
  }
  EXPECT_EQ(DecodeCheckpointState(Bytes(std::string("\x09zzz"))).error().code,
            ErrorCode::kUnsupportedVersion);
  CheckpointState backwards = SomeState();
  backwards.applied.index = 9;  // before the log begins
  EXPECT_FALSE(DecodeCheckpointState(EncodeCheckpointState(backwards)).ok());
}

// ---- trims ----

const std::vector<storage::SparseRow> kRows = {
    {.base_offset = 0, .index = 2, .max_timestamp_ms = 1, .bytes_before = 0},
    {.base_offset = 40, .index = 12, .max_timestamp_ms = 2, .bytes_before = 100},
    {.base_offset = 80, .index = 22, .max_timestamp_ms = 3, .bytes_before = 200}};

TEST(TrimTest, TrimsToTheRowThatHoldsTheLogStart) {
  EXPECT_EQ(ChooseTrim(kRows, {1, 100, 79, 120}), (TrimPoint{12, 40}));
  EXPECT_EQ(ChooseTrim(kRows, {1, 100, 80, 120}), (TrimPoint{22, 80}));
}

TEST(TrimTest, NeverTrimsWhatIsNotApplied) {
  EXPECT_EQ(ChooseTrim(kRows, {1, 15, 90, 120}), (TrimPoint{12, 40}));
  EXPECT_EQ(ChooseTrim(kRows, {1, 21, 90, 120}), (TrimPoint{22, 80}));  // keeps the entry after it
  EXPECT_EQ(ChooseTrim(kRows, {1, 5, 90, 120}), (TrimPoint{2, 0}));
}

TEST(TrimTest, NothingToTrimIsNoTrim) {
  EXPECT_EQ(ChooseTrim(kRows, {2, 100, 39, 120}), std::nullopt);
  EXPECT_EQ(ChooseTrim(kRows, {22, 100, 99, 120}), std::nullopt);
  EXPECT_EQ(ChooseTrim({}, {1, 100, 5, 120}), std::nullopt);
}

TEST(TrimTest, WhenEveryRecordIsGoneAllAppliedEntriesGo) {
  EXPECT_EQ(ChooseTrim(kRows, {1, 30, 120, 120}), (TrimPoint{31, 120}));
}

TEST(TrimTest, LogOfCommandsKeepsItsLastOnes) {
  EXPECT_EQ(ChooseTrim({}, {1, kKeptCommands, 0, 0}), std::nullopt);
  EXPECT_EQ(ChooseTrim({}, {1, kKeptCommands + 50, 0, 0}), (TrimPoint{51, 0}));
}

// ---- writes ----

class WriteQueueTest : public ::testing::Test {
 protected:
  static raft::Entry EntryAt(raft::Index index, raft::Term term) {
    return {index, term, raft::EntryType::kNoop, 0, 0, {}};
  }
  static raft::Entry RecordsAt(raft::Index index) {
    return {index, 1, raft::EntryType::kRecords, 0, 1, Bytes(std::string("some"))};
  }
  void Push(std::vector<raft::Entry> entries, int tag) {
    storage::GroupWrite write;
    write.entries = std::move(entries);
    queue_.Push(std::move(write), [this, tag] { done_.push_back(tag); });
  }
  raft::Position LastOnDisk() {
    const auto groups = store_.Load().value();
    return groups.empty() ? raft::Position{} : groups[0].last;
  }

  VirtualWorld world_;
  VirtualExecutor executor_{world_};
  VirtualExecutor disk_{world_, 1000};
  storage::MemLogStore store_{disk_};
  std::vector<Error> errors_;
  WriteBacklog backlog_{1'000};
  WriteQueue queue_{GroupId(1), executor_, store_, backlog_,
                    [this](const Error& error) { errors_.push_back(error); }};
  std::vector<int> done_;
};

TEST_F(WriteQueueTest, WritesEndInOrderAndTruncationsAmongThemHold) {
  Push({EntryAt(1, 1), EntryAt(2, 1)}, 1);
  Push({EntryAt(3, 1), EntryAt(4, 1)}, 2);
  Push({EntryAt(3, 2)}, 3);  // truncates what the one before brought
  Push({EntryAt(4, 2)}, 4);
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{1, 2, 3, 4}));
  EXPECT_EQ(LastOnDisk(), (raft::Position{4, 2}));
  EXPECT_TRUE(queue_.idle());
}

TEST_F(WriteQueueTest, ATruncationHoldsAmongWritesThatLeaveAsOne) {
  storage::GroupWrite vote;
  vote.hard_state = raft::HardState{2, NodeId(1)};
  queue_.Push(std::move(vote), {});  // it is in flight alone, so the others gather
  Push({EntryAt(1, 1), EntryAt(2, 1), EntryAt(3, 1)}, 1);
  Push({EntryAt(2, 2)}, 2);
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{1, 2}));
  EXPECT_EQ(LastOnDisk(), (raft::Position{2, 2}));
}

TEST_F(WriteQueueTest, TheBacklogIsWhatIsNeitherWrittenNorForgotten) {
  const size_t one = RecordsAt(1).size();
  for (int i = 1; i <= 4; ++i) Push({RecordsAt(static_cast<raft::Index>(i))}, i);
  EXPECT_EQ(backlog_.bytes(), 4 * one);
  world_.RunFor(10'000);
  EXPECT_EQ(backlog_.bytes(), 0u);
  Push({RecordsAt(5)}, 5);
  Push({RecordsAt(5)}, 6);  // truncates the other
  queue_.Reset();
  EXPECT_EQ(backlog_.bytes(), 0u);
  {
    WriteQueue other(GroupId(2), executor_, store_, backlog_, [](const Error&) {});
    storage::GroupWrite write;
    write.entries = {RecordsAt(1)};
    other.Push(std::move(write), {});
    EXPECT_EQ(backlog_.bytes(), one);
  }
  EXPECT_EQ(backlog_.bytes(), 0u);
}

TEST_F(WriteQueueTest, WriteOfMoreThanEntriesWaitsItsTurn) {
  Push({EntryAt(1, 1)}, 1);
  Push({EntryAt(2, 1)}, 2);  // waits, so what follows could join it
  storage::GroupWrite machine;
  machine.checkpoint.emplace();
  machine.checkpoint->meta.last = {2, 1};
  queue_.Push(std::move(machine), [this] { done_.push_back(3); });
  Push({EntryAt(3, 1)}, 4);
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{1, 2, 3, 4}));
  EXPECT_EQ(LastOnDisk(), (raft::Position{3, 1}));
  ASSERT_TRUE(store_.Load()->at(0).checkpoint.has_value());
  EXPECT_EQ(store_.Load()->at(0).checkpoint->meta.last, (raft::Position{2, 1}));
}

TEST_F(WriteQueueTest, NothingIsWrittenBehindRecordsForWhichThereIsNoRoomButAnErasure) {
  store_.SetFull(true);
  Push({RecordsAt(1)}, 1);
  Push({EntryAt(2, 1)}, 2);
  world_.RunFor(5'000'000);
  EXPECT_TRUE(done_.empty());
  EXPECT_TRUE(queue_.failed());
  ASSERT_EQ(errors_.size(), 1u);
  EXPECT_EQ(errors_[0].code, ErrorCode::kDiskFull);

  queue_.Reset();
  Push({RecordsAt(1)}, 3);
  storage::GroupWrite erasure;
  erasure.erase = true;
  queue_.Push(std::move(erasure), [this] { done_.push_back(4); });
  world_.RunFor(5'000'000);
  EXPECT_EQ(done_, (std::vector{4}));
  EXPECT_EQ(errors_.size(), 1u);
}

TEST_F(WriteQueueTest, AnAppendThatFitsIsNotWrittenBehindOneThatWasRefused) {
  Push({EntryAt(1, 1), EntryAt(2, 1)}, 1);
  world_.RunFor(10'000);
  store_.FailNextSync({ErrorCode::kDiskFull, "full for a moment"});
  Push({EntryAt(2, 2)}, 2);
  Push({EntryAt(3, 2)}, 3);  // would join the entry of term 1
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{1}));
  EXPECT_EQ(errors_.size(), 1u);
  EXPECT_EQ(LastOnDisk(), (raft::Position{2, 1}));

  queue_.Reset();
  for (int i = 2; i <= 200; ++i) Push({EntryAt(static_cast<raft::Index>(i), 2)}, i);
  world_.RunFor(1'000'000);
  EXPECT_EQ(done_.size(), 200u);
  EXPECT_TRUE(std::ranges::is_sorted(done_));
  EXPECT_EQ(LastOnDisk(), (raft::Position{200, 2}));
}

TEST_F(WriteQueueTest, OfMergedHardStatesTheNewestIsWritten) {
  Push({EntryAt(1, 1)}, 1);  // the next two wait behind it
  queue_.Push({.hard_state = raft::HardState{2, {}}}, [this] { done_.push_back(2); });
  queue_.Push({.hard_state = raft::HardState{3, NodeId(2)}}, [this] { done_.push_back(3); });
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{1, 2, 3}));
  EXPECT_EQ(store_.Load()->at(0).hard_state, (raft::HardState{3, NodeId(2)}));
}

TEST_F(WriteQueueTest, AMarkOfDamageSurvivesAMerge) {
  Push({EntryAt(1, 1)}, 1);
  Push({EntryAt(2, 1)}, 2);
  queue_.Push({.entries = {EntryAt(3, 1)}, .marks_damaged = true}, [this] { done_.push_back(3); });
  world_.RunFor(5'000'000);
  EXPECT_EQ(done_, (std::vector{1, 2, 3}));
  EXPECT_TRUE(store_.Load()->at(0).damaged);
}

TEST_F(WriteQueueTest, CallbackThatOwnsTheQueueIsForgottenOnceTheQueueIsDoneWithIt) {
  const auto on_error = [](const Error&) {};
  auto queue = std::make_shared<WriteQueue>(GroupId(2), executor_, store_, backlog_, on_error);
  WriteQueue& the_queue = *queue;
  const std::weak_ptr<WriteQueue> alive = queue;
  storage::GroupWrite erasure;
  erasure.erase = true;
  the_queue.Push(std::move(erasure), [owner = std::move(queue)] {});
  the_queue.Reset();
  EXPECT_FALSE(alive.expired());
  EXPECT_TRUE(the_queue.idle());
  world_.RunFor(10'000);
  EXPECT_TRUE(alive.expired());
}

TEST_F(WriteQueueTest, FullDiskTakesWhatAGroupLivesBy) {
  store_.SetFull(true);
  Push({EntryAt(1, 1)}, 1);
  world_.RunFor(5'000'000);
  EXPECT_EQ(done_, (std::vector{1}));
}

TEST_F(WriteQueueTest, AnyOtherErrorIsFinal) {
  store_.FailNextSync({ErrorCode::kIoError, "sync failed"});
  Push({EntryAt(1, 1)}, 1);
  Push({EntryAt(2, 1)}, 2);
  world_.RunFor(5'000'000);
  EXPECT_TRUE(done_.empty());
  ASSERT_EQ(errors_.size(), 1u);
  EXPECT_EQ(errors_[0].code, ErrorCode::kIoError);
}

TEST_F(WriteQueueTest, ResetForgetsWhatWasNotAnswered) {
  Push({EntryAt(1, 1)}, 1);
  queue_.Reset();
  Push({EntryAt(1, 2)}, 2);
  world_.RunFor(10'000);
  EXPECT_EQ(done_, (std::vector{2}));
}

// ---- where entries are read ----

TEST_F(WriteQueueTest, EntriesThatAreBeingReplacedAreNeverReadFromTheStore) {
  const auto record = [](raft::Index index, raft::Term term, const std::string& value) {
    return raft::Entry{
        index, term, raft::EntryType::kRecords, static_cast<int64_t>(index) - 1, 1, Bytes(value)};
  };
  Push({record(1, 1, "a"), record(2, 1, "b"), record(3, 1, "old")}, 1);
  world_.RunFor(10'000);
  storage::EntryCache cache(1);  // holds nothing
  LogReader reader(GroupId(1), executor_, store_, cache);
  const raft::Entry replacement = record(3, 2, "new");
  reader.OnWriting({replacement}, 7);  // not synced, so the store holds the old one still

  std::vector<raft::Entry> by_index;
  std::vector<raft::Entry> by_offset;
  reader.FromStore({1, 3}, 1 << 20, [&](auto read) { by_index = std::move(read).value(); });
  reader.OffsetFromStore(0, 3, 1 << 20, [&](auto read) { by_offset = std::move(read).value(); });
  world_.RunFor(10'000);
  EXPECT_EQ(by_index, (std::vector{record(1, 1, "a"), record(2, 1, "b")}));
  EXPECT_EQ(by_offset, by_index);
  EXPECT_EQ(reader.InMemory({3, 3}, 1 << 20), std::vector{replacement});
  EXPECT_EQ(reader.OffsetInMemory(2, 3, 1 << 20), std::vector{replacement});
  reader.OnSynced(7);
  EXPECT_TRUE(reader.InMemory({3, 3}, 1 << 20).empty());
}

// ---- waiting fetches ----

class FetchWaitersTest : public ::testing::Test {
 protected:
  void Wait(size_t bytes, int64_t wait_us, int tag,
            std::shared_ptr<const CancellationToken> abandoned = nullptr) {
    waiters_.Add(bytes, world_.now_us() + wait_us, std::move(abandoned),
                 [this, tag](FetchWaiters::Wake reason) { woken_.push_back({tag, reason}); });
  }
  using Woken = std::vector<std::pair<int, FetchWaiters::Wake>>;
  VirtualWorld world_;
  VirtualExecutor executor_{world_};
  FetchWaiters waiters_{executor_, 3};
  Woken woken_;
};

TEST_F(FetchWaitersTest, EachWakesWhenItsBytesCame) {
  Wait(100, 1000, 1);
  Wait(50, 1000, 2);
  waiters_.OnCommitted(60);
  EXPECT_EQ(woken_, (Woken{{2, FetchWaiters::Wake::kRecords}}));
  waiters_.OnCommitted(40);
  EXPECT_EQ(woken_.size(), 2u);
  EXPECT_TRUE(waiters_.empty());
}

TEST_F(FetchWaitersTest, EachWakesWhenItsTimeIsUp) {
  Wait(100, 2000, 1);
  Wait(100, 1000, 2);
  world_.RunFor(1500);
  EXPECT_EQ(woken_, (Woken{{2, FetchWaiters::Wake::kTimeUp}}));
  world_.RunFor(1000);
  EXPECT_EQ(woken_.back(), (std::pair{1, FetchWaiters::Wake::kTimeUp}));
}

TEST_F(FetchWaitersTest, WakeAllEndsThemAllAndTheBoundIsKept) {
  for (int i = 0; i < 3; ++i) Wait(100, 1000, i);
  EXPECT_TRUE(waiters_.full());
  waiters_.WakeAll(FetchWaiters::Wake::kNotServing);
  EXPECT_EQ(woken_.size(), 3u);
  EXPECT_TRUE(waiters_.empty());
  world_.RunFor(5000);
  EXPECT_EQ(woken_.size(), 3u);
}

TEST_F(FetchWaitersTest, ThoseThatWereGivenUpMakeRoomForOthers) {
  const auto abandoned = std::make_shared<CancellationToken>();
  Wait(100, 1000, 1, abandoned);
  Wait(100, 1000, 2);
  Wait(100, 1000, 3, std::make_shared<CancellationToken>(abandoned));
  EXPECT_TRUE(waiters_.full());
  abandoned->Cancel();
  EXPECT_FALSE(waiters_.full());
  EXPECT_EQ(woken_.size(), 2u);
  waiters_.OnCommitted(100);
  EXPECT_EQ(woken_.back(), (std::pair{2, FetchWaiters::Wake::kRecords}));
}

// ---- messages of other nodes ----

raft::Message AppendOf(std::vector<raft::Entry> entries) {
  return {NodeId(1), NodeId(2), 5, raft::AppendRequest{{9, 4}, std::move(entries), 0}};
}

TEST(MessageCheckTest, WellFormedAppendPasses) {
  const Bytes membership = raft::EncodeMembership({{NodeId(1)}, {}, {}});
  EXPECT_TRUE(CheckMessage(AppendOf({})).ok());
  EXPECT_TRUE(
      CheckMessage(AppendOf({{10, 5, raft::EntryType::kNoop, 7, 0, {}},
                             {11, 5, raft::EntryType::kRecords, 7, 3, Bytes(std::string("x"))},
                             {12, 5, raft::EntryType::kMembership, 10, 0, membership}}))
          .ok());
}

TEST(MessageCheckTest, BrokenAppendsAreRefused) {
  const std::vector<std::vector<raft::Entry>> broken = {
      {{11, 5, raft::EntryType::kNoop, 7, 0, {}}},                        // a hole
      {{10, 3, raft::EntryType::kNoop, 7, 0, {}}},                        // term goes back
      {{10, 5, raft::EntryType::kNoop, raft::kUnassignedOffset, 0, {}}},  // no offset
      {{10, 5, raft::EntryType::kRecords, 7, 0, {}}},                     // no records
      {{10, 5, raft::EntryType::kRecords, 7, -1, {}}},                    // negative
      {{10, 5, raft::EntryType::kCommand, 7, 2, {}}},                     // records in a command
      {{10, 5, raft::EntryType::kMembership, 7, 0, Bytes(std::string("zz"))}},  // unreadable
      {{10, 5, static_cast<raft::EntryType>(9), 7, 0, {}}},                     // unknown
      {{10, 5, raft::EntryType::kRecords, 7, 2, {}}, {11, 5, raft::EntryType::kNoop, 8, 0, {}}},
      {{10, 5, raft::EntryType::kRecords, INT64_MAX - 1, 2, {}}},  // no offset comes next
  };
  for (size_t i = 0; i < broken.size(); ++i) {
    EXPECT_FALSE(CheckMessage(AppendOf(broken[i])).ok()) << i;
  }
}

TEST(MessageCheckTest, CheckpointMustBeWhatItSays) {
  const CheckpointState contents = SomeState();
  storage::Checkpoint checkpoint;
  checkpoint.meta.last = contents.applied;
  checkpoint.next_offset = contents.next_offset;
  checkpoint.log_start_offset = 100;
  checkpoint.state = EncodeCheckpointState(contents);
  const storage::Checkpoint at_base = AtBase(checkpoint, contents);
  const Bytes good = storage::EncodeCheckpoint(at_base);
  const auto install = [](const raft::SnapshotMeta& meta, const Bytes& data) {
    return raft::Message{NodeId(1), NodeId(2), 5, raft::InstallSnapshot{meta, data}};
  };
  EXPECT_TRUE(CheckMessage(install(contents.base.meta, good)).ok());
  raft::SnapshotMeta other = contents.base.meta;
  other.last.index = 11;
  EXPECT_FALSE(CheckMessage(install(other, good)).ok());
  EXPECT_FALSE(
      CheckMessage(install(contents.base.meta, storage::EncodeCheckpoint(checkpoint))).ok());
  EXPECT_FALSE(CheckMessage(install(contents.base.meta, Bytes(std::string("foreign")))).ok());
  std::string flipped = good.ToString();
  flipped[20] ^= 1;
  EXPECT_FALSE(CheckMessage(install(contents.base.meta, Bytes(flipped))).ok());
}

}  // namespace
}  // namespace jangada::server
