// The cluster that the tests of the APIs stand on does what it says.
#include "tests/server/node/memory_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "tests/server/node/memory_network.h"

namespace jangada::server::testing {
namespace {

using ::testing::ElementsAre;

const TopicPartition kFirst{"t", 0};

class MemoryClusterTest : public ::testing::Test {
 protected:
  /// Writes one record where the partition is led.
  Result<ProduceResult> Produce(const std::string& value) {
    storage::BatchBuilder builder;
    builder.Add({.timestamp_ms = 1000, .value = value});
    std::promise<Result<ProduceResult>> promise;
    cluster_.broker(cluster_.AwaitLeader(kFirst).node)
        .Produce({.where = kFirst, .batch = builder.Build().value()},
                 [&](Result<ProduceResult> result) { promise.set_value(std::move(result)); });
    return promise.get_future().get();
  }
  std::vector<std::string> Values() {
    std::vector<std::string> values;
    for (const storage::Record& record : cluster_.Records(kFirst)) values.push_back(*record.value);
    return values;
  }

  MemoryCluster cluster_{{.election_timeout_ms = kFailoverElectionTimeoutMs}};
};

TEST_F(MemoryClusterTest, EachNodeKnowsWhoLeadsAndTheLeadershipMoves) {
  cluster_.CreateTopic("t", {{NodeId(2), NodeId(1), NodeId(3)}});
  EXPECT_EQ(cluster_.AwaitLeader(kFirst).node, NodeId(2));
  ASSERT_TRUE(Produce("a").ok());
  cluster_.MoveLeadership(kFirst, NodeId(3));
  ASSERT_TRUE(Produce("b").ok());
  EXPECT_THAT(Values(), ElementsAre("a", "b"));
}

TEST_F(MemoryClusterTest, ANodeThatStoppedOrWasKilledComesBackWithItsLog) {
  cluster_.CreateTopic("t", 1, NodeId(2));
  ASSERT_TRUE(Produce("a").ok());
  cluster_.Stop(NodeId(2));
  EXPECT_THAT(cluster_.broker(NodeId(1)).LiveNodes(), ElementsAre(NodeId(1), NodeId(3)));
  cluster_.Start(NodeId(2));
  ASSERT_TRUE(Produce("b").ok());
  cluster_.Kill(NodeId(2));
  cluster_.Start(NodeId(2));
  EXPECT_THAT(Values(), ElementsAre("a", "b"));
}

TEST_F(MemoryClusterTest, WhoIsCutOffLosesItsLeadershipToTheOthers) {
  cluster_.CreateTopic("t", {{NodeId(1), NodeId(2), NodeId(3)}});
  ASSERT_TRUE(Produce("a").ok());
  cluster_.network().Cut(NodeId(1));
  EXPECT_TRUE(Eventually([&] {
    const auto leader = cluster_.broker(NodeId(2)).KnownLeaderOf(kFirst);
    return leader && leader->node != NodeId(1);
  }));
  cluster_.network().Heal(NodeId(1));
  ASSERT_TRUE(Produce("b").ok());
  EXPECT_THAT(Values(), ElementsAre("a", "b"));
}

TEST_F(MemoryClusterTest, WhatIsHeldBackArrivesOnceItIsReleased) {
  cluster_.CreateTopic("t", {{NodeId(1), NodeId(2), NodeId(3)}});
  cluster_.network().Hold(NodeId(2));
  ASSERT_TRUE(Produce("a").ok()) << "two of three are enough";
  cluster_.network().Release(NodeId(2));
  cluster_.MoveLeadership(kFirst, NodeId(2));
  EXPECT_THAT(Values(), ElementsAre("a"));
}

}  // namespace
}  // namespace jangada::server::testing
