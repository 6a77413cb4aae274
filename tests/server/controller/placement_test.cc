// Placement: properties over many clusters, and the plans for nodes that go and come.
#include "server/controller/placement.h"

#include <set>

#include "fakes.h"
#include "gtest/gtest.h"

namespace jangada::server {
namespace {

struct Spread {
  std::map<NodeId, int> replicas;
  std::map<NodeId, int> leaders;
};

Spread Count(const std::vector<std::vector<NodeId>>& placed) {
  Spread spread;
  for (const auto& replicas : placed) {
    ++spread.leaders[replicas.front()];
    for (const NodeId node : replicas) ++spread.replicas[node];
  }
  return spread;
}

int Range(const std::map<NodeId, int>& counts, const std::vector<Candidate>& candidates) {
  int low = 1 << 30;
  int high = 0;
  for (const Candidate& candidate : candidates) {
    auto it = counts.find(candidate.node);
    const int count = it == counts.end() ? 0 : it->second;
    low = std::min(low, count);
    high = std::max(high, count);
  }
  return high - low;
}

ClusterMetadata ClusterOf(int nodes, int racks) {
  ClusterMetadata metadata;
  std::vector<SeedDisk> seed_nodes;
  for (int id = 1; id <= nodes; ++id) {
    seed_nodes.push_back({NodeId(id), PeerEndpoint(id), DiskOf(id)});
  }
  MustApply(record::FoundCluster{MakeUuid(7), seed_nodes}, &metadata);
  for (int id = 1; id <= nodes; ++id) {
    const std::string rack = racks == 0 ? "" : "rack-" + std::to_string(id % racks);
    MustApply(record::RegisterNode{MakeNode(id, rack)}, &metadata);
  }
  return metadata;
}

std::vector<Candidate> AllOf(const ClusterMetadata& metadata) {
  std::vector<NodeId> fit;
  for (const auto& [id, node] : metadata.nodes) fit.push_back(id);
  return Candidates(metadata, fit);
}

TEST(Placement, EachNodeLeadsOnAllOfItsShards) {
  for (const int nodes : {2, 3, 4, 5, 6}) {
    const ClusterMetadata metadata = ClusterOf(nodes, 0);
    for (const int shards : {2, 3, 4, 6, 8, 12}) {
      SCOPED_TRACE(testing::Message() << nodes << " nodes, " << shards << " shards");
      const Assignment placed =
          PlacePartitions(metadata, AllOf(metadata), 2 * nodes * shards, std::min(nodes, 3))
              .value();
      Assignment spread = placed;
      SpreadLeadersOverShards(shards, &spread);
      EXPECT_TRUE(std::ranges::is_permutation(spread, placed));
      std::set<std::pair<NodeId, size_t>> leading;
      for (size_t i = 0; i < spread.size(); ++i) leading.emplace(spread[i].front(), i % shards);
      EXPECT_EQ(std::ssize(leading), nodes * shards);
    }
  }
}

TEST(Placement, WithoutRacksReplicasAndLeadersAreLevelInEveryShapeOfCluster) {
  for (int nodes = 1; nodes <= 9; ++nodes) {
    const ClusterMetadata metadata = ClusterOf(nodes, 0);
    for (int replicas = 1; replicas <= std::min(nodes, 5); ++replicas) {
      for (const int partitions : {1, 2, 3, 6, 7, 12, 50}) {
        SCOPED_TRACE(testing::Message() << nodes << " nodes, " << partitions << " partitions, "
                                        << replicas << " replicas");
        const auto placed = PlacePartitions(metadata, AllOf(metadata), partitions, replicas);
        ASSERT_TRUE(placed.ok()) << placed.error();
        ASSERT_EQ(placed->size(), static_cast<size_t>(partitions));
        for (const auto& list : *placed) {
          EXPECT_EQ(list.size(), static_cast<size_t>(replicas));
          EXPECT_EQ(std::set<NodeId>(list.begin(), list.end()).size(), list.size());
        }
        const Spread spread = Count(*placed);
        EXPECT_LE(Range(spread.replicas, AllOf(metadata)), 1);
        EXPECT_LE(Range(spread.leaders, AllOf(metadata)), 2);
      }
    }
  }
}

TEST(Placement, SixPartitionsOnThreeNodesGiveEachTwoLeaders) {
  const ClusterMetadata metadata = ClusterOf(3, 0);
  const auto placed = PlacePartitions(metadata, AllOf(metadata), 6, 3);
  ASSERT_TRUE(placed.ok());
  EXPECT_EQ(Range(Count(*placed).leaders, AllOf(metadata)), 0);
}

TEST(Placement, ReplicasStandOnAsManyRacksAsThereAre) {
  for (int racks = 1; racks <= 4; ++racks) {
    const ClusterMetadata metadata = ClusterOf(8, racks);
    for (int replicas = 1; replicas <= 4; ++replicas) {
      const auto placed = PlacePartitions(metadata, AllOf(metadata), 24, replicas);
      ASSERT_TRUE(placed.ok());
      for (const auto& list : *placed) {
        std::set<std::string> used;
        for (const NodeId node : list) used.insert(metadata.FindNode(node)->rack);
        EXPECT_EQ(used.size(), static_cast<size_t>(std::min(racks, replicas)));
      }
    }
  }
}

TEST(Placement, LaterTopicsEvenOutWhatEarlierOnesDid) {
  ClusterMetadata metadata = ClusterOf(5, 0);
  for (int i = 0; i < 40; ++i) {  // many small topics
    auto placed = PlacePartitions(metadata, AllOf(metadata), 1, 3);
    ASSERT_TRUE(placed.ok());
    MustApply(MakeTopic("t" + std::to_string(i), *std::move(placed)), &metadata);
  }
  std::vector<std::vector<NodeId>> all;
  for (const auto& [name, topic] : metadata.topics) all.push_back(topic->partitions[0].replicas);
  EXPECT_LE(Range(Count(all).replicas, AllOf(metadata)), 1);
  EXPECT_LE(Range(Count(all).leaders, AllOf(metadata)), 2);
}

TEST(Placement, ADeadNodesPartitionsSpreadOverAllOthers) {
  const ClusterMetadata metadata = ClusterOf(6, 0);
  const auto placed = PlacePartitions(metadata, AllOf(metadata), 60, 2);
  ASSERT_TRUE(placed.ok());
  std::set<NodeId> partners;
  for (const auto& list : *placed) {
    if (list[0] == NodeId(1)) partners.insert(list[1]);
    if (list[1] == NodeId(1)) partners.insert(list[0]);
  }
  EXPECT_EQ(partners.size(), 5u);
}

TEST(Placement, RefusesWhatCannotBePlaced) {
  const ClusterMetadata metadata = ClusterOf(2, 0);
  for (const auto& [partitions, replicas] : {std::pair(1, 3), {0, 1}, {-1, 1}, {1, 0}}) {
    const auto placed = PlacePartitions(metadata, AllOf(metadata), partitions, replicas);
    ASSERT_FALSE(placed.ok());
    EXPECT_EQ(placed.error().code, ErrorCode::kInvalidArgument);
  }
}

TEST(Placement, UnfitNodesGetOnlyTheMinorityThatFitNodesCannotTake) {
  for (int nodes = 1; nodes <= 7; ++nodes) {
    const ClusterMetadata metadata = ClusterOf(nodes, 0);
    for (int fit = 0; fit <= nodes; ++fit) {
      std::vector<Candidate> candidates = AllOf(metadata);
      candidates.resize(static_cast<size_t>(fit));
      const auto is_fit = [fit](NodeId node) { return node <= NodeId(fit); };
      for (int replicas = 1; replicas <= nodes; ++replicas) {
        SCOPED_TRACE(testing::Message() << replicas << " on " << fit << " of " << nodes);
        const auto placed = PlacePartitions(metadata, candidates, 12, replicas);
        ASSERT_EQ(placed.ok(), 2 * fit > replicas);
        if (!placed.ok()) {
          EXPECT_EQ(placed.error().code, ErrorCode::kFailedPrecondition);
          continue;
        }
        for (const std::vector<NodeId>& list : *placed) {
          EXPECT_EQ(std::ssize(std::set<NodeId>(list.begin(), list.end())), replicas);
          EXPECT_EQ(std::ranges::count_if(list, is_fit), std::min(fit, replicas));
          EXPECT_TRUE(is_fit(list.front()));
        }
        if (fit >= replicas) continue;
        EXPECT_LE(Range(Count(*placed).leaders, candidates), 1);
      }
    }
  }
}

TEST(Placement, UnfitNodesShareTheirReplicasAndAddARack) {
  const ClusterMetadata metadata = ClusterOf(6, 3);
  const auto placed = PlacePartitions(metadata, Candidates(metadata, Nodes({1, 2})), 8, 3);
  const std::map<NodeId, int> expected = {
      {NodeId(1), 8}, {NodeId(2), 8}, {NodeId(3), 4}, {NodeId(6), 4}};
  EXPECT_EQ(Count(placed.value()).replicas, expected);
}

TEST(Placement, ANodeThatNeverStartedIsLeavingOrIsWithoutItsDiskGetsNoReplica) {
  const auto refusal = [](const auto& change) {
    ClusterMetadata metadata = ClusterOf(3, 0);
    change(metadata, metadata.nodes.at(NodeId(3)));
    const auto placed = PlacePartitions(metadata, Candidates(metadata, Nodes({1, 2})), 1, 3);
    return placed.ok() ? "" : placed.error().message;
  };
  EXPECT_NE(refusal([](auto&, NodeInfo& node) { node.disk_id = {}; }).find("only 2 have joined"),
            std::string::npos);
  EXPECT_EQ(refusal([](auto&, NodeInfo& node) { node.grpc = {}; }), "") << "a seed node has a disk";
  EXPECT_NE(refusal([](auto&, NodeInfo& node) { node.removing = true; }), "");
  EXPECT_NE(refusal([](auto& all, NodeInfo& node) { all.lost_disks = {node.disk_id}; }), "");
}

TEST(Placement, ARestoreWaitsForAFitNodeForEachReplica) {
  const ClusterMetadata metadata = ClusterOf(3, 0);
  const auto placed = PlaceOnCandidates(metadata, Candidates(metadata, Nodes({1, 2})), 1, 3);
  ASSERT_FALSE(placed.ok());
  EXPECT_EQ(placed.error().code, ErrorCode::kFailedPrecondition);
}

TEST(Placement, CandidatesAreRegisteredFitAndStay) {
  ClusterMetadata metadata = ClusterOf(3, 0);
  MustApply(record::AdmitNode{NodeId(4)}, &metadata);
  MustApply(record::RemoveNode{NodeId(2)}, &metadata);
  const auto candidates = Candidates(metadata, Nodes({1, 2, 4}));
  ASSERT_EQ(candidates.size(), 1u);
  EXPECT_EQ(candidates[0].node, NodeId(1));
}

TEST(Placement, ARemovedNodeIsReplacedWhereAnotherIsFree) {
  ClusterMetadata metadata = ClusterOf(4, 0);
  MustApply(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({2, 3, 4}), Nodes({3, 1, 4})}), &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  const auto changes = PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100);
  MustApply(record::ChangeReplicas{changes}, &metadata);
  for (const PartitionInfo& partition : metadata.FindTopic("t")->partitions) {
    const std::set<NodeId> replicas(partition.replicas.begin(), partition.replicas.end());
    EXPECT_EQ(replicas, (std::set<NodeId>{NodeId(1), NodeId(2), NodeId(4)}));
  }
}

