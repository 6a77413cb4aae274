// Placement in seeded clusters of 1 to 100 nodes in uneven racks, which grow between their topics:
// each node gets its share of each topic, however much or little it holds already.
#include <set>

#include "base/random.h"
#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/placement.h"
#include "tests/seeds.h"

namespace jangada::server {
namespace {

class GrowingCluster {
 public:
  /// `racks`: 0 for none. The first racks get more nodes than the last.
  GrowingCluster(uint64_t seed, uint64_t racks) : random_(seed), racks_(racks) {
    MustApply(record::FoundCluster{MakeUuid(7), MakeSeedNodes({1})}, &metadata_);
    Register(1);
  }

  void GrowTo(int32_t nodes) {
    for (auto id = static_cast<int32_t>(nodes_.size()) + 1; id <= nodes; ++id) {
      MustApply(record::AdmitNode{NodeId(id)}, &metadata_);
      Register(id);
    }
  }

  /// Creates the topic or adds to it, and returns all its partitions.
  Assignment Place(const std::string& name, int32_t partitions, int32_t replicas) {
    const auto old = metadata_.FindTopic(name);
    Assignment placed = PlacePartitions(metadata_, Candidates(metadata_, nodes_), partitions,
                                        replicas, {}, old.get())
                            .value();
    if (old == nullptr) {
      MustApply(MakeTopic(name, placed), &metadata_);
      return placed;
    }
    record::AddPartitions more;
    more.topic = name;
    more.topic_id = old->id;
    more.first = static_cast<int32_t>(old->partitions.size());
    more.assignment = placed;
    MustApply(more, &metadata_);
    for (const PartitionInfo& partition : old->partitions) placed.push_back(partition.replicas);
    return placed;
  }

  /// The widest difference between two nodes of one rack, or between any two.
  int Gap(const std::map<NodeId, int>& counts, bool within_racks) const {
    std::map<std::string, std::set<int>> found;
    for (const NodeId node : nodes_) {
      found[within_racks ? RackOf(node) : ""].insert(counts.contains(node) ? counts.at(node) : 0);
    }
    int gap = 0;
    for (const auto& [rack, some] : found) gap = std::max(gap, *some.rbegin() - *some.begin());
    return gap;
  }

  size_t CountRacks(const std::vector<NodeId>& nodes) const {
    std::set<std::string> racks;
    for (const NodeId node : nodes) racks.insert(RackOf(node));
    return racks.size();
  }

  const std::vector<NodeId>& nodes() const { return nodes_; }

 private:
  void Register(int32_t id) {
    const std::string rack =
        racks_ == 0 ? "" : std::to_string(std::min(random_.Below(racks_), random_.Below(racks_)));
    MustApply(record::RegisterNode{MakeNode(id, rack)}, &metadata_);
    nodes_.emplace_back(id);
  }
  const std::string& RackOf(NodeId node) const { return metadata_.FindNode(node)->rack; }

  Random random_;
  const uint64_t racks_;
  ClusterMetadata metadata_;
  std::vector<NodeId> nodes_;
};

struct NodeShares {
  void Add(const Assignment& partitions) {
    for (const std::vector<NodeId>& nodes : partitions) {
      ++leaders[nodes.front()];
      for (const NodeId node : nodes) ++replicas[node];
    }
  }
  std::map<NodeId, int> leaders;
  std::map<NodeId, int> replicas;
};

TEST(PlacementProperty, EveryNodeGetsItsShareOfEachTopic) {
  for (uint64_t run = 0; run < 100; run += run < 15 ? 1 : 6) {
    SCOPED_TRACE(testing::Message() << "seed " << TestSeed(run));
    Random random(TestSeed(run));
    const auto up_to = [&](uint64_t most) { return static_cast<int32_t>(random.Between(1, most)); };
    const uint64_t racks = random.Below(6);
    GrowingCluster cluster(random.Next(), racks);
    for (const int32_t nodes : {up_to(run + 1), static_cast<int32_t>(run + 1)}) {
      cluster.GrowTo(nodes);
      for (const int32_t partitions : {up_to(400), 1, up_to(nodes), up_to(3 * nodes)}) {
        const int32_t replicas = std::min(up_to(5), nodes);
        SCOPED_TRACE(testing::Message() << partitions << " x " << replicas << " on " << nodes);
        const Assignment placed =
            cluster.Place(std::to_string(random.Next()), partitions, replicas);
        for (const std::vector<NodeId>& one : placed) {
          ASSERT_EQ(std::ssize(std::set(one.begin(), one.end())), replicas);
          ASSERT_EQ(cluster.CountRacks(one),
                    std::min(one.size(), cluster.CountRacks(cluster.nodes())));
        }
        NodeShares shares;
        shares.Add(placed);
        ASSERT_LE(cluster.Gap(shares.replicas, /*within_racks=*/true), 1);
        ASSERT_LE(cluster.Gap(shares.leaders, /*within_racks=*/false), 1);
      }
    }
  }
}

TEST(PlacementProperty, WhatDoesNotDivideEvenlyLevelsTheTotals) {
  for (uint64_t run = 0; run < 100; run += 3) {
    SCOPED_TRACE(testing::Message() << "seed " << TestSeed(run));
    Random random(TestSeed(run));
    GrowingCluster cluster(random.Next(), 0);
    const auto nodes = static_cast<int32_t>(run + 1);
    cluster.GrowTo(nodes);
    NodeShares totals;
    for (int topic = 0; topic < 40; ++topic) {
      const auto partitions = static_cast<int32_t>(random.Between(1, 12));
      totals.Add(cluster.Place(std::to_string(topic), partitions, std::min(nodes, 3)));
    }
    ASSERT_LE(cluster.Gap(totals.replicas, /*within_racks=*/false), 1);
    ASSERT_LE(cluster.Gap(totals.leaders, /*within_racks=*/false), 2);
  }
}

TEST(PlacementProperty, ATopicThatGrowsByOnePartitionAtATimeIsSpreadToo) {
  GrowingCluster cluster(1, 0);
  cluster.GrowTo(9);
  cluster.Place("old", 900, 3);
  cluster.GrowTo(10);
  for (int i = 1; i < 40; ++i) cluster.Place("new", 1, 3);
  NodeShares shares;
  shares.Add(cluster.Place("new", 1, 3));
  EXPECT_EQ(shares.replicas[NodeId(10)], 12);
  EXPECT_NEAR(shares.leaders[NodeId(10)], 4, 1);
}

TEST(PlacementProperty, ANodeHasManyPartnersThoughTheTotalsDiffer) {
  GrowingCluster cluster(1, 0);
  for (int32_t nodes = 3; nodes <= 12; ++nodes) {
    cluster.GrowTo(nodes);
    cluster.Place(std::to_string(nodes), 100, 3);
  }
  std::set<NodeId> partners;
  for (const std::vector<NodeId>& nodes : cluster.Place("new", 120, 3)) {
    if (std::ranges::count(nodes, NodeId(12)) > 0) partners.insert(nodes.begin(), nodes.end());
  }
  EXPECT_GE(partners.size(), 10u);
}

}  // namespace
}  // namespace jangada::server
