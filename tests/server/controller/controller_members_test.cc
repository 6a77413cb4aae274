// Who votes in the controller's group: their number, their racks, and voters that are dead.
#include "server/controller/controller_members.h"

#include <algorithm>

#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/controller/nodes.h"

namespace jangada::server {
namespace {

/// A node for each letter, which names its rack. A space: it has none.
ClusterMetadata InRacks(const std::string& racks) {
  ClusterMetadata metadata;
  std::vector<SeedDisk> seed_nodes;
  for (int id = 1; id <= std::ssize(racks); ++id) {
    seed_nodes.push_back({NodeId(id), PeerEndpoint(id), DiskOf(id)});
  }
  MustApply(record::FoundCluster{MakeUuid(7), seed_nodes}, &metadata);
  int id = 0;
  for (const char rack : racks) {
    const std::string name = rack == ' ' ? "" : std::string(1, rack);
    MustApply(record::RegisterNode{MakeNode(++id, name)}, &metadata);
  }
  return metadata;
}

/// All nodes but `down` are live and ready, and node 1 leads.
VoterView AllUpBut(const std::vector<NodeId>& down, const ClusterMetadata& metadata,
                   std::vector<NodeId> voters) {
  VoterView view{.voters = std::move(voters), .live = {}, .leader = NodeId(1)};
  for (const auto& [id, node] : metadata.nodes) {
    if (!Contains(down, id)) view.live.push_back(id);
  }
  view.ready = view.live;
  return view;
}

/// "aabbc"
std::string RacksOfVoters(const ClusterMetadata& metadata, const VoterView& view) {
  std::string racks;
  for (const NodeId voter : PlaceController(metadata, view).voters) {
    racks += metadata.nodes.at(voter).rack;
  }
  std::ranges::sort(racks);
  return racks;
}

TEST(ControllerMembers, VotersAreOddAndAtMostFive) {
  const std::map<size_t, size_t> voters_of = {{1, 1}, {2, 1}, {3, 3}, {4, 3},
                                              {5, 5}, {6, 5}, {9, 5}};
  for (const auto& [nodes, voters] : voters_of) {
    const ClusterMetadata metadata = InRacks(std::string(nodes, ' '));
    std::vector<NodeId> fit;
    for (const auto& [id, node] : metadata.nodes) fit.push_back(id);
    const ControllerMembers members =
        PlaceController(metadata, {.voters = Nodes({1}), .live = fit});
    EXPECT_EQ(members.voters.size(), voters) << nodes << " nodes";
    EXPECT_EQ(members.voters.size() + members.learners.size(), nodes);
  }
}

TEST(ControllerMembers, VotersStayAndARemovedOneIsReplaced) {
  ClusterMetadata metadata = InRacks("    ");
  const auto all = Nodes({1, 2, 3, 4});
  EXPECT_EQ(PlaceController(metadata, {.voters = Nodes({2, 3, 4}), .live = all}).voters,
            Nodes({2, 3, 4}));
  MustApply(record::RemoveNode{NodeId(3)}, &metadata);
  EXPECT_EQ(PlaceController(metadata, {.voters = Nodes({2, 3, 4}), .live = all}).voters,
            Nodes({1, 2, 4}));
  EXPECT_EQ(PlaceController(metadata, {.voters = Nodes({2, 3, 4}), .live = Nodes({2, 4})}).voters,
            Nodes({2, 4}))
      << "a node that is down becomes no voter";
}

TEST(ControllerMembers, ARemovedNodeLearnsWhileItHoldsPartitions) {
  ClusterMetadata metadata = InRacks("    ");
  MustApply(MakeTopic("t", {Nodes({4, 1})}), &metadata);
  MustApply(record::RemoveNode{NodeId(4)}, &metadata);
  const auto all = Nodes({1, 2, 3, 4});
  EXPECT_EQ(PlaceController(metadata, {.voters = Nodes({1, 2, 3}), .live = all}).learners,
            Nodes({4}));
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 2})}}}, &metadata);
  EXPECT_EQ(PlaceController(metadata, {.voters = Nodes({1, 2, 3}), .live = all}).learners,
            Nodes({4}))
      << "still leaving";
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata);
  EXPECT_TRUE(
      PlaceController(metadata, {.voters = Nodes({1, 2, 3}), .live = all}).learners.empty());
}

