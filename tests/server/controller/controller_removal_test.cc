// The removal of a node: when it is refused, how it proceeds, how the removed node ends, and what
// happens when its id is added again.
#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/controller/bootstrap.h"

namespace jangada::server {
namespace {

/// "ok", the error's message, or "no answer".
std::string Outcome(const std::optional<Status>& answer) {
  if (!answer) return "no answer";
  return answer->ok() ? "ok" : answer->error().message;
}

/// Empty while the node runs on.
std::string WhyItEnded(const std::optional<Error>& refused) {
  return refused ? refused->message : "";
}

TEST_F(ControllerTest, AWipedNodeIsRemovedAddedAndFilledUpAgain) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("t", 4, 3)).ok());
  node(3).TakeDown();
  RunForSeconds(5);
  // The partitions' leaders settle what changes, as reconcilers do.
  const auto settle_all = [&] {
    for (const PartitionInfo& partition : node(1).metadata->FindTopic("t")->partitions) {
      if (partition.leaving.empty()) continue;
      node(1).controller->ReportSettled(partition.group, partition.revision, [](const Status&) {});
    }
  };
  std::optional<Status> removed;
  node(2).controller->RemoveNode(NodeId(3), [&](Status status) { removed = status; });
  RunForSeconds(2);
  EXPECT_FALSE(removed.has_value()) << "the groups still have it";
  const Status too_early =
      Wait([&](auto done) { node(2).controller->AddNode(NodeId(3), std::move(done)); });
  EXPECT_EQ(too_early.error().code, ErrorCode::kFailedPrecondition);
  settle_all();
  RunForSeconds(3);
  ASSERT_EQ(Outcome(removed), "ok");
  EXPECT_EQ(log_.membership.Members(), Nodes({1, 2}));
  for (const PartitionInfo& partition : node(1).metadata->FindTopic("t")->partitions) {
    EXPECT_EQ(partition.replicas.size(), 2u);
  }

  ASSERT_TRUE(
      Wait([&](auto done) { node(2).controller->AddNode(NodeId(3), std::move(done)); }).ok());
  nodes_.erase(3);
  Boot(3);
  RunForSeconds(3);
  EXPECT_TRUE(node(3).controller->registered());
  EXPECT_EQ(log_.membership.voters, Nodes({1, 2, 3}));
  for (const PartitionInfo& partition : node(1).metadata->FindTopic("t")->partitions) {
    EXPECT_EQ(partition.replicas.size(), 3u) << "filled up";
  }
}

TEST_F(ControllerTest, AnInternalTopicThatIsCreatedWhileANodeIsOutGetsItsThirdReplicaLater) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("t", 1, 3)).ok());
  node(3).TakeDown();
  RunForSeconds(5);
  node(1).controller->RemoveNode(NodeId(3), [](const Status&) {});
  RunForSeconds(2);
  const PartitionInfo left = node(1).metadata->FindTopic("t")->partitions[0];
  node(1).controller->ReportSettled(left.group, left.revision, [](const Status&) {});
  RunForSeconds(3);
  ASSERT_EQ(node(1).metadata->FindNode(NodeId(3)), nullptr);

  server::CreateTopic own = Topic(kGroupsTopic, 2, 1);
  own.kind = TopicKind::kGroups;
  ASSERT_TRUE(CreateTopic(2, own).ok());
  EXPECT_EQ(node(1).metadata->FindTopic(kGroupsTopic)->partitions[0].replicas.size(), 2u);

  ASSERT_TRUE(
      Wait([&](auto done) { node(2).controller->AddNode(NodeId(3), std::move(done)); }).ok());
  nodes_.erase(3);
  Boot(3);
  RunForSeconds(3);
  for (const PartitionInfo& partition : node(1).metadata->FindTopic(kGroupsTopic)->partitions) {
    EXPECT_EQ(partition.replicas.size(), 3u);
  }
}

