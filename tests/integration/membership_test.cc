// Clusters whose members are not those of anybody's configuration any more come back all the same.
#include <gtest/gtest.h>

#include "tests/integration/load.h"
#include "tests/integration/test_cluster.h"

namespace jangada::integration {
namespace {

/// Admits and starts a node with the seed nodes in its configuration.
int Join(TestCluster& cluster, client::Client& client) {
  const int node = cluster.AddJoiner();
  EXPECT_TRUE(client.AddNode(node, kCallMs).ok());
  cluster.Start(node);
  EXPECT_TRUE(cluster.WaitServing({node}));
  return node;
}

/// Whether the controller has as many voters as it can have, so that each of `nodes` counts.
bool AllReplicated(client::Client& client, const std::string& topic, std::vector<int32_t> on) {
  return Eventually([&] {
    const auto states = client.DescribePartitions({topic}, kCallMs);
    return states.ok() && states->size() == 1 && states->front().from_leader &&
           states->front().replicas.size() == on.size() &&
           std::all_of(states->front().replicas.begin(), states->front().replicas.end(),
                       [](const auto& replica) { return replica.voter && replica.caught_up; });
  });
}

void KillAndStart(TestCluster& cluster, const std::vector<int>& nodes) {
  for (const int node : nodes) {
    if (cluster.Runs(node)) cluster.Kill(node);
  }
  for (const int node : nodes) cluster.Start(node);
}

TEST(MembershipTest, AClusterThatGrewFromOneNodeSurvivesThePowerLossOfAll) {
  TestCluster cluster(1);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 1, 1);
  ASSERT_TRUE(load.Produce(200));
  Join(cluster, load.client());
  Join(cluster, load.client());
  ASSERT_TRUE(load.client().MovePartition({"t", 0}, {1, 2, 3}, kCallMs).ok());
  ASSERT_TRUE(AllReplicated(load.client(), "t", {1, 2, 3}));
  KillAndStart(cluster, {1, 2, 3});
  ASSERT_TRUE(cluster.WaitServing({1, 2, 3}));
  EXPECT_TRUE(load.Produce(50));
  EXPECT_EQ(load.Judge(*cluster.MakeClient({3})), "");
}

TEST(MembershipTest, ANodeWhoseSeedNodesWereReplacedComesBackAloneAndWithAllOthers) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 1, 3);
  ASSERT_TRUE(load.Produce(200));
  Join(cluster, load.client());
  Join(cluster, load.client());
  const auto client = cluster.MakeClient({3, 4, 5});
  for (const int seed_node : {1, 2}) {
    ASSERT_TRUE(client->RemoveNode(seed_node, 2 * kCallMs).ok());
    EXPECT_GE(cluster.WaitForEnd(seed_node), 0) << "it holds nothing any more";
  }
  ASSERT_TRUE(AllReplicated(*client, "t", {3, 4, 5}));
  KillAndStart(cluster, {3});
  ASSERT_TRUE(cluster.WaitServing({3, 4, 5}));
  KillAndStart(cluster, {3, 4, 5});
  ASSERT_TRUE(cluster.WaitServing({3, 4, 5}));
  EXPECT_EQ(load.Judge(*client), "");
}

TEST(MembershipTest, NodesThatAllGetNewAddressesMeetAgain) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.StartAndServe());
  Load load(cluster, "t", 1, 3);
  ASSERT_TRUE(load.Produce(200));
  const int joined = Join(cluster, load.client());
  for (const int node : cluster.nodes()) ASSERT_EQ(cluster.Terminate(node), 0);
  for (const int node : cluster.nodes()) cluster.TakePorts(node);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitServing({1, 2, 3, joined})) << "after a clean stop";
  for (const int node : cluster.nodes()) cluster.Kill(node);
  for (const int node : cluster.nodes()) cluster.TakePorts(node);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitServing({1, 2, 3, joined})) << "after a power loss";
  EXPECT_EQ(load.Judge(*cluster.MakeClient()), "");
}

}  // namespace
}  // namespace jangada::integration
