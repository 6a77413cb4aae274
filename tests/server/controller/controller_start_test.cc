// What a controller decides while it knows too little: its cluster is forming or starts again, a
// copy of a node has misled it, or a move leads to a node that has died.
#include "controller_fixture.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/controller/placement.h"
#include "server/controller/requests.h"

namespace jangada::server {
namespace {

using testing::HasSubstr;

/// Of a request that must have been answered by now.
template <class T>
T Outcome(const std::shared_ptr<std::optional<T>>& answer) {
  EXPECT_TRUE(answer->has_value());
  return answer->value_or(T(Error{ErrorCode::kTimeout, "there is no answer"}));
}

class ControllerStartTest : public ControllerTest {
 protected:
  ControllerStartTest() {
    recorded_level_ = kNewestFeatureLevel;
    for (const int id : {1, 2, 3, 4, 5}) levels_[NodeId(id)] = kNewestFeatureLevel;
  }

  using Answer = std::shared_ptr<std::optional<Result<Uuid>>>;
  Answer BeginCreation(int at, server::CreateTopic request) {
    const Answer answer = std::make_shared<Answer::element_type>();
    node(at).controller->CreateTopic(std::move(request), [answer](auto id) { *answer = id; });
    return answer;
  }
  /// A node whose machine starts late: it has the log so far, and knows of nobody.
  void BootLate(int id) {
    Boot(id);
    for (const raft::Entry& entry : log_.entries) node(id).machine->Apply(entry);
  }
  void Join(int id) {
    ASSERT_TRUE(
        Wait([&](auto done) { node(1).controller->AddNode(NodeId(id), std::move(done)); }).ok());
    BootLate(id);
    RunForSeconds(1);
  }
  void Move(const std::vector<NodeId>& to) {
    ASSERT_TRUE(Wait([&](auto done) {
                  node(1).controller->MovePartition({"t", 0}, to, std::move(done));
                }).ok());
  }
  /// The partitions' leaders report what has changed, as reconcilers do.
  void SettleForSeconds(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      for (const PartitionInfo& partition : topic().partitions) {
        if (partition.leaving.empty()) continue;
        node(1).controller->ReportSettled(partition.group, partition.revision, [](auto) {});
      }
      RunForSeconds(1);
    }
  }
  /// nullopt: it is under way.
  std::shared_ptr<std::optional<Status>> BeginRemoval(int id) {
    const auto answer = std::make_shared<std::optional<Status>>();
    node(1).controller->RemoveNode(NodeId(id), [answer](Status status) { *answer = status; });
    RunForSeconds(1);
    return answer;
  }
  const TopicInfo& topic() { return *node(1).metadata->FindTopic("t"); }
};

TEST_F(ControllerStartTest, ATopicThatIsAskedForBeforeTheClusterExistsGetsThreeReplicas) {
  for (const int id : {1, 2, 3}) Boot(id);
  const Answer answer = BeginCreation(2, Topic("t", 1, kDefaultReplicas));
  RunForSeconds(1);
  Lead(1);
  RunForSeconds(2);
  ASSERT_TRUE(Outcome(answer).ok());
  EXPECT_EQ(topic().partitions[0].replicas.size(), 3u);
  EXPECT_EQ(node(1).metadata->feature_level, kNewestFeatureLevel);
}

TEST_F(ControllerStartTest, ATopicCreatedWhileANodeIsOutGetsItsThirdReplicaLater) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("older", 1, 3)).ok());
  node(3).TakeDown();
  RunForSeconds(5);
  BeginRemoval(3);
  ASSERT_TRUE(CreateTopic(2, Topic("t", 1, kDefaultReplicas)).ok());
  ASSERT_TRUE(CreateTopic(2, Topic("pair", 1, 2)).ok());
  EXPECT_EQ(CodeOfCreation(2, Topic("explicit", 1, 3)), ErrorCode::kInvalidArgument);
  EXPECT_EQ(topic().partitions[0].replicas.size(), 2u);
  const Status grown =
      Wait([&](auto done) { node(2).controller->CreatePartitions({"t", 2, {}}, std::move(done)); });
  ASSERT_FALSE(grown.ok());
  EXPECT_TRUE(grown.error().message.ends_with("add the partitions when there are enough"));
  Join(4);
  RunForSeconds(3);
  EXPECT_EQ(topic().partitions[0].replicas.size(), 3u);
  EXPECT_EQ(node(1).metadata->FindTopic("pair")->partitions[0].replicas.size(), 2u);
}

