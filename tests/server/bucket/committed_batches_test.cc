// What a restore makes of the batches in a compacted log's chunks.
#include "server/partition/bucket/committed_batches.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"
#include "storage/record_batch/thin.h"

namespace jangada::server {
namespace {

constexpr int64_t kTransactor = 9;

Record RecordAt(int64_t offset) {
  return {.offset = offset,
          .timestamp_ms = 1'000 + offset,
          .key = std::to_string(offset),
          .value = offset % 5 == 0 ? std::nullopt : std::optional(std::string(700, 'v')),
          .headers = {{"h", "x"}}};
}

raft::Entry TransactionalBatch(int64_t offset, int32_t count,
                               Compression codec = Compression::kNone) {
  storage::BatchBuilder builder(codec);
  builder.SetProducer(kTransactor, 1, 0);
  builder.SetTransactional();
  for (int32_t i = 0; i < count; ++i) builder.Add(RecordAt(offset + i));
  return {.base_offset = offset, .record_count = count, .payload = builder.Build().value()};
}

raft::Entry MarkerAt(int64_t offset, bool commit) {
  storage::Marker marker{.producer_id = kTransactor};
  marker.commit = commit;
  return {.base_offset = offset, .record_count = 1, .payload = storage::EncodeMarker(marker)};
}

/// The offsets of each batch, which must be of no producer and hold the original records.
std::vector<std::vector<int64_t>> SettledOffsets(const bucket::RemoteRecords& records) {
  std::vector<std::vector<int64_t>> all;
  const std::vector<raft::Entry> batches = CommittedBatches(records).value();
  for (const raft::Entry& batch : batches) {
    const storage::BatchHeader header = storage::ReadBatchHeader(batch.payload.view()).value();
    EXPECT_FALSE(header.transactional());
    EXPECT_EQ(header.producer_id, storage::kNoProducerId);
    EXPECT_EQ(header.last_offset_delta + 1, batch.record_count);
    const auto decoded = storage::DecodeRecords(batch.payload.view(), batch.base_offset).value();
    EXPECT_EQ(header.max_timestamp_ms, decoded.back().timestamp_ms);
    all.emplace_back();
    for (const Record& record : decoded) {
      EXPECT_EQ(record, RecordAt(record.offset));
      all.back().push_back(record.offset);
    }
  }
  return all;
}

TEST(CommittedBatches, LeaveOutMarkersAndOnlyTheAbortedTransactionOfAProducer) {
  const bucket::RemoteRecords records{
      .entries = {TransactionalBatch(0, 2), MarkerAt(2, true), TransactionalBatch(3, 1),
                  TransactionalBatch(4, 1), MarkerAt(5, false), TransactionalBatch(6, 1)},
      .aborted = {{kTransactor, 3, 5}, {kTransactor + 1, 0, 7}}};
  EXPECT_EQ(SettledOffsets(records), (std::vector<std::vector<int64_t>>{{0, 1}, {6}}));
}

TEST(CommittedBatches, KeepAThinnedBatchOfAnyCodecInOnePiece) {
  for (const Compression codec :
       {Compression::kNone, Compression::kGzip, Compression::kLz4, Compression::kZstd}) {
    raft::Entry thinned = TransactionalBatch(10, 10, codec);
    const std::vector<int32_t> kept{1, 2, 3, 5, 8};
    thinned.payload = storage::ThinBatch(thinned.payload.view(), kept, 10).value().bytes;
    EXPECT_EQ(SettledOffsets({.entries = {thinned}}),
              (std::vector<std::vector<int64_t>>{{11, 12, 13, 15, 18}}));
    EXPECT_EQ(CommittedBatches({.entries = {thinned}}).value().at(0).payload.size(),
              thinned.payload.size());
  }
}

TEST(CommittedBatches, ABatchThatCannotBeReadIsDamage) {
  const bucket::RemoteRecords records{.entries = {{.record_count = 1, .payload = Bytes("short")}}};
  EXPECT_EQ(CommittedBatches(records).error().code, ErrorCode::kDataCorrupt);
}

}  // namespace
}  // namespace jangada::server
