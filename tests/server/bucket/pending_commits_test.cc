// The lists of pending commits: their bound, and their place in the checkpoints of all three logs.
#include "server/bucket/pending_commits.h"

#include <gtest/gtest.h>

#include <string>

#include "base/crc32c.h"
#include "server/groups/coordinator_state.h"
#include "server/partition/partition_state.h"
#include "server/transactions/transaction_table.h"
#include "storage/record_batch/marker.h"

namespace jangada::server::bucket {
namespace {

constexpr CommitStamp kStamp{.coordinator = 9, .term = 2, .index = 30};
constexpr const char* kStoredFormat =
    "stored data has these bytes; see docs/internals/storage-format.md";

AdvanceWatermark Through(const CommitStamp& stamp) {
  AdvanceWatermark command{.watermark = {.uploaded_ms = 5}, .date_ms = 6};
  command.watermark.through.Raise(stamp);
  return command;
}

TEST(PendingCommits, ForgetOnlyWhatTheWatermarkCovers) {
  PendingCommits<CommittedRecords> pending;
  for (const CommitStamp stamp : {kStamp, CommitStamp{8, 1, 1}, CommitStamp{9, 3, 31}}) {
    pending.Add(stamp, 1, {});
  }
  pending.Advance(Through(kStamp));
  ASSERT_EQ(pending.commits().size(), 2U);
  EXPECT_EQ(pending.commits()[0].serial, 2U);
  EXPECT_EQ(pending.watermark().forced_ms, 0);
}

TEST(PendingCommits, AFullListForcesItsWatermarkAndSaysUpToWhen) {
  PendingCommits<CommittedRecords> pending;
  for (uint64_t index = 1; index <= 1'000'000; ++index) {
    pending.Add({9, 2, index}, static_cast<int64_t>(index), {});
    ASSERT_LE(pending.bytes(), kMaxPendingBytes);
  }
  const auto& oldest = pending.commits().front();
  EXPECT_EQ(pending.watermark().forced_ms, oldest.date_ms - 1);
  EXPECT_TRUE(pending.watermark().through.Covers({9, 2, oldest.stamp.index - 1}));
}

TEST(PendingCommits, DatesOfClocksThatWereFarAheadCountAsForced) {
  PendingCommits<CommittedRecords> pending;
  pending.Advance({.watermark = {.uploaded_ms = 1'000'000'000}, .date_ms = 1'000'000'000});
  pending.Advance({.watermark = {.uploaded_ms = 90}, .date_ms = 100});
  EXPECT_EQ(pending.watermark().uploaded_ms, 90);
  EXPECT_EQ(pending.watermark().forced_ms, 100);
}

TEST(PendingCommits, APartitionsCheckpointHasThem) {
  const storage::Marker marker{
      .producer_id = 4, .commit = true, .first_offset = -1, .stamp = kStamp};
  const Bytes batch = storage::EncodeMarker(marker);
  EXPECT_EQ(storage::DecodeMarker(batch.view()).value_or(storage::Marker()).stamp, kStamp);
  EXPECT_EQ(Crc32c(batch.view()), 0x679b7e9eU) << kStoredFormat;
  PartitionState state(/*max_producers=*/10);
  state.Apply({.index = 1,
               .term = 1,
               .type = raft::EntryType::kRecords,
               .base_offset = 0,
               .record_count = 1,
               .payload = batch});
  ASSERT_EQ(state.pending().commits().size(), 1U);
  PartitionState restored(/*max_producers=*/10);
  ASSERT_TRUE(restored.Restore(state.Encode().view(), 1, 0).ok());
  EXPECT_EQ(restored.pending(), state.pending());
  EXPECT_EQ(Crc32c(state.Encode().view()), 0x64aa0a93U) << kStoredFormat;
  EXPECT_EQ(Crc32c(EncodeCommand(PartitionCommand(Through(kStamp))).view()), 0x25ed56feU)
      << kStoredFormat;
}

TEST(PendingCommits, ACheckpointOfGroupsHasThem) {
  groups::CoordinatorState state;
  const groups::StampedEndCommand end{4, kStamp, 7};
  state.Apply(groups::DecodeCommand(groups::EncodeCommand(end).view()).value());
  ASSERT_EQ(state.pending().commits().size(), 1U);
  groups::CoordinatorState restored;
  ASSERT_TRUE(restored.Restore(state.Encode().view()).ok());
  EXPECT_EQ(restored.pending(), state.pending());
  EXPECT_EQ(Crc32c(groups::EncodeCommand(end).view()), 0xf920292bU) << kStoredFormat;
  EXPECT_EQ(Crc32c(state.Encode().view()), 0x931cb37bU) << kStoredFormat;
}

TEST(PendingCommits, ACheckpointOfTransactionsHasThemAndARepeatedCommitIsOne) {
  transactions::TransactionTable table;
  const transactions::Subject subject{.transactional_id = "clerk", .spare_producer_id = 4};
  ASSERT_TRUE(
      table.Apply(transactions::InitCommand{.subject = subject, .timeout_ms = 1'000}, {2, 28})
          .ok());
  const ProducerIdentity producer = table.Find("clerk")->producer;
  ASSERT_TRUE(table.Apply(transactions::AddCommand{subject, producer, {GroupId(3)}}, {2, 29}).ok());
  const transactions::StampedEndCommand end{{subject, producer, /*commit=*/true}, GroupId(9), 7};
  for (const uint64_t index : {30U, 31U}) ASSERT_TRUE(table.Apply(end, {2, index}).ok());
  ASSERT_EQ(table.pending().commits().size(), 1U);
  transactions::TransactionTable restored;
  ASSERT_TRUE(restored.Restore(table.Encode().view()).ok());
  EXPECT_EQ(restored.EndOf(restored.Find("clerk")->decided.at(0)).stamp, kStamp);
  EXPECT_EQ(Crc32c(transactions::EncodeCommand(end).view()), 0xc1deb9b9U) << kStoredFormat;
  EXPECT_EQ(Crc32c(table.Encode().view()), 0x2ad8e358U) << kStoredFormat;
}

}  // namespace
}  // namespace jangada::server::bucket