TEST(ControllerMembers, VotersSpreadOverTheRacksAsEvenlyAsTheyGoAndThenStay) {
  const std::map<std::string, std::string> spread = {{"aaabbbccc", "aabbc"},
                                                     {"aaaaabcde", "abcde"},
                                                     {"aaaaaaabc", "aaabc"},
                                                     {"aaaaabbbb", "aaabb"},
                                                     {"aaabc", "aaabc"}};
  for (const auto& [racks, of_voters] : spread) {
    const ClusterMetadata metadata = InRacks(racks);
    VoterView view = AllUpBut({}, metadata, Nodes({1, 2, 3, 4, 5}));
    EXPECT_EQ(RacksOfVoters(metadata, view), of_voters) << racks;
    view.voters = PlaceController(metadata, view).voters;
    EXPECT_EQ(PlaceController(metadata, view).voters, view.voters) << racks;
  }
}

TEST(ControllerMembers, TheLeaderKeepsItsVoteWhenItsRackGivesOneUp) {
  const ClusterMetadata metadata = InRacks("aaabbbccc");
  VoterView view = AllUpBut({}, metadata, Nodes({1, 2, 3, 4, 5}));
  view.leader = NodeId(3);
  EXPECT_EQ(PlaceController(metadata, view).voters, Nodes({1, 3, 4, 5, 7}));
}

TEST(ControllerMembers, OnlyADeadVoterIsReplacedAndTheVotersSpreadWhenItsRackReturns) {
  const ClusterMetadata metadata = InRacks("aaabbbccc");
  VoterView view = AllUpBut(Nodes({4, 5, 6}), metadata, Nodes({1, 2, 4, 5, 7}));
  EXPECT_EQ(PlaceController(metadata, view).voters, view.voters);
  view.dead = Nodes({4, 5});
  EXPECT_EQ(RacksOfVoters(metadata, view), "aaacc");
  const std::vector<NodeId> without_b = PlaceController(metadata, view).voters;
  EXPECT_EQ(RacksOfVoters(metadata, AllUpBut({}, metadata, without_b)), "aabcc");
}

TEST(ControllerMembers, ADeadVoterStaysOneWhileNoOtherNodeIsReady) {
  const ClusterMetadata metadata = InRacks("    ");
  VoterView view = AllUpBut(Nodes({3}), metadata, Nodes({1, 2, 3}));
  view.dead = Nodes({3});
  EXPECT_EQ(PlaceController(metadata, view).voters, Nodes({1, 2, 4}));
  view.ready = Nodes({1, 2});
  EXPECT_EQ(PlaceController(metadata, view).voters, Nodes({1, 2, 3}));
}

TEST(VoterAbsences, AVoterThatWasBackForAMomentBeginsItsMinuteAgain) {
  VoterAbsences absences;
  EXPECT_TRUE(absences.Update(Nodes({2, 3}), 0).empty());
  EXPECT_TRUE(absences.Update(Nodes({3}), 30 * kSecond).empty());
  EXPECT_TRUE(absences.Update(Nodes({2, 3}), 59 * kSecond).empty());
  EXPECT_EQ(absences.Update(Nodes({2, 3}), 60 * kSecond), Nodes({3}));
}

TEST_F(ControllerTest, ALiveNodeTakesThePlaceOfAVoterThatHasBeenDeadForAMinute) {
  BootThree();
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->AddNode(NodeId(4), std::move(done)); }).ok());
  Boot(4);
  RunForSeconds(3);
  node(3).TakeDown();
  RunForSeconds(59);
  EXPECT_EQ(log_.membership.voters, Nodes({1, 2, 3}));
  RunForSeconds(6);
  EXPECT_EQ(log_.membership.voters, Nodes({1, 2, 4}));
  EXPECT_EQ(log_.membership.learners, Nodes({3}));
}

}  // namespace
}  // namespace jangada::server