TEST(Placement, ARemovedNodeJustGoesWhereNoOtherIsFree) {
  ClusterMetadata metadata = ClusterOf(3, 0);
  MustApply(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({3, 1, 2})}), &metadata);
  MustApply(MakeTopic("alone", {Nodes({3})}), &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  MustApply(record::ChangeReplicas{PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100)},
            &metadata);
  EXPECT_EQ(metadata.FindTopic("t")->partitions[0].replicas, Nodes({1, 2}));
  EXPECT_EQ(metadata.FindTopic("t")->partitions[1].replicas.size(), 2u);
  EXPECT_NE(metadata.FindTopic("alone")->partitions[0].replicas, Nodes({3}));
  // A partition whose only replica has nowhere to go keeps it.
  const auto stuck =
      PlanRemoval(metadata, {}, metadata.FindTopic("alone")->partitions[0].replicas[0], 9);
  for (const record::ReplicaChange& change : stuck) EXPECT_FALSE(change.replicas.empty());
}

TEST(Placement, WhereEveryOtherNodeIsLeavingOneComesBackForARemovedOne) {
  // It was on its way from 1 to 3 by way of 2 when 3 lost its disk: 1 still has all there is.
  ClusterMetadata metadata = ClusterOf(3, 0);
  MustApply(MakeTopic("t", {Nodes({1})}), &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2})}}}, &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 2, Nodes({3})}}}, &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  MustApply(record::ChangeReplicas{PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100)},
            &metadata);
  EXPECT_NE(metadata.FindGroup(GroupId(1))->replicas, Nodes({3}));
  EXPECT_TRUE(PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100).empty());
}

