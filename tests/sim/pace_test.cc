// Slow disks and links cost latency, not throughput: how many round trips and syncs a record waits
// for, in virtual time, with the product's default options.
#include <gtest/gtest.h>

#include <list>

#include "server/cluster/feature_level.h"
#include "storage/record_batch/record_batch.h"
#include "tests/seeds.h"
#include "tests/sim/default_nodes.h"
#include "tests/sim/last_copy_writer.h"

namespace jangada::sim {
namespace {

constexpr int64_t kRoundTripUs = 10 * kMs;
constexpr int64_t kSyncUs = 20 * kMs;
/// For the turns of shards, the clients' link, and the time that large batches take on a link.
constexpr int64_t kSlackUs = 6 * kMs;
constexpr int64_t kRunUs = 2 * kSecond;
constexpr int32_t kPartitions = 9;

class PaceTest : public testing::Test, public Judge {
 protected:
  /// An idempotent producer that keeps some batches of one partition in flight.
  struct Producer {
    int32_t partition = 0;
    size_t batch_bytes = 0;
    int64_t longest_pause_us = 0;  // before a batch, so that they come at every moment of a sync
    int32_t sequence = 0;
    int64_t acknowledged = 0;
    int64_t longest_wait_us = 0;

    /// Beside one round trip.
    int64_t syncs() const {
      return (longest_wait_us - kRoundTripUs - kSlackUs + kSyncUs - 1) / kSyncUs;
    }
  };

  void SetUp() override {
    cluster_.network().UseRealSizes();
    for (const NodeId id : cluster_.ids()) {
      cluster_.node(id).clock().Synchronize();
      cluster_.node(id).disk().UseRealSizes();
      cluster_.node(id).Start();
    }
    ASSERT_TRUE(driver_.RunUntil(60 * kSecond, [this] {
      return cluster_.Metadata()->feature_level == server::kNewestFeatureLevel;
    }));
    server::CreateTopic request;
    request.name = "t";
    request.partitions = kPartitions;
    request.replication_factor = 3;
    ASSERT_TRUE(driver_
                    .AskAny<Uuid>([&](server::Broker& broker, auto reply) {
                      broker.CreateTopic(request, std::move(reply));
                    })
                    .ok());
    driver_.RunFor(10 * kSecond);
    for (const NodeId id : cluster_.ids()) cluster_.node(id).SetSyncTime(kSyncUs);
  }
  void Fail(const std::string& checker, const std::string& what) override {
    ADD_FAILURE() << checker << ": " << what;
  }

  GroupId GroupOf(int32_t partition) {
    return cluster_.Metadata()->FindTopic("t")->partitions.at(partition).group;
  }
  NodeId LeaderOf(int32_t partition) {
    return cluster_.LeaderOf(GroupOf(partition)).value_or(NodeId(1));
  }
  /// Of all partitions, as that node knows them.
  raft::Term SumOfTerms(NodeId node) {
    raft::Term sum = 0;
    for (int32_t i = 0; i < kPartitions; ++i) {
      sum += cluster_.node(node).FindReplica(GroupOf(i))->status().term;
    }
    return sum;
  }

  const Producer& Start(Producer producer, int in_flight) {
    Producer& started = producers_.emplace_back(producer);
    for (int i = 0; i < in_flight; ++i) Send(started);
    return started;
  }
  /// On all partitions but the first.
  void StartNeighbours(const std::vector<size_t>& batch_bytes) {
    for (int32_t i = 1; i < kPartitions; ++i) {
      Start({.partition = i,
             .batch_bytes = batch_bytes[i % batch_bytes.size()],
             .longest_pause_us = kSyncUs},
            2);
    }
  }

  void Send(Producer& producer) {
    storage::BatchBuilder builder;
    Record record;
    record.value = std::string(producer.batch_bytes, 'x');
    record.timestamp_ms = cluster_.node(NodeId(1)).broker().DateMs();
    builder.Add(record);
    builder.SetProducer(1, 0, producer.sequence++);
    const server::ProduceRequest request{.where = {"t", producer.partition},
                                         .batch = *builder.Build()};
    cluster_.client_network().Ask<server::ProduceResult>(
        LeaderOf(producer.partition), 30 * kSecond,
        [request](server::Broker& broker, auto reply) {
          broker.Produce(request, std::move(reply));
        },
        [this, &producer, sent_us = world_.now_us()](const Result<server::ProduceResult>& stored) {
          ASSERT_TRUE(stored.ok()) << stored.error().message;
          ++producer.acknowledged;
          producer.longest_wait_us = std::max(producer.longest_wait_us, world_.now_us() - sent_us);
          world_.After(static_cast<int64_t>(random_.Below(producer.longest_pause_us + 1)),
                       [this, &producer] { Send(producer); });
        });
  }

