// What the mirroring process decides: which batches are committed, where a source has diverged, and
// which settings of a topic and offsets of a group are written.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/coding.h"
#include "client/mirror/partition_copy.h"
#include "client/mirror/position_plan.h"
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

struct EmptiedSource {
  std::string topic = "topic";
  int64_t retention_ms = -1;
  int64_t start = 5;
  int64_t kept_end = 0;  // as the target remembers it
};

/// Where a copy of the offsets 0 to 4, which are a second old, is told to start.
int64_t StartAfterResuming(const EmptiedSource& source) {
  PartitionCopy copy({source.topic, 0}, {.mirror_id = {}, .retention_ms = source.retention_ms}, 0);
  PartitionCopy::Ends ends{.copy = {},
                           .last_record = Record{.offset = 4, .timestamp_ms = 1, .value = "last"},
                           .source_start = source.start,
                           .source_end = 5,
                           .date_ms = 1'000};
  ends.copy.set_end_offset(5);
  ends.copy.set_kept_end(source.kept_end);
  copy.Resume(ends);
  CommittedPiece piece = PieceOf(copy.position(), SourceBatch(4, "last") + SourceBatch(5, "new"));
  piece.start_offset = source.start;
  const ImportPart part = copy.OnFetched(piece, 0, 0).value_or(ImportPart());
  EXPECT_EQ(part.end_offset(), 6);
  EXPECT_EQ(part.kept_end(), part.start_offset() == 0 ? source.start : 0);
  return part.start_offset();
}

TEST(PartitionCopy, WithholdsOnlyATrimThatMayBeALoss) {
  EXPECT_EQ(StartAfterResuming({}), 0);
  EXPECT_EQ(StartAfterResuming({.retention_ms = 2'000}), 0);
  EXPECT_EQ(StartAfterResuming({.retention_ms = 500}), 5);
  EXPECT_EQ(StartAfterResuming({.topic = "app-by-customer-repartition"}), 5);
  EXPECT_EQ(StartAfterResuming({.start = 3}), 3);
  EXPECT_EQ(StartAfterResuming({.start = 3, .kept_end = 3}), 0);
  EXPECT_EQ(StartAfterResuming({.start = 3, .kept_end = 2}), 3);
}

TEST(FirstOfNextFetch, GivesEachOversizedBatchItsTurnBesideBusyPartitions) {
  std::vector<SourcePlace> places = {
      {{"busy", 0}}, {{"large", 0}}, {{"large", 1}}, {{"very-busy", 0}}};
  for (int round = 0; round < 3; ++round) {
    std::vector<Result<CommittedPiece>> pieces;
    for (const SourcePlace& place : places) {
      const bool is_served = pieces.empty() || place.where.topic != "large";
      pieces.emplace_back(CommittedPiece{
          .batches = {}, .next_offset = place.offset + (is_served ? 1 : 0), .stable_end = 100});
    }
    const auto first = static_cast<std::ptrdiff_t>(FirstOfNextFetch(places, pieces));
    for (size_t i = 0; i < places.size(); ++i) places[i].offset = pieces[i]->next_offset;
    std::ranges::rotate(places, places.begin() + first);
  }
  for (const SourcePlace& place : places) EXPECT_GT(place.offset, 0) << NameOf(place.where);
}

Positions PositionAt(int64_t offset, bool is_mirrored = false, int32_t partition = 0) {
  Positions positions;
  positions[{"topic", partition}] = {.offset = offset, .is_mirrored = is_mirrored};
  return positions;
}

TEST(PlanPositions, ChangesOnlyWhatAMirrorHasWrittenAndKeepsIdleGroupsAlive) {
  const SourceGroup group{.name = "group", .positions = PositionAt(10)};
  EXPECT_EQ(PlanPositions(group, {}, false).writes, PositionAt(10));
  EXPECT_EQ(PlanPositions(group, PositionAt(10, true), false).writes, Positions());
  EXPECT_EQ(PlanPositions(group, PositionAt(10, true), /*renews=*/true).writes, PositionAt(10));
  for (const int64_t here : {5, 50}) {
    EXPECT_EQ(PlanPositions(group, PositionAt(here, true), false).writes, PositionAt(10));
    EXPECT_EQ(PlanPositions(group, PositionAt(here), true).writes, Positions());
    EXPECT_EQ(PlanPositions(group, PositionAt(here), true).own, PositionAt(here));
  }
}

TEST(PlanPositions, FollowsADeletionUnlessTheGroupHasMovedHere) {
  Positions here = PositionAt(10, true);
  EXPECT_EQ(PlanPositions({"group"}, here, true).writes, PositionAt(-1));
  here.merge(PositionAt(20, false, /*partition=*/1));
  EXPECT_EQ(PlanPositions({"group"}, here, true).writes, Positions());
}

TEST(PlanPositions, OnlyRaisesAQueueThatHasWorkedHere) {
  const SourceGroup queue{.name = "queue", .is_queue = true, .positions = PositionAt(10)};
  EXPECT_EQ(PlanPositions(queue, PositionAt(5), true).writes, PositionAt(10));
  EXPECT_EQ(PlanPositions(queue, PositionAt(50), true).own, PositionAt(50));
  EXPECT_EQ(PlanPositions(queue, PositionAt(50, true), true).writes, PositionAt(10));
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

TEST(SettingsToCopy, TranslateWhatOtherSystemsSayInOtherWords) {
  const std::string unlimited = "9223372036854775807";
  const std::string both = "message.timestamp.difference.max.ms";
  const std::string after = "message.timestamp.after.max.ms";
  const auto copied = [](const Settings& all) {
    return CopiedOf(all, kafka::ConfigSource::kDefault);
  };
  EXPECT_EQ(copied({{both, unlimited}}), (Settings{{after, unlimited}}));
  EXPECT_EQ(copied({{both, "5"}, {after, "7"}}),
            (Settings{{both, "5"}, {after, "7"}, {"message.timestamp.before.max.ms", "5"}}));
  EXPECT_EQ(copied({{"delete.retention.ms", "-1"}, {"retention.ms", "-3600000"}}),
            (Settings{{"delete.retention.ms", unlimited}, {"retention.ms", "-1"}}));
}

TEST(SettingsToCopy, LeaveOutAValueThatTheSourceHides) {
  EXPECT_EQ(SettingsToCopy({{.name = "retention.ms", .source = kafka::ConfigSource::kTopic}}),
            Settings());
}

}  // namespace
}  // namespace jangada::client::mirror
