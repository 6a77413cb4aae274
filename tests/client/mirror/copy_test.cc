// What the mirroring process decides: which batches are committed, where a source has diverged, and
// which settings of a topic and offsets of a group are written.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "client/mirror/partition_copy.h"
#include "client/mirror/position_writer.h"
#include "client/mirror/source/source.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client::mirror {
namespace {

using ::testing::HasSubstr;
using Fetched = server::kafka::FetchResponse::Partition;

constexpr int64_t kTransactionalProducer = 7;

std::string Placed(int64_t offset, const Bytes& batch) {
  std::string bytes = batch.ToString();
  StoreBig(bytes.data(), offset);
  return bytes;
}

std::string SourceBatch(int64_t offset, const std::string& value, bool is_transactional = false) {
  storage::BatchBuilder builder;
  if (is_transactional) {
    builder.SetProducer(kTransactionalProducer, 0, 0);
    builder.SetTransactional();
  }
  builder.Add({.timestamp_ms = 1, .value = value});
  return Placed(offset, builder.Build().value());
}

std::string SourceMarker(int64_t offset, bool commit) {
  return Placed(offset, storage::EncodeMarker({.producer_id = kTransactionalProducer,
                                               .epoch = 0,
                                               .commit = commit,
                                               .timestamp_ms = 1}));
}

CommittedPiece PieceOf(int64_t offset, const std::string& bytes, int64_t aborted_from = -1) {
  Fetched fetched;
  fetched.log_start_offset = 0;
  fetched.high_watermark = 100;
  fetched.records.emplace().parts = {Bytes(bytes)};
  if (aborted_from >= 0) {
    auto& aborted = fetched.aborted_transactions.emplace().emplace_back();
    aborted.producer_id = kTransactionalProducer;
    aborted.first_offset = aborted_from;
  }
  return CommittedOf(fetched, offset);
}

std::vector<int64_t> OffsetsIn(const CommittedPiece& piece) {
  std::vector<int64_t> offsets;
  offsets.reserve(piece.batches.size());
  for (const Bytes& batch : piece.batches) offsets.push_back(LoadBig<int64_t>(batch.data()));
  return offsets;
}

TEST(Committed, AnAbortEndsAtItsMarkerAndACutBatchIsFetchedAgain) {
  const std::string cut = SourceBatch(10, "next").substr(0, storage::kBatchHeaderSize);
  const CommittedPiece piece =
      PieceOf(5,
              SourceBatch(5, "aborted", true) + SourceBatch(6, "plain") + SourceMarker(7, false) +
                  SourceBatch(8, "committed", true) + SourceMarker(9, true) + cut,
              /*aborted_from=*/2);
  EXPECT_EQ(OffsetsIn(piece), (std::vector<int64_t>{6, 8}));
  EXPECT_EQ(piece.next_offset, 10);
  EXPECT_FALSE(piece.has_gaps);
  EXPECT_EQ(piece.obstacle, "");
}

TEST(PartitionCopy, OldFormatsAndHugeBatchesStopItAtTheirOffset) {
  std::string old_format = SourceBatch(1, "old");
  old_format[storage::kMagicAt] = 1;
  for (const std::string& obstacle : {old_format, SourceBatch(1, std::string(16 << 20, 'x'))}) {
    const CommittedPiece before = PieceOf(0, SourceBatch(0, "fine") + obstacle);
    EXPECT_EQ(OffsetsIn(before), std::vector<int64_t>{0});
    PartitionCopy copy({"topic", 0}, {}, 0);
    PartitionCopy::Ends ends{.copy = {}, .last_record = {}, .source_end = 100};
    ends.copy.set_end_offset(1);
    ends.copy.set_records_end_offset(1);
    copy.Resume(ends);
    EXPECT_FALSE(copy.OnFetched(PieceOf(1, obstacle), 0, 0));
    EXPECT_THAT(copy.progress().stop_reason, HasSubstr("offset 1 "));
    EXPECT_THAT(copy.progress().stop_reason, HasSubstr("--from topic/0="));
  }
}

/// Of a copy that ends with the record "last" at offset 4, and a hole at 5.
std::string StopReasonAfter(const std::string& source, bool is_compacted = false) {
  PartitionCopy copy({"topic", 0}, {.mirror_id = {}, .is_compacted = is_compacted}, 0);
  PartitionCopy::Ends ends{.copy = {},
                           .last_record = Record{.offset = 4, .timestamp_ms = 1, .value = "last"},
                           .source_end = 100};
  ends.copy.set_end_offset(6);
  ends.copy.set_records_end_offset(5);
  copy.Resume(ends);
  EXPECT_EQ(copy.position(), 4);
  const bool imports = copy.OnFetched(PieceOf(4, source + SourceBatch(6, "new")), 0, 0).has_value();
  EXPECT_EQ(imports, copy.progress().stop_reason.empty());
  return copy.progress().stop_reason;
}

TEST(PartitionCopy, ComparesItsEndWithTheSourceBeforeItGoesOn) {
  EXPECT_EQ(StopReasonAfter(SourceBatch(4, "last") + SourceMarker(5, true)), "");
  EXPECT_THAT(StopReasonAfter(SourceBatch(4, "other")), HasSubstr("diverged at offset 4"));
  EXPECT_THAT(StopReasonAfter(SourceBatch(4, "last") + SourceBatch(5, "in the hole")),
              HasSubstr("diverged at offset 5"));
  EXPECT_THAT(StopReasonAfter(""), HasSubstr("diverged at offset 4"));
  EXPECT_EQ(StopReasonAfter("", /*is_compacted=*/true), "");
}

Positions PositionAt(int64_t offset) {
  Positions positions;
  positions[{"topic", 0}].offset = offset;
  return positions;
}

TEST(PositionWriter, LowersOnlyWhatAMirrorHasWrittenAndKeepsIdleGroupsAlive) {
  PositionWriter writer;
  EXPECT_EQ(writer.Plan(PositionAt(10), PositionAt(50), true), Positions());
  EXPECT_EQ(writer.Plan(PositionAt(10), {}, false), PositionAt(10));
  writer.OnWritten(PositionAt(10), PositionAt(10));
  EXPECT_EQ(writer.Plan(PositionAt(10), PositionAt(10), false), Positions());
  EXPECT_EQ(writer.Plan(PositionAt(10), PositionAt(10), /*renews=*/true), PositionAt(10));
  EXPECT_EQ(writer.Plan(PositionAt(5), PositionAt(10), false), PositionAt(5));
  EXPECT_EQ(writer.Plan(PositionAt(5), PositionAt(11), false), Positions());
  Positions of_another_process = PositionAt(50);
  of_another_process.begin()->second.is_mirrored = true;
  EXPECT_EQ(writer.Plan(PositionAt(10), of_another_process, false), PositionAt(10));
}

Settings CopiedOf(const Settings& described, kafka::ConfigSource origin) {
  std::vector<kafka::DescribeConfigsResponse::Config> configs;
  for (const auto& [name, value] : described)
    configs.push_back({.name = name, .value = value, .source = origin});
  return SettingsToCopy(configs);
}

TEST(SettingsToCopy, IncludeTheDefaultsOfTheSourceThatDifferFromOurs) {
  const Settings differing = {
      {"retention.ms", "7776000000"},                             // log.retention.hours=2160
      {"segment.ms", "3600000"},                                  // log.roll.hours=1
      {"message.timestamp.after.max.ms", "9223372036854775807"},  // before Kafka 4
  };
  EXPECT_EQ(CopiedOf(differing, kafka::ConfigSource::kDefault), differing);
}

TEST(SettingsToCopy, IncludeOurDefaultsAndUnknownKeysOnlyWhereTheyAreSet) {
  const Settings settings = {{"retention.ms", "604800000"}, {"vendor.option", "true"}};
  EXPECT_EQ(CopiedOf(settings, kafka::ConfigSource::kDefault), Settings());
  EXPECT_EQ(CopiedOf(settings, kafka::ConfigSource::kTopic), settings);
  EXPECT_EQ(CopiedOf(settings, kafka::ConfigSource::kStaticBroker), settings);
}

TEST(SettingsToCopy, LeaveOutAValueThatTheSourceHides) {
  EXPECT_EQ(SettingsToCopy({{.name = "retention.ms", .source = kafka::ConfigSource::kTopic}}),
            Settings());
}

}  // namespace
}  // namespace jangada::client::mirror