TEST(WantedReplicas, ANodeWhoseDiskIsBeingReplacedCountsAndOneThatLeavesDoesNot) {
  ClusterMetadata metadata;
  for (const int id : {1, 2, 3}) metadata.nodes[NodeId(id)] = MakeNode(id);
  metadata.nodes[NodeId(3)].removing = true;
  EXPECT_EQ(WantedReplicasOf(metadata), 2);
  metadata.lost_disks.push_back(metadata.nodes[NodeId(3)].disk_id);
  EXPECT_EQ(WantedReplicasOf(metadata), 3);
}

TEST_F(ControllerStartTest, ANodeThatDoesNotKnowItsClusterGuessesNoNumberOfReplicas) {
  Boot(1);
  EXPECT_EQ(CodeOfCreation(1, Topic("t", 1, kDefaultReplicas)), ErrorCode::kUnavailable);
}

TEST_F(ControllerStartTest, TheFirstTopicWaitsForTheLastSeedNode) {
  for (const int id : {1, 2}) Boot(id);
  Lead(1);
  const Answer answer = BeginCreation(1, Topic("t", 3, 1));
  RunForSeconds(5);
  EXPECT_FALSE(answer->has_value());
  BootLate(3);
  RunForSeconds(1);
  ASSERT_TRUE(Outcome(answer).ok());
  EXPECT_TRUE(HoldsPartitions(*node(1).metadata, NodeId(3)));
  EXPECT_EQ(node(1).metadata->feature_level, kNewestFeatureLevel);
}

TEST_F(ControllerStartTest, ALeaderThatHasJustStartedGivesTheOthersAMomentAndNoMore) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("t", 1, 3)).ok());
  for (const int id : {1, 3}) {
    node(id).TakeDown();
    nodes_.erase(id);
  }
  BootLate(1);
  Lead(1);
  const Answer answer = BeginCreation(1, Topic("u", 1, 3));
  RunForSeconds(2);
  EXPECT_FALSE(answer->has_value()) << "node 3 may be a moment behind";
  RunForSeconds(2);
  ASSERT_TRUE(Outcome(answer).ok());
  EXPECT_EQ(node(1).metadata->FindTopic("u")->partitions[0].replicas.back(), NodeId(3));
}

TEST_F(ControllerStartTest, ANodeThatHasJustRegisteredIsNotDownBeforeItsFirstStatus) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("t", 1, 1)).ok());
  RunForSeconds(15);
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->AddNode(NodeId(4), std::move(done)); }).ok());
  BootLate(4);
  executor_.RunFor(kSecond);  // without statuses
  ASSERT_TRUE(node(4).controller->registered());
  const auto moved = std::make_shared<std::optional<Status>>();
  node(1).controller->MovePartition({"t", 0}, Nodes({4}), [moved](Status is) { *moved = is; });
  executor_.RunFor(kSecond / 2);
  RunForSeconds(2);
  EXPECT_TRUE(Outcome(moved).ok()) << Outcome(moved).error();
}

TEST_F(ControllerStartTest, ANodeThatHearsNobodyHoldsUpNoChange) {
  BootThree();
  ASSERT_TRUE(CreateTopic(1, Topic("before", 1, 1)).ok());
  deaf_ = {NodeId(3)};
  RunForSeconds(15);
  const Result<Uuid> created = CreateTopic(2, Topic("meanwhile", 1, 2));
  EXPECT_TRUE(created.ok()) << created.error();
}

