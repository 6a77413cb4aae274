// When the eraser runs, and what it says of its promise.
#include "server/node/upkeep/eraser.h"

#include <gtest/gtest.h>

#include <optional>

#include "storage/record_batch/record_batch.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

constexpr int64_t kHourUs = 3600 * kSecond;
constexpr int64_t kWithinMs = 2 * kHourUs / 1000;

/// Beside the first replica of a partition of one batch of four records.
class EraserTest : public ::testing::Test {
 protected:
  EraserTest() {
    cluster_.Produce(BatchOf({"a", "b", "c", "d"})).value();
    Restart();
  }

  void Restart() {
    if (!erasers_.empty()) eraser().Stop();
    server::WithReplica with_replica = [this](GroupId group, Callback<server::Replica*> task) {
      const bool runs = replica_runs_ && group == TestCluster::kGroup;
      task(runs ? &cluster_.partition(1).replica() : nullptr);
    };
    erasers_.push_back(std::make_unique<server::Eraser>(server::Eraser::Context{
        .executor = cluster_.executor(1),
        .store = cluster_.store(1),
        .metadata = metadata_,
        .within_ms = kWithinMs,
        .with_replica = std::move(with_replica),
        .memory = {note_, [this](std::string note) { note_ = std::move(note); }}}));
    eraser().Start();
  }
  server::Eraser& eraser() { return *erasers_.back(); }
  int64_t AgeMs() { return cluster_.executor(1).WallNowMs() - eraser().state().erased_before_ms; }
  void EraseNow() {
    cluster_.executor(1).Post([this] { eraser().EraseNow(); });
    cluster_.RunFor(10 * kSecond);
    ASSERT_FALSE(eraser().state().running);
  }
  /// As the store holds it.
  std::string FirstValue() {
    std::optional<std::string> value;
    cluster_.store(1).ReadOffset(
        TestCluster::kGroup, 0, UINT64_MAX, 1, cluster_.executor(1), [&value](const auto& read) {
          const auto records = storage::DecodeRecords(read->front().payload.view(), 0).value();
          value = records.front().value.value_or("blank");
        });
    cluster_.RunUntil([&value] { return value.has_value(); });
    return value.value_or("no answer");
  }

  TestCluster cluster_{{.nodes = 1}};
  server::MetadataCache metadata_;
  bool replica_runs_ = true;
  std::string note_;
  std::vector<std::unique_ptr<server::Eraser>> erasers_;  // posts may reach a stopped one
};

TEST_F(EraserTest, ANodeThatRestartsOftenKeepsThePromise) {
  cluster_.RunFor(kHourUs / 10);
  for (int restarts = 0; restarts < 30; ++restarts) {
    EXPECT_LT(AgeMs(), kWithinMs * 6 / 10);
    Restart();
    cluster_.RunFor(kHourUs / 6);
  }
  EXPECT_FALSE(eraser().state().is_overdue);
}

TEST_F(EraserTest, APassThatLeavesAReplicaOutPromisesNothingAndIsRepeated) {
  EraseNow();
  replica_runs_ = false;
  cluster_.RunFor(kHourUs * 3 / 2);
  EXPECT_NE(eraser().state().error.find("was left out"), std::string::npos);
  EXPECT_FALSE(eraser().state().is_overdue);
  cluster_.RunFor(kHourUs * 2 / 3);
  EXPECT_TRUE(eraser().state().is_overdue);
  replica_runs_ = true;
  cluster_.RunFor(kHourUs / 5);
  EXPECT_FALSE(eraser().state().is_overdue);
  EXPECT_EQ(eraser().state().error, "");
}

TEST_F(EraserTest, DeletedRecordsOfTheFirstBatchAreBlanked) {
  cluster_.DeleteRecords(1, 2).value();
  EraseNow();
  EXPECT_EQ(FirstValue(), "blank");
  EXPECT_EQ(cluster_.ReadAll(1, 2).value(), (std::vector<std::string>{"c", "d"}));
}

}  // namespace
}  // namespace jangada::testing