TEST_F(ControllerTest, ANodeThatIsAskedToRemoveItselfAnswersAndEnds) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({3, 1})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  log_.cut_off.insert(NodeId(3));  // once out of group 0, it hears no more of it
  std::optional<Status> removed;
  node(3).controller->RemoveNode(NodeId(3), [&](Status status) { removed = status; });
  RunForSeconds(2);
  EXPECT_FALSE(removed.has_value());
  EXPECT_FALSE(node(3).refused.has_value());
  const PartitionInfo partition = node(1).metadata->FindTopic("t")->partitions[0];
  node(1).controller->ReportSettled(partition.group, partition.revision, [](const Status&) {});
  RunForSeconds(1);
  ASSERT_EQ(Outcome(removed), "ok");
  RunForSeconds(6);
  ASSERT_TRUE(node(3).refused.has_value()) << "a removed node must not go on with a stale view";
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3)), nullptr);
}

TEST_F(ControllerTest, ANodeThatSeesThatItIsNotInTheClusterAnyMoreEnds) {
  BootThree();
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->RemoveNode(NodeId(3), std::move(done)); }).ok());
  RunForSeconds(1);
  ASSERT_EQ(node(3).metadata->FindNode(NodeId(3)), nullptr) << "it heard of that, too";
  log_.cut_off.insert(NodeId(3));  // and hears no more
  RunForSeconds(6);
  EXPECT_TRUE(node(3).refused.has_value()) << "it must not go on with a stale view";
}

TEST_F(ControllerTest, ARemovedNodeStaysAsLongAsTheControllerMayNeedItsVote) {
  BootThree();
  log_.keeps_members = true;
  std::optional<Status> removed;
  node(3).controller->RemoveNode(NodeId(3), [&](Status status) { removed = status; });
  RunForSeconds(7);
  EXPECT_FALSE(removed.has_value()) << "it holds no partition, but is a voter of group 0 still";
  EXPECT_FALSE(node(3).refused.has_value());
  log_.keeps_members = false;
  RunForSeconds(12);
  ASSERT_EQ(Outcome(removed), "ok");
  EXPECT_TRUE(node(3).refused.has_value());
}

TEST_F(ControllerTest, ARemovedNodeIsForgottenOnlyOnceItHasHeardOfItsRemoval) {
  BootThree();
  log_.uninformed.insert(NodeId(3));
  node(1).controller->RemoveNode(NodeId(3), [](const Status&) {});
  RunForSeconds(3);
  ASSERT_EQ(log_.membership.Members(), Nodes({1, 2}));
  EXPECT_NE(node(1).metadata->FindNode(NodeId(3)), nullptr) << "nobody would tell it any more";
  log_.uninformed.clear();
  RunForSeconds(1);
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3)), nullptr);
}

TEST_F(ControllerTest, ARemovedNodeThatIsDownNeedNotHearOfItsRemoval) {
  BootThree();
  node(3).TakeDown();
  RunForSeconds(5);
  log_.uninformed.insert(NodeId(3));
  node(1).controller->RemoveNode(NodeId(3), [](const Status&) {});
  RunForSeconds(1);
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3)), nullptr);
}

/// Node 3 hears nothing any more, and the others answer its questions with `refusal`.
class ShutOutNodeTest : public ControllerTest {
 protected:
  void ShutOutNode3(std::function<Error()> refusal) {
    log_.machines.erase(NodeId(3));
    for (const int id : {1, 2}) {
      network_.SetHandler(NodeId(id),
                          [refusal](NodeId, const PeerCall&, auto reply) { reply(refusal()); });
    }
  }
  /// What node 1 says to node 3, if it has `metadata` and belongs to `cluster`.
  Error RefusalBy(const ClusterMetadata& metadata, const Uuid& cluster) {
    PeerIdentity peer;
    peer.node = NodeId(3);
    peer.disk_id = DiskOf(3);
    peer.cluster_id = metadata.cluster_id;
    peer.feature_level = metadata.feature_level;
    return AdmitPeer({NodeId(1), DiskOf(1), {}, cluster}, &metadata, peer).error();
  }
  Error NoMember() {
    ClusterMetadata metadata = *node(1).metadata;
    metadata.nodes.erase(NodeId(3));
    return RefusalBy(metadata, metadata.cluster_id);
  }
  void RunUnheard(int seconds) { executor_.RunFor(seconds * kSecond); }
};

