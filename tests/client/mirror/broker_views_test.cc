// Which of the brokers' answers a mirror believes.
#include "client/mirror/source/broker_views.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"

namespace jangada::client::mirror {
namespace {

HostPort BrokerAt(int32_t id) { return {"broker-" + std::to_string(id), 9092}; }

/// Of a cluster with the topic "orders", which has one partition.
BrokerView SaidBy(int32_t broker, const std::vector<int32_t>& listed, SourceLeader leader) {
  BrokerView view{.address = BrokerAt(broker), .cluster = {}};
  for (const int32_t id : listed) view.cluster.brokers[id] = BrokerAt(id);
  view.cluster.topics["orders"].partitions = {leader};
  return view;
}

SourceLeader LeaderIn(const MergedView& merged) {
  return merged.cluster.topics.at("orders").partitions.at(0);
}

TEST(MergeViews, FollowsTheHighestEpochAndItsBroker) {
  const MergedView merged =
      MergeViews({SaidBy(1, {1, 2, 3}, {1, 4}), SaidBy(2, {1, 2, 3}, {2, 5})});
  EXPECT_EQ(LeaderIn(merged), (SourceLeader{2, 5}));
  EXPECT_EQ(merged.newest.host, "broker-2");
  ASSERT_EQ(merged.silent.size(), 1U);
  EXPECT_EQ(merged.silent.front().host, "broker-3");
}

TEST(MergeViews, BelievesThatAPartitionHasLostItsLeader) {
  EXPECT_EQ(LeaderIn(MergeViews({SaidBy(1, {1, 2}, {1, 4}), SaidBy(2, {2}, {-1, 5})})).broker, -1);
}

TEST(MergeViews, ComparesNoEpochsOfTwoTopicsWithOneName) {
  Random random(1);
  BrokerView created_again = SaidBy(2, {2}, {2, 0});
  created_again.cluster.topics["orders"].id = Uuid::Make(random);
  EXPECT_EQ(LeaderIn(MergeViews({SaidBy(1, {1, 2}, {1, 9}), created_again})), (SourceLeader{2, 0}));
}

TEST(MergeViews, KnowsABrokerThatLedNothingByItsAbsenceFromTheOthersLists) {
  BrokerView dropped = SaidBy(1, {1, 2}, {2, 4});
  dropped.cluster.topics["deleted"].partitions = {{2, 0}};
  BrokerView behind_balancer = dropped;
  behind_balancer.address = {"balancer", 9092};
  const MergedView merged = MergeViews({dropped, behind_balancer, SaidBy(2, {2}, {2, 4})});
  EXPECT_EQ(merged.newest.host, "broker-2");
  EXPECT_FALSE(merged.cluster.topics.contains("deleted"));
  EXPECT_TRUE(merged.silent.empty());
}

TEST(MergeViews, CountsTheEpochsOfTheClustersOwnTopics) {
  std::vector<BrokerView> views = {SaidBy(1, {1, 2}, {2, 4}), SaidBy(2, {1, 2}, {2, 4})};
  views[0].internal.topics["__consumer_offsets"].partitions = {{1, 0}};
  views[1].internal.topics["__consumer_offsets"].partitions = {{2, 1}};
  EXPECT_EQ(MergeViews(views).newest.host, "broker-2");
}

TEST(MergeViews, HasANewTopicThatOneSoundBrokerKnows) {
  BrokerView first_to_know = SaidBy(2, {1, 2}, {1, 4});
  first_to_know.cluster.topics["new"].partitions = {{2, 0}};
  EXPECT_TRUE(
      MergeViews({SaidBy(1, {1, 2}, {1, 4}), first_to_know}).cluster.topics.contains("new"));
}

TEST(MergeViews, IgnoresAnotherCluster) {
  BrokerView stranger = SaidBy(2, {2}, {2, 99});
  stranger.cluster.id = "another";
  EXPECT_EQ(LeaderIn(MergeViews({SaidBy(1, {1}, {1, 4}), stranger})), (SourceLeader{1, 4}));
}

}  // namespace
}  // namespace jangada::client::mirror
