// A node with many shards keeps its limits, and one busy partition can use them.
#include <gtest/gtest.h>

#include "server/broker/replica_manager.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/broker/lonely_replicas.h"
#include "tests/storage/manual_executor.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

class NodeBudgetsTest : public testing::Test {
 protected:
  static constexpr int32_t kShards = 48;
  static constexpr size_t kRecordBytes = 1'000'000;

  /// Each shard leads one partition.
  NodeBudgetsTest() {
    auto topic = std::make_shared<TopicInfo>(TopicInfo{.name = "topic"});
    for (int32_t i = 0; i < kShards; ++i) {
      topic->partitions.push_back({.partition = i,
                                   .group = GroupId(i + 1),
                                   .replicas = {config_.self()},
                                   .first_voters = {config_.self()},
                                   .revision = kFirstRevision});
    }
    for (const PartitionInfo& one : topic->partitions) replicas_.StartPartition(one, topic, true);
    Run(20);
    storage::BatchBuilder builder;
    builder.Add({.value = std::string(kRecordBytes, 'v')});
    batch_ = builder.Build().value();
  }
  /// Each turn also runs all timers.
  void Run(int turns) {
    for (int i = 0; i < turns; ++i) {
      shards_.RunOnce();
      disk_.RunOnce();
    }
  }
  ShardReplicas& host(int32_t partition) { return replicas_.HostOf(GroupId(partition + 1)); }
  Partition& partition(int32_t number) { return *host(number).FindPartition(GroupId(number + 1)); }
  void Append(int32_t number) {
    partition(number).Append({.where = {"topic", number}, .batch = batch_},
                             [](const Result<ProduceResult>&) {});
  }

  Config config_;
  MetadataCache metadata_;
  ClusterClock date_;
  storage::ManualExecutor shards_;
  storage::ManualExecutor disk_;
  storage::MemLogStore store_{disk_};
  NoTransport transport_;
  NoObserver observer_;
  ReplicaManager replicas_{{.config = config_,
                            .store = store_,
                            .transport = transport_,
                            .observer = observer_,
                            .metadata = metadata_,
                            .date = date_,
                            .shards = std::vector<Executor*>(kShards, &shards_)},
                           store_.Load().value()};
  Bytes batch_;
};

TEST_F(NodeBudgetsTest, WhatWaitsForAHangingDiskIsBoundedForTheWholeNode) {
  for (int32_t i = 0; i < 10 * kShards; ++i) {
    Append(i % kShards);
    shards_.RunOnce();
  }
  size_t waiting_bytes = 0;
  for (int32_t i = 0; i < kShards; ++i) {
    const raft::RaftStatus status = partition(i).replica().status();
    waiting_bytes += (status.last.index - status.commit) * kRecordBytes;
  }
  EXPECT_GT(waiting_bytes, 250U << 20);
  EXPECT_LT(waiting_bytes, 260U << 20);
}

TEST_F(NodeBudgetsTest, OneBusyPartitionGetsMuchOfTheCache) {
  for (int i = 1; i <= 200; ++i) {
    Append(0);
    if (i % 20 == 0) Run(1);
  }
  EXPECT_GT(host(0).stats(false).cache.bytes, static_cast<size_t>(config_.storage.cache_bytes) / 4);
}

TEST_F(NodeBudgetsTest, OneBusyPartitionWritesNoCheckpointBeforeItsTime) {
  for (int i = 0; i < 40; ++i) {
    Append(0);
    Run(4);
  }
  EXPECT_GE(host(0).stats(false).replay_bytes, 40 * kRecordBytes);
}

}  // namespace
}  // namespace jangada::server