TEST_F(ShutOutNodeTest, ANodeThatNeverHeardOfItsRemovalEndsWithTheRefusal) {
  BootThree();
  ShutOutNode3([&] { return NoMember(); });
  RunUnheard(15);
  EXPECT_EQ(WhyItEnded(node(3).refused), NoMember().message) << "and no advice to delete its data";
}

TEST_F(ShutOutNodeTest, TheReasonOfARefusalCountsWhateverItsWords) {
  BootThree();
  ShutOutNode3([] { return Error{ErrorCode::kPermissionDenied, "no", ErrorReason::kNotAMember}; });
  RunUnheard(15);
  EXPECT_EQ(WhyItEnded(node(3).refused), "no");
}

TEST_F(ShutOutNodeTest, ANodeWhoseIdWasTakenEndsAndAdvisesNoRemoval) {
  BootThree();
  ClusterMetadata with_successor = *node(1).metadata;
  with_successor.nodes.at(NodeId(3)).disk_id = DiskOf(4);
  ShutOutNode3([&] { return RefusalBy(with_successor, with_successor.cluster_id); });
  RunUnheard(15);
  EXPECT_TRUE(WhyItEnded(node(3).refused).starts_with("node 3 was replaced"));
  EXPECT_EQ(WhyItEnded(node(3).refused).find("remove"), std::string::npos);
}

TEST_F(ShutOutNodeTest, AQuestionThatIsLostDoesNotUndoTheRefusalBeforeIt) {
  BootThree();
  bool refuses = true;
  ShutOutNode3([&] { return refuses ? NoMember() : Error{ErrorCode::kTimeout, "no answer"}; });
  RunUnheard(7);
  refuses = false;
  RunUnheard(10);
  ASSERT_FALSE(node(3).refused.has_value());
  refuses = true;
  RunUnheard(5);
  EXPECT_TRUE(node(3).refused.has_value());
}

/// Its destructor may stop it on another thread, where the executor takes no timer.
TEST_F(ShutOutNodeTest, AControllerThatIsStoppedWhileItAsksSetsNoTimer) {
  BootThree();
  ShutOutNode3([&] { return NoMember(); });
  RunUnheard(4);
  const Executor::TimerId before = executor_.After(0, [] {});
  node(3).controller->Stop();
  EXPECT_EQ(executor_.After(0, [] {}), before + 1);
}

TEST_F(ShutOutNodeTest, ARunningNodeOutlastsPeersOfAnotherCluster) {
  BootThree();
  ShutOutNode3([&] { return RefusalBy(*node(1).metadata, MakeUuid(99)); });
  RunUnheard(60);
  EXPECT_FALSE(node(3).refused.has_value()) << WhyItEnded(node(3).refused);
}

TEST_F(ShutOutNodeTest, ANodeThatSomePeersTalkToOutlastsOneThatDoesNotKnowItYet) {
  BootThree();
  ShutOutNode3([&] { return NoMember(); });
  RunUnheard(7);
  RunForSeconds(60);
  EXPECT_FALSE(node(3).refused.has_value()) << WhyItEnded(node(3).refused);
}

TEST_F(ControllerTest, ARemovedLeaderServesBetweenTransfersThatFail) {
  BootThree();
  log_.keeps_leader = true;
  node(2).controller->RemoveNode(NodeId(1), [](const Status&) {});
  RunForSeconds(20);
  EXPECT_EQ(log_.transfers, 5) << "after pauses of 1, 2, 4 and 8 s";
  log_.keeps_leader = false;
  RunForSeconds(20);
  EXPECT_NE(log_.leader, NodeId(1));
}

