// Kafka's DeleteRecords waits until no restore could abort a transaction that has read the records.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "server/broker/transaction_broker.h"
#include "storage/record_batch/record_batch.h"
#include "tests/seeds.h"
#include "tests/sim/bucket/director.h"
#include "tests/sim/bucket/sim_bucket.h"

namespace jangada::sim {
namespace {

/// Two nodes have no majority for a date once their clocks differ.
Swarm TwoNodesWithABucket() {
  Swarm swarm;
  swarm.nodes = swarm.seed_nodes = 2;
  swarm.shards = 1;
  swarm.drift_ppm = {0, 0};
  swarm.config.cluster.seed_nodes = {{NodeId(1), {"node-1", 6092}}, {NodeId(2), {"node-2", 6092}}};
  swarm.config.transactions.partitions = 1;
  swarm.config.object_storage.interval_ms = 100;
  swarm.bucket.is_on = true;
  return swarm;
}

class ConsumedRecords : public ::testing::Test, public Judge {
 protected:
  void SetUp() override {
    for (const NodeId id : cluster_.ids()) cluster_.node(id).Start();
    server::CreateTopic request;
    request.name = where_.topic;
    request.partitions = request.replication_factor = 1;
    Call<Uuid>(
        [&](auto& node, auto reply) { node.broker().CreateTopic(request, std::move(reply)); });
  }
  void Fail(const std::string& checker, const std::string& what) override {
    ADD_FAILURE() << checker << ": " << what;
  }

  template <class T>
  T Call(const Director::Question<T>& question) {
    return director_.Insist(question).value();
  }

  void CommitRecord() {
    Call<NodeId>([](auto& node, auto reply) {
      node.broker().transactions().FindCoordinator("writer", std::move(reply));
    });
    const server::InitTransactions init{.transactional_id = "writer", .timeout_ms = 60'000};
    const auto producer = Call<server::ProducerIdentity>(
        [&](auto& node, auto reply) { node.broker().transactions().Init(init, std::move(reply)); });
    storage::BatchBuilder builder;
    builder.SetProducer(producer.producer_id, producer.epoch, 0);
    builder.SetTransactional();
    builder.Add({.timestamp_ms = NodeClock::kEpochMs + (world_.now_us() / kMs), .value = "input"});
    server::ProduceRequest request{.where = where_, .batch = builder.Build().value()};
    request.transaction = server::InTransaction{"writer", /*adds=*/true};
    Call<server::ProduceResult>(
        [&](auto& node, auto reply) { node.broker().Produce(request, std::move(reply)); });
    const server::EndTransaction end{"writer", producer, /*commit=*/true};
    Call<server::ProducerIdentity>(
        [&](auto& node, auto reply) { node.broker().transactions().End(end, std::move(reply)); });
  }

  SimNode& Leader() {
    const GroupId group = cluster_.Metadata()->FindTopic(where_.topic)->partitions.at(0).group;
    return cluster_.node(cluster_.LeaderOf(group).value_or(NodeId()));
  }

  const server::TopicPartition where_{"input", 0};
  const Swarm swarm_ = TwoNodesWithABucket();
  std::optional<int64_t> log_start_;
  Reached reached_;
  World world_{TestSeed(1)};
  SimBucket bucket_{world_, kMs, reached_};
  Cluster cluster_{world_, swarm_, *this, reached_, &bucket_};
  Director director_{cluster_, Random(TestSeed(1))};
};

TEST_F(ConsumedRecords, ALeaderWhoseClockIsSlowStillWaitsForTheBackup) {
  constexpr int64_t kHourMs = 3'600'000;
  CommitRecord();
  director_.RunFor(5 * kSecond);  // the backup is whole up to about now, and stays there
  bucket_.SendAway(SimBucket::kAllClients, kHourMs * kMs);
  SimNode& leader = Leader();
  leader.clock().JumpWall(-kHourMs);
  director_.RunFor(5 * kSecond);  // until the nodes know that their clocks differ

  leader.broker().DeleteConsumedRecords(where_, 1, kHourMs * kMs, [this](Result<int64_t> start) {
    if (start.ok()) log_start_ = *start;
  });
  director_.RunFor(5 * kSecond);
  EXPECT_EQ(log_start_, std::nullopt);
  leader.clock().JumpWall(kHourMs);
  director_.RunFor(5 * kSecond);
  EXPECT_EQ(log_start_, std::nullopt);

  bucket_.Mend();
  (void)director_.Await([this] { return log_start_ ? "" : "not yet"; });
  EXPECT_EQ(log_start_, 1);
}

}  // namespace
}  // namespace jangada::sim