TEST(Placement, FillsUpOnlyWithNodesThatAreNotLeaving) {
  ClusterMetadata metadata = ClusterOf(3, 0);
  MustApply(MakeTopic("t", {Nodes({1, 2, 3})}), &metadata);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 2})}}}, &metadata);
  EXPECT_TRUE(PlanFillUp(metadata, AllOf(metadata), 100).empty()) << "3 has not left yet";
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata);
  const auto changes = PlanFillUp(metadata, AllOf(metadata), 100);
  ASSERT_EQ(changes.size(), 1u);
  EXPECT_EQ(changes[0].replicas, Nodes({1, 2, 3}));
  EXPECT_EQ(changes[0].revision, 2u);
  MustApply(record::ChangeReplicas{changes}, &metadata);
  EXPECT_TRUE(PlanFillUp(metadata, AllOf(metadata), 100).empty());
}

TEST(Placement, ANodeThatFillsUpGetsItsShareOfLeaderships) {
  ClusterMetadata metadata = ClusterOf(3, 0);
  auto placed = PlacePartitions(metadata, AllOf(metadata), 6, 3);
  ASSERT_TRUE(placed.ok());
  MustApply(MakeTopic("t", *std::move(placed)), &metadata);
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  MustApply(record::ChangeReplicas{PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100)},
            &metadata);
  for (uint64_t group = 1; group <= 6; ++group) {
    MustApply(record::SettleReplicas{GroupId(group), 2}, &metadata);
  }
  MustApply(record::ForgetNode{NodeId(3)}, &metadata);
  MustApply(record::AdmitNode{NodeId(3)}, &metadata);
  MustApply(record::RegisterNode{MakeNode(3)}, &metadata);
  MustApply(record::ChangeReplicas{PlanFillUp(metadata, AllOf(metadata), 100)}, &metadata);
  std::vector<std::vector<NodeId>> lists;
  for (const auto& partition : metadata.FindTopic("t")->partitions) {
    lists.push_back(partition.replicas);
  }
  EXPECT_LE(Range(Count(lists).leaders, AllOf(metadata)), 1);
}