TEST_F(ControllerTest, ANodeWithoutWhichNoMajorityWouldBeUpIsNotRemovedButTheDeadOneIs) {
  BootThree();
  node(3).TakeDown();
  RunForSeconds(5);
  const auto remove = [&](int id) {
    // What is still under way is answered when the node ends.
    const auto answer = std::make_shared<std::optional<Status>>();
    node(1).controller->RemoveNode(NodeId(id), [answer](Status status) { *answer = status; });
    RunForSeconds(1);
    return *answer;
  };
  const std::string by_controller = Outcome(remove(2));
  EXPECT_NE(by_controller.find("1 of 2 voters of the controller"), std::string::npos)
      << by_controller;
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({1, 2, 3})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  const std::string by_partition = Outcome(remove(2));
  EXPECT_NE(by_partition.find("1 of 2 replicas of partition t/0"), std::string::npos)
      << by_partition;
  EXPECT_FALSE(remove(3).has_value()) << "under way: the partition's leader must settle it";
  EXPECT_TRUE(node(1).metadata->FindNode(NodeId(3))->removing);
}

TEST_F(ControllerTest, ADeadNodeWhoseOnlyReplicaHasNotMovedYetIsNotRemoved) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({3})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  ASSERT_TRUE(Wait([&](auto done) {
                node(1).controller->MovePartition({"t", 0}, Nodes({2}), std::move(done));
              }).ok());
  node(3).TakeDown();
  ready_.clear();
  RunForSeconds(5);
  const Status refused =
      Wait([&](auto done) { node(1).controller->RemoveNode(NodeId(3), std::move(done)); });
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().message.find("t/0 is still moving away"), std::string::npos)
      << refused.error();
  EXPECT_EQ(refused.error().message.find("has begun"), std::string::npos) << refused.error();
}

TEST_F(ControllerTest, ARemovalThatIsHeldUpSaysThatItHasBegun) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({3})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  node(1).controller->RemoveNode(NodeId(3), [](const Status&) {});
  RunForSeconds(1);
  node(3).TakeDown();
  ready_.clear();
  RunForSeconds(5);
  const Status held =
      Wait([&](auto done) { node(1).controller->RemoveNode(NodeId(3), std::move(done)); });
  ASSERT_FALSE(held.ok());
  EXPECT_TRUE(held.error().message.starts_with("the removal of node 3 has begun")) << held.error();
}

TEST_F(ControllerTest, ANodeThatIsAddedAgainBeforeItsRemovalEndsItRegistersAnew) {
  BootThree();
  const Uuid disk = node(1).metadata->FindNode(NodeId(3))->disk_id;
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->RemoveNode(NodeId(3), std::move(done)); }).ok());
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->AddNode(NodeId(3), std::move(done)); }).ok());
  ASSERT_FALSE(node(3).refused.has_value()) << "it is still up";
  RunForSeconds(10);
  EXPECT_FALSE(node(3).refused.has_value()) << WhyItEnded(node(3).refused);
  EXPECT_TRUE(node(3).controller->registered());
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3))->disk_id, disk) << "nothing is placed without it";
  EXPECT_EQ(log_.membership.voters, Nodes({1, 2, 3}));
}

TEST_F(ControllerTest, ADeadNodeThatAPartitionCannotSpareIsNotRemoved) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({3})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  node(3).TakeDown();
  RunForSeconds(5);
  const Status refused =
      Wait([&](auto done) { node(1).controller->RemoveNode(NodeId(3), std::move(done)); });
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kFailedPrecondition);
  EXPECT_NE(refused.error().message.find("t/0"), std::string::npos) << refused.error();
  EXPECT_FALSE(node(1).metadata->FindNode(NodeId(3))->removing);
}

}  // namespace
}  // namespace jangada::server
