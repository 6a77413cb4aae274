// CompactedCluster: a TestCluster whose topic is compacted, and the words of its tests.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {

class CompactedCluster : public TestCluster {
 public:
  using Lines = std::vector<std::string>;
  static constexpr int64_t kRetentionMs = 20'000;  // of tombstones

  /// Nothing is compacted by itself for a week.
  static ClusterOptions Options() {
    return {
        .config = {.deletes_old = false,
                   .retention_ms = -1,
                   .compacts = true,
                   .delete_retention_ms = kRetentionMs},
        .cleaner = {.memory_bytes = 0, .read_bytes = 500, .step_bytes = 300, .step_entries = 3}};
  }
  explicit CompactedCluster(const ClusterOptions& options = Options()) : TestCluster(options) {}

  /// "key=value", or "key" for a tombstone.
  Bytes Batch(const Lines& lines, std::optional<int64_t> timestamp_ms = std::nullopt) {
    storage::BatchBuilder builder;
    for (const std::string& line : lines) {
      const size_t equals = line.find('=');
      storage::Record record{.timestamp_ms = timestamp_ms.value_or(executor(1).WallNowMs()),
                             .key = line.substr(0, equals)};
      if (equals != std::string::npos) record.value = line.substr(equals + 1);
      builder.Add(record);
    }
    return builder.Build().value();
  }
  void Write(const Lines& lines) { ASSERT_TRUE(Produce(Batch(lines)).ok()); }

  /// Orders a pass, and waits for the leader's.
  void Compact() {
    std::optional<Result<int64_t>> point;
    const int leader = AwaitLeader();
    partition(leader).Compact([&point](const Result<int64_t>& answer) { point = answer; });
    ASSERT_TRUE(RunUntil([&] { return point && Cleaned(leader) >= point->value(); }));
    RunFor(kSecond);
  }
  int64_t Cleaned(int node) { return partition(node).replica().cleaning().mark().clean_point; }
  server::CompactionView View() { return partition(AwaitLeader()).View().compaction.at(0); }
  void AwaitHorizon() { RunFor((kRetentionMs + 15'000) * 1000); }

  void Lead(int node) {
    ASSERT_TRUE(RunUntil([this] { return Converged(); }, 60 * kSecond));
    while (AwaitLeader() != node) {
      (void)partition(Leader()).TransferLeadership(NodeId(node));
      RunFor(kSecond);
    }
  }

  /// What the leader serves from `offset` on, a batch a fetch: "OFFSET key=value".
  Lines Served(int64_t offset = 0) {
    Lines lines;
    while (true) {
      const server::FetchResult fetched = Read(AwaitLeader(), offset, 1).value();
      if (fetched.batches.empty()) {
        EXPECT_EQ(offset, fetched.high_watermark) << "a reader stalls";
        return lines;
      }
      const server::FetchedBatch& batch = fetched.batches.front();
      const auto records = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
      for (const storage::Record& record : records) {
        if (record.offset < offset) continue;
        lines.push_back(std::to_string(record.offset) + " " + record.key.value_or("(null)") +
                        (record.value ? "=" + *record.value : ""));
      }
      CHECK_GE(records.back().offset, offset);
      offset = records.back().offset + 1;
    }
  }
  void ExpectAllServe(const Lines& lines, const std::vector<int>& nodes = {1, 2, 3}) {
    for (const int node : nodes) {
      Lead(node);
      EXPECT_EQ(Served(), lines) << "node " << node;
      EXPECT_TRUE(fatal(node).empty());
    }
  }

  /// The entries and gaps that the node's store holds.
  std::vector<raft::Entry> Rows(int node) {
    const raft::RaftStatus status = partition(node).replica().status();
    std::optional<Result<std::vector<raft::Entry>>> rows;
    store(node).Read(kGroup, {status.first_index, status.durable}, SIZE_MAX, executor(node),
                     [&rows](const auto& read) { rows = read; });
    RunUntil([&rows] { return rows.has_value(); });
    return rows.value_or(std::vector<raft::Entry>()).value();
  }
};

}  // namespace jangada::testing