void MoveAndSettle(const std::vector<record::ReplicaChange>& changes, ClusterMetadata* metadata) {
  MustApply(record::ChangeReplicas{changes}, metadata);
  for (const auto& change : changes)
    MustApply(record::SettleReplicas{change.group, change.revision + 1}, metadata);
}

TEST(Placement, ANodeThatReplacesAnotherGetsItsShareOfEachTopic) {
  for (const int nodes : {3, 4, 5, 6}) {
    SCOPED_TRACE(nodes);
    ClusterMetadata metadata = ClusterOf(nodes, nodes == 6 ? 3 : 0);
    MustApply(MakeTopic("idle", *PlacePartitions(metadata, AllOf(metadata), 6 * nodes, 3)),
              &metadata);
    MustApply(MakeTopic("used", *PlacePartitions(metadata, AllOf(metadata), 2 * nodes, 3)),
              &metadata);
    const std::string rack = metadata.FindNode(NodeId(3))->rack;
    MustApply(record::RemoveNode{NodeId(3)}, &metadata);
    MoveAndSettle(PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100), &metadata);
    MustApply(record::ForgetNode{NodeId(3)}, &metadata);
    MustApply(record::AdmitNode{NodeId(9)}, &metadata);
    EXPECT_FALSE(PlanReplacement(metadata, AllOf(metadata), NodeId(9))) << "it has not started";
    MustApply(record::RegisterNode{MakeNode(9, rack)}, &metadata);
    MoveAndSettle(PlanFillUp(metadata, AllOf(metadata), 100), &metadata);
    for (int round = 0; round < 10; ++round) {
      const auto changes = PlanReplacement(metadata, AllOf(metadata), NodeId(9)).value();
      EXPECT_LE(changes.size(), kReplacementsAtOnce);
      MoveAndSettle(changes, &metadata);
    }
    Assignment used;
    for (const auto& one : metadata.FindTopic("used")->partitions) used.push_back(one.replicas);
    EXPECT_NEAR(Count(used).leaders[NodeId(9)], 2, nodes == 3 ? 0 : 1);
    EXPECT_NEAR(Count(used).replicas[NodeId(9)], 6, 1);

    MustApply(record::AdmitNode{NodeId(10)}, &metadata);
    MustApply(record::RegisterNode{MakeNode(10)}, &metadata);
    EXPECT_TRUE(PlanReplacement(metadata, AllOf(metadata), NodeId(10)).value().empty())
        << "it replaces nobody";
  }
}