TEST_F(ControllerStartTest, ANodeCorrectsTheAddressesThatACopyOfItRegistered) {
  BootThree();
  request::RegisterNode copy{{}, MakeNode(3)};
  copy.node.grpc.port = 1;
  const raft::Index before = log_.last;
  network_.Call(NodeId(3), NodeId(1), {"controller.request", request::EncodeRequest(copy)}, kSecond,
                [](const auto&) {});
  RunForSeconds(5);
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3))->grpc, MakeNode(3).grpc);
  EXPECT_EQ(log_.last, before + 2);
}

TEST_F(ControllerStartTest, ANodeThatReplacesOneOfAGrownClusterGetsItsShareUnderTheNextLeaderToo) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment.assign(12, Nodes({1}));
  ASSERT_TRUE(CreateTopic(1, request).ok());
  Join(4);
  for (int i = 0; i < 12; ++i) {
    std::vector<NodeId> replicas = Nodes({1, 2, 3, 4});
    replicas.erase(replicas.begin() + i % 4);
    node(1).controller->MovePartition({"t", i}, replicas, [](auto) {});
  }
  SettleForSeconds(2);
  node(3).TakeDown();
  nodes_.erase(3);
  RunForSeconds(5);
  BeginRemoval(3);
  SettleForSeconds(3);
  ASSERT_EQ(node(1).metadata->FindNode(NodeId(3)), nullptr);
  const auto image = record::DecodeMetadata(record::EncodeMetadata(*node(1).metadata).view());
  EXPECT_EQ(*image->FindTopic("t"), topic()) << "a checkpoint keeps the stand-ins";

  Join(5);
  EXPECT_TRUE(node(1).metadata->FindNode(NodeId(5))->replacing);
  Lead(2);
  SettleForSeconds(6);
  const auto holds = [](const auto& one) { return std::ranges::count(one.replicas, NodeId(5)); };
  EXPECT_EQ(std::ranges::count_if(topic().partitions, holds), 9);
  EXPECT_FALSE(node(1).metadata->FindNode(NodeId(5))->replacing);
}

TEST_F(ControllerStartTest, TheDeadTargetOfAMoveIsRemovedWhileThePartitionHasALeader) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({1})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  Move(Nodes({3}));
  node(3).TakeDown();
  RunForSeconds(5);
  const std::set<GroupId> led = std::exchange(ready_, {});
  EXPECT_THAT(Outcome(BeginRemoval(3)).error().message, HasSubstr("jangada recover"));
  ready_ = led;
  const auto removed = BeginRemoval(3);
  SettleForSeconds(3);
  EXPECT_TRUE(Outcome(removed).ok()) << Outcome(removed).error();
}

TEST_F(ControllerStartTest, ADeadNodeThatWasOnlyToBeAddedToAPartitionIsRemoved) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({1})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  Move(Nodes({1, 3}));
  node(3).TakeDown();
  RunForSeconds(5);
  const auto removed = BeginRemoval(3);
  SettleForSeconds(3);
  EXPECT_TRUE(Outcome(removed).ok()) << Outcome(removed).error();
}

TEST_F(ControllerStartTest, AMoveToTwoDeadNodesIsToBeTakenBackFirst) {
  BootThree();
  for (const int id : {4, 5}) Join(id);
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({1, 2})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  Move(Nodes({4, 5}));
  for (const int id : {4, 5}) node(id).TakeDown();
  RunForSeconds(5);
  EXPECT_THAT(Outcome(BeginRemoval(4)).error().message,
              HasSubstr("`jangada partition move t 0 --replicas 1,2`"));
  Move(Nodes({1, 2}));
  const auto removed = BeginRemoval(4);
  SettleForSeconds(3);
  EXPECT_TRUE(Outcome(removed).ok()) << Outcome(removed).error();
}

}  // namespace
}  // namespace jangada::server
