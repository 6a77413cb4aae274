// A partition that is a mirror: imports, holes, the fence, and the epochs of its source.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "server/cluster/mirror_processes.h"
#include "storage/record_batch/thin.h"
#include "tests/server/partition/compacted_cluster.h"

namespace jangada::testing {
namespace {

using Lines = CompactedCluster::Lines;
using server::ImportRequest;
using server::ImportResult;

constexpr uint64_t kSourceEpochsEnd = 1;  // so only epoch 0 is the source's, as terms begin at 1

class MirroredCluster : public CompactedCluster {
 public:
  static ClusterOptions Options(bool compacts) {
    ClusterOptions options = compacts ? CompactedCluster::Options() : ClusterOptions();
    options.config.mirror_generation = 1;
    options.config.mirror_first_term = kSourceEpochsEnd;
    return options;
  }
  explicit MirroredCluster(bool compacts = false)
      : CompactedCluster(Options(compacts)), config_(Options(compacts).config) {}

  /// `kept`: the places of the lines that the source's compaction has left; empty: all.
  storage::ImportedBatch At(int64_t offset, const Lines& lines,
                            const std::vector<int32_t>& kept = {}) {
    Bytes batch = Batch(lines);
    if (!kept.empty()) batch = storage::ThinBatch(batch.view(), kept, INT32_MAX).value().bytes;
    auto imported = storage::ImportBatch(batch.view()).value().value_or(storage::ImportedBatch());
    imported.base_offset = offset;
    return imported;
  }

  Result<ImportResult> Import(ImportRequest request) {
    std::optional<Result<ImportResult>> answer;
    partition(AwaitLeader()).Import(std::move(request), [&answer](auto got) { answer = got; });
    RunUntil([&answer] { return answer.has_value(); });
    return answer.value_or(Error{ErrorCode::kTimeout, "no answer"});
  }
  server::MirrorView Import(int64_t from, std::vector<storage::ImportedBatch> batches, int64_t to,
                            int64_t start = 0) {
    const ImportResult result = Import({.where = {},
                                        .expected_end = from,
                                        .batches = std::move(batches),
                                        .end_offset = to,
                                        .start_offset = start,
                                        .report = server::SourceReport{.source_end_offset = to}})
                                    .value();
    EXPECT_TRUE(result.accepted);
    return result.state;
  }

  /// Only these nodes learn of it.
  void SetGeneration(uint64_t generation, const std::vector<int>& nodes = {1, 2, 3}) {
    config_.mirror_generation = generation;
    for (const int node : nodes) partition(node).UpdateConfig(config_);
    RunFor(kSecond);
  }

  void SetRetention(int64_t retention_ms) {
    config_.retention_ms = retention_ms;
    SetGeneration(config_.mirror_generation);
  }

  /// The source has lost offset 0, and then taken offset 1.
  void KeepFirstRecord() {
    Import(0, {At(0, {"lost=1"})}, 1);
    const ImportRequest request{.where = {},
                                .expected_end = 1,
                                .batches = {At(1, {"new=1"})},
                                .end_offset = 2,
                                .kept_end = 1};
    ASSERT_EQ(Import(request).value().state.kept_end, 1);
  }

  int64_t EndOfEpoch(int32_t epoch) {
    int64_t end = -2;
    partition(AwaitLeader()).FindEpochEnd(epoch, [&end](auto got) { end = got->end_offset; });
    RunUntil([&end] { return end != -2; });
    return end;
  }
  server::MirrorView Mirror() {
    return partition(AwaitLeader()).DescribeMirror().value_or(server::MirrorView());
  }