TEST(Placement, ANodeThatReplacesAnotherDoesNotLeadAllTheSmallTopics) {
  ClusterMetadata metadata = ClusterOf(9, 3);
  const auto create = [&](const std::string& name, int partitions) {
    MustApply(MakeTopic(name, *PlacePartitions(metadata, AllOf(metadata), partitions, 3)),
              &metadata);
  };
  create("wide", 90);
  for (int i = 0; i < 36; ++i) create("small" + std::to_string(i), 1);
  const std::string rack = metadata.FindNode(NodeId(3))->rack;
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  MoveAndSettle(PlanRemoval(metadata, AllOf(metadata), NodeId(3), 100), &metadata);
  MustApply(record::ForgetNode{NodeId(3)}, &metadata);
  MustApply(record::AdmitNode{NodeId(10)}, &metadata);
  MustApply(record::RegisterNode{MakeNode(10, rack)}, &metadata);
  for (int round = 0; round < 20; ++round)
    MoveAndSettle(PlanReplacement(metadata, AllOf(metadata), NodeId(10)).value(), &metadata);
  Assignment all;
  for (const auto& [name, topic] : metadata.topics) {
    for (const PartitionInfo& one : topic->partitions) all.push_back(one.replicas);
  }
  EXPECT_NEAR(Count(all).leaders[NodeId(10)], 14, 2);
}

TEST(Placement, PlansStayWithinTheirBound) {
  ClusterMetadata metadata = ClusterOf(3, 0);
  std::vector<std::vector<NodeId>> many(50, Nodes({1, 2}));
  MustApply(MakeTopic("t", many), &metadata);
  EXPECT_EQ(PlanRemoval(metadata, AllOf(metadata), NodeId(2), 20).size(), 20u);
}

}  // namespace
}  // namespace jangada::server