  void Play() { driver_.RunFor(kRunUs); }
  void ExpectAtMostTwoSyncs() const {
    for (const Producer& one : producers_) {
      EXPECT_GT(one.acknowledged, 0);
      EXPECT_LE(one.syncs(), 2) << "batches of " << one.batch_bytes << " bytes wait "
                                << one.longest_wait_us << " us";
    }
  }

  Reached reached_;
  World world_{TestSeed(1)};
  Random random_{TestSeed(1)};
  const Swarm swarm_ = DefaultNodes(kRoundTripUs);
  std::list<Producer> producers_;
  Cluster cluster_{world_, swarm_, *this, reached_};
  LastCopyWriter driver_{cluster_, Random(TestSeed(1))};
};

TEST_F(PaceTest, ALoneRecordWaitsForOneRoundTripAndOneSync) {
  const Producer& lone = Start({.batch_bytes = 200}, 1);
  Play();
  EXPECT_GE(lone.acknowledged, kRunUs / (kRoundTripUs + kSyncUs + kSlackUs));
  EXPECT_LE(lone.acknowledged, kRunUs / (kRoundTripUs + kSyncUs));
  ExpectAtMostTwoSyncs();
}

TEST_F(PaceTest, FiveRequestsInFlightAreAllUnderWay) {
  const Producer& producer = Start({.batch_bytes = 16'000}, 5);
  Play();
  EXPECT_GE(producer.acknowledged, 5 * (kRunUs / (kRoundTripUs + 2 * kSyncUs + kSlackUs)));
  ExpectAtMostTwoSyncs();
}

TEST_F(PaceTest, BehindOtherPartitionsSmallBatches) {
  StartNeighbours({200, 16'000});
  Start({.batch_bytes = 200, .longest_pause_us = kSyncUs}, 1);
  Play();
  ExpectAtMostTwoSyncs();
}

TEST_F(PaceTest, BehindOtherPartitionsBatchesOfAllSizes) {
  StartNeighbours({200, 16'000, 200, 128'000});  // no link is congested
  Play();                                        // the store learns how long its syncs take
  for (Producer& one : producers_) one.longest_wait_us = 0;
  Start({.batch_bytes = 200, .longest_pause_us = kSyncUs}, 1);
  Play();
  ExpectAtMostTwoSyncs();
}

TEST_F(PaceTest, ASlowThirdReplicaDelaysNoAcknowledgement) {
  const NodeId leader = LeaderOf(0);
  const NodeId slow(leader.value() % 3 + 1);
  cluster_.node(slow).SetSyncTime(10 * kSyncUs);
  cluster_.network().SetWeather(leader, slow, {.min_delay_us = 50 * kMs, .max_delay_us = 50 * kMs});
  Start({.batch_bytes = 128'000}, 5);
  Play();
  ExpectAtMostTwoSyncs();
}

/// The parameter is how long each sync takes, in ms: about an election timeout.
class SlowElectionTest : public PaceTest, public testing::WithParamInterface<int64_t> {};

TEST_P(SlowElectionTest, LeadersLeaveASilentNodeAndReturnInFewTerms) {
  const int64_t sync_us = GetParam() * kMs;
  for (const NodeId id : cluster_.ids()) cluster_.node(id).SetSyncTime(sync_us);
  for (const NodeId silent : cluster_.ids()) {
    const NodeId other(silent.value() % 3 + 1);
    const auto count_ready = [&](bool at_silent) {
      int32_t count = 0;
      for (int32_t i = 0; i < kPartitions; ++i) {
        server::Replica* leader = cluster_.node(LeaderOf(i)).FindReplica(GroupOf(i));
        count += leader->IsReadyLeader() && (LeaderOf(i) == silent) == at_silent ? 1 : 0;
      }
      return count;
    };
    const int32_t led = count_ready(true);
    ASSERT_EQ(led, kPartitions / 3);
    const raft::Term before = SumOfTerms(other);
    cluster_.node(silent).Pause();
    // The bound of "Delays" in docs/reference/limits.md.
    const int64_t within_us = (2 * swarm_.config.raft.election_timeout_ms * kMs) + (7 * sync_us);
    const auto have_all_left = [&] { return count_ready(false) == kPartitions; };
    if (!driver_.RunUntil(within_us, have_all_left)) {
      EXPECT_TRUE(driver_.RunUntil(3 * sync_us, have_all_left));
      EXPECT_GT(SumOfTerms(other) - before, led) << "only a repeated election may take longer";
    }
    cluster_.node(silent).Resume();
    driver_.RunFor(60 * kSecond);
    EXPECT_EQ(count_ready(true), led);
    EXPECT_LE(SumOfTerms(other) - before, (2 * led) + 2) << "one each way, but for a split vote";
  }
}

INSTANTIATE_TEST_SUITE_P(Syncs, SlowElectionTest, testing::Values(300, 600, 1'000));

}  // namespace
}  // namespace jangada::sim