 private:
  server::TopicConfig config_;
};

TEST(Mirror, ARepeatedImportWritesNothingAndIsToldTheEnd) {
  MirroredCluster cluster;
  const ImportRequest request{
      .where = {}, .expected_end = 0, .batches = {cluster.At(2, {"a=1"})}, .end_offset = 3};
  ASSERT_TRUE(cluster.Import(request).value().accepted);
  cluster.Crash(cluster.Leader());
  const ImportResult again = cluster.Import(request).value();
  EXPECT_FALSE(again.accepted);
  EXPECT_EQ(again.state.end_offset, 3);
  EXPECT_EQ(cluster.Served(), Lines{"2 a=1"});
}

TEST(Mirror, ANewLeaderKnowsTheKeptRecordsAndDeletesNoOthers) {
  MirroredCluster cluster;
  cluster.KeepFirstRecord();
  cluster.Crash(cluster.Leader());
  EXPECT_EQ(cluster.Mirror().kept_end, 1);
  EXPECT_EQ(cluster.Import(2, {}, 2, /*start=*/1).start_offset, 0) << "an older process";
  EXPECT_FALSE(cluster.DeleteRecords(cluster.Leader(), 2).ok());
  EXPECT_EQ(cluster.DeleteRecords(cluster.Leader(), 1).value(), 1);
  EXPECT_EQ(cluster.Mirror().kept_end, 0);
}

TEST(Mirror, ANewLeaderKnowsTheDivergenceAndRefusesImports) {
  MirroredCluster cluster;
  cluster.Import(0, {cluster.At(0, {"a=1"})}, 1);
  const ImportRequest finding{.where = {}, .divergence = server::Divergence{1, 0}};
  ASSERT_EQ(cluster.Import(finding).value().state.diverged_at, 0);
  cluster.Crash(cluster.Leader());
  EXPECT_EQ(cluster.Mirror().stop_reason, server::DivergedReason(0));
  EXPECT_FALSE(cluster.Import({.where = {}, .expected_end = 1, .end_offset = 2}).ok());
  EXPECT_EQ(cluster.Mirror().end_offset, 1);
}

TEST(Mirror, ADivergenceOfAnEarlierGenerationIsForgottenAndNotStoredAgain) {
  MirroredCluster cluster;
  const ImportRequest finding{.where = {}, .divergence = server::Divergence{1, 0}};
  ASSERT_EQ(cluster.Import(finding).value().state.diverged_at, 0);
  cluster.SetGeneration(3);
  EXPECT_EQ(cluster.Import(finding).value().state.diverged_at, -1);
}

TEST(Mirror, ACheckpointHasTheDivergence) {
  server::PartitionState state(/*max_producers=*/1);
  for (const server::PartitionCommand& command :
       {server::PartitionCommand(server::MirrorCommand{.generation = 1}),
        server::PartitionCommand(server::Divergence{1, 7})}) {
    state.Apply({.type = raft::EntryType::kCommand, .payload = server::EncodeCommand(command)});
  }
  server::PartitionState restored(/*max_producers=*/1);
  ASSERT_TRUE(restored.Restore(state.Encode().view(), 0, 0).ok());
  EXPECT_EQ(restored.mirror().diverged_at, 7);
  EXPECT_EQ(restored.mirror(), state.mirror());
}

TEST(Mirror, RetentionDeletesOnlyTheKeptRecords) {
  MirroredCluster cluster;
  cluster.KeepFirstRecord();
  cluster.SetRetention(60'000);
  cluster.RunFor(30 * kSecond);
  EXPECT_EQ(cluster.Mirror().start_offset, 0);
  cluster.RunFor(60 * kSecond);
  EXPECT_EQ(cluster.Mirror().start_offset, 1);
  EXPECT_EQ(cluster.Mirror().kept_end, 0);
}

TEST(MirrorProcesses, ASilentOneIsRememberedUntilAnotherNeedsItsPlace) {
  constexpr size_t kMost = server::MirrorProcesses::kMostProcesses;
  constexpr int64_t kLaterMs = server::kMirrorSilentMs + 1;
  server::MirrorProcesses processes;
  for (uint64_t id = 0; id < kMost; ++id) ASSERT_TRUE(processes.Note({id}, 0).ok());
  EXPECT_TRUE(processes.Note({0}, 0).ok());
  EXPECT_FALSE(processes.Note({kMost}, 0).ok());
  EXPECT_TRUE(processes.Note({kMost}, kLaterMs).ok());
  EXPECT_EQ(processes.List(kLaterMs).size(), kMost);
  EXPECT_EQ(processes.ListRunning(kLaterMs).size(), 1);
}

TEST(Mirror, ALeaderWithOldMetadataDoesNotUndoAPromotion) {
  MirroredCluster cluster;
  cluster.Lead(1);
  cluster.Import(0, {cluster.At(0, {"a=1"})}, 1);
  EXPECT_EQ(cluster.Produce(cluster.Batch({"early=1"})).error().code,
            ErrorCode::kFailedPrecondition);
  cluster.SetGeneration(2, {1});
  cluster.Write({"own=1"});
  cluster.Crash(1);
  const Result<ImportResult> late = cluster.Import(
      {.where = {}, .expected_end = 2, .batches = {cluster.At(2, {"late=1"})}, .end_offset = 3});
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error().code, ErrorCode::kFailedPrecondition);
  cluster.Write({"own=2"});
  EXPECT_EQ(cluster.Served(), (Lines{"0 a=1", "1 own=1", "2 own=2"}));
}

TEST(Mirror, AReaderCrossesAnyHoleAndEndsAtAMarker) {
  constexpr int64_t kFar = (int64_t{1} << 31) + 5;
  MirroredCluster cluster;
  cluster.Import(0, {cluster.At(0, {"a=1"}), cluster.At(kFar, {"b=1"})}, 3 * kFar);
  const auto first_from = [&cluster](int64_t offset) {
    return cluster.Read(cluster.Leader(), offset, 1).value().batches.at(0);
  };
  EXPECT_EQ(first_from(1).base_offset, kFar);
  const server::FetchedBatch last = first_from(kFar + 1);
  EXPECT_EQ(last.base_offset, 3 * kFar - 1);
  EXPECT_TRUE(storage::ReadBatchHeader(last.bytes.view())->control());
  EXPECT_EQ(cluster.Mirror().records_end_offset, kFar + 1);
}

TEST(Mirror, ThinnedBatchesFillAReplicaAndAreCompactedFurther) {
  MirroredCluster cluster(/*compacts=*/true);
  cluster.Lead(1);
  cluster.Crash(3);
  cluster.Import(0, {cluster.At(0, {"x=0", "a=1", "x=0", "b=1", "x=0"}, {1, 3})}, 4);
  cluster.Import(4, {cluster.At(10, {"x=0", "a=2", "c=1"}, {1, 2})}, 13);
  cluster.Start(3);
  cluster.ExpectAllServe({"1 a=1", "3 b=1", "11 a=2", "12 c=1"});
  EXPECT_EQ(cluster.Mirror().records_end_offset, 13);
  const auto count_batches = [&cluster](int node) {
    return std::ranges::count(cluster.Rows(node), raft::EntryType::kRecords, &raft::Entry::type);
  };
  EXPECT_EQ(count_batches(3), 3);  // the two, and the hole between them
  cluster.Compact();
  cluster.Import(13, {cluster.At(13, {"x=0", "d=1"}, {1})}, 15);
  cluster.ExpectAllServe({"3 b=1", "11 a=2", "12 c=1", "14 d=1"});
}

TEST(Mirror, TheStartFollowsAnIdleSourceAndOutlivesItsLeader) {
  MirroredCluster cluster;
  cluster.Import(0, {cluster.At(0, {"a=1", "b=1", "c=1"})}, 3);
  EXPECT_EQ(cluster.DeleteRecords(cluster.Leader(), 1).error().code,
            ErrorCode::kFailedPrecondition);
  EXPECT_EQ(cluster.Import(3, {}, 3, /*start=*/2).skipped_offsets, 0);
  cluster.Crash(cluster.Leader());
  EXPECT_EQ(cluster.Mirror().start_offset, 2);
  EXPECT_EQ(cluster.Import(3, {}, 10, /*start=*/10).skipped_offsets, 7);
}

TEST(Mirror, EveryEpochOfTheSourceEndsAtThePromotion) {
  MirroredCluster cluster;
  cluster.Import(0, {cluster.At(0, {"a=1", "b=1"})}, 2);
  EXPECT_EQ(cluster.EndOfEpoch(0), 2);
  cluster.SetGeneration(2);
  cluster.SetGeneration(3);  // taken back before the first write
  cluster.Import(2, {cluster.At(2, {"c=1"})}, 3);
  cluster.SetGeneration(4);
  cluster.Write({"own=1"});
  cluster.Crash(cluster.Leader());
  EXPECT_EQ(cluster.EndOfEpoch(0), 3);
}

TEST(Mirror, AGapAfterALongPauseMayHaveHeldATombstone) {
  MirroredCluster cluster(/*compacts=*/true);
  const auto import_with_gap = [&cluster](int64_t from) {
    return cluster
        .Import({.where = {},
                 .expected_end = from,
                 .batches = {cluster.At(from + 1, {"b=1"})},
                 .end_offset = from + 2,
                 .report = server::SourceReport{.complete_ago_ms = 0, .has_gaps = true}})
        .value()
        .state;
  };
  EXPECT_FALSE(import_with_gap(0).needs_verify);
  EXPECT_FALSE(import_with_gap(2).needs_verify);
  cluster.AwaitHorizon();
  EXPECT_TRUE(import_with_gap(4).needs_verify);
  cluster.Crash(cluster.Leader());
  EXPECT_TRUE(cluster.Import({.where = {}, .verified_end = 4}).value().state.needs_verify);
  EXPECT_FALSE(cluster.Import({.where = {}, .verified_end = 6}).value().state.needs_verify);
}

TEST(Mirror, AProcessThatHasEndedIsNoticedWithinAMinute) {
  MirroredCluster cluster;
  cluster.Import(0, {cluster.At(0, {"a=1"})}, 1);
  const auto silent_partitions = [&cluster] {
    server::MirrorSum sum{.topic = "topic", .has_source = true};
    sum.Add(cluster.Mirror());
    return sum.silent_partitions;
  };
  cluster.RunFor(30 * TestCluster::kSecond);
  EXPECT_EQ(silent_partitions(), 0);
  cluster.RunFor(20 * TestCluster::kSecond);
  EXPECT_EQ(silent_partitions(), 1);
  EXPECT_GE(cluster.Mirror().lag_ms, 50'000);
}

}  // namespace
}  // namespace jangada::testing
