// A node with an empty disk asks to be let in: real controllers, admissions and bootstrap drivers
// in virtual time. The test plays the groups of the partitions.
#include "server/controller/admission.h"

#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/cluster/fields.h"
#include "server/controller/lost_disk.h"

namespace jangada::server {
namespace {

constexpr AdmissionPolicy kBoth{.admits_new_nodes = true, .replaces_lost_disks = true};

/// Of node 1, which leads `voters`; all of them hold everything.
raft::RaftStatus Leading(const std::vector<NodeId>& voters) {
  raft::RaftStatus status;
  status.role = raft::Role::kLeader;
  status.commit = status.durable = status.last.index = 100;
  status.membership.membership.voters = voters;
  for (const NodeId node : Nodes({2, 3, 4, 5})) {
    status.peers.push_back({.node = node, .match = 100, .voter = true, .recently_active = true});
  }
  return status;
}

class Replicas final : public LocalReplicas {
 public:
  void StartPartition(const PartitionInfo&, std::shared_ptr<const TopicInfo>, bool) override {}
  void ErasePartition(GroupId) override {}
  void UpdateConfig(GroupId, std::shared_ptr<const TopicInfo>) override {}
  bool HasRoom() const override { return true; }
  void ProposeMembership(GroupId, raft::MembershipTarget, Callback<Status>) override {}
  void TransferLeadership(GroupId, NodeId, Callback<Status>) override {}
  void LimitCopyRate(GroupId, int64_t, int64_t) override {}
  void QueryStatus(GroupId group, Callback<std::optional<raft::RaftStatus>> done) override {
    done(led.contains(group) ? std::optional(led.at(group)) : std::nullopt);
  }
  std::map<GroupId, raft::RaftStatus> led;
};

class ForgetfulStore final : public IdentityStore {
 public:
  Status SaveBootstrap(const std::vector<SeedDisk>&, uint32_t) override { return {}; }
  Status SaveCluster(const Uuid&) override { return {}; }
};

/// Node 2 leads the controller and node 1 the partitions, so a survey crosses the network.
class AdmissionTest : public ControllerTest {
 protected:
  struct Member {
    FakeTransport transport;
    FakeGroup group;
    Replicas replicas = {};
    std::shared_ptr<NodeAdmission> admission = {};
  };
  struct EmptyNode {
    FakeTransport transport;
    std::unique_ptr<BootstrapDriver> driver = {};
    std::optional<Result<NodeIdentity>> outcome = {};
  };

  void Found(AdmissionPolicy policy = kBoth) {
    for (const int id : {1, 2, 3}) levels_[NodeId(id)] = kNewestFeatureLevel;
    BootThree();
    for (const int id : {1, 2, 3}) {
      node(id).trash.retention_ms = 3'600'000;
      Serve(id, policy);
    }
    Lead(2);
    RunForSeconds(4);
  }

  void Serve(int id, AdmissionPolicy policy) {
    Member& member = members_.emplace(id, Member{{NodeId(id), network_}, {id, log_}}).first->second;
    member.admission = std::make_shared<NodeAdmission>(NodeAdmission::Context{
        NodeId(id), policy, executor_, member.transport, node(id).liveness, member.group,
        member.replicas, [this, id] { return node(id).metadata; }});
    network_.SetHandler(
        NodeId(id), [this, id, &member](NodeId from, const PeerCall& call, auto reply) {
          if (call.method.starts_with(NodeAdmission::kCallPrefix)) {
            return member.admission->OnPeerCall(from, call, std::move(reply));
          }
          if (call.method != kBootstrapProbe) {
            return node(id).controller->OnPeerCall(from, call, std::move(reply));
          }
          const NodeIdentity self{NodeId(id), DiskOf(id), {}, metadata().cluster_id};
          reply(EncodeProbeAnswer(AnswerProbe(self, {}, node(id).metadata.get(),
                                              *DecodeProbeQuestion(call.payload.view()))));
        });
  }

  GroupId Create(const std::string& name, const std::vector<NodeId>& replicas) {
    server::CreateTopic request = Topic(name, 1, 1);
    request.assignment = {replicas};
    EXPECT_TRUE(CreateTopic(2, request).ok());
    const GroupId group = metadata().FindTopic(name)->partitions[0].group;
    members_.at(1).replicas.led[group] = Leading(replicas);
    return group;
  }

  void StartEmpty(int id, AdmissionPolicy policy = kBoth) {
    EmptyNode& empty = empty_.emplace(id, EmptyNode{{NodeId(id), network_}}).first->second;
    std::vector<SeedNode> seeds;
    for (const int seed : {1, 2, 3}) seeds.push_back({NodeId(seed), PeerEndpoint(seed)});
    empty.driver = std::make_unique<BootstrapDriver>(
        executor_, empty.transport, store_, NodeIdentity{NodeId(id), NewDisk(id), {}, Uuid()},
        seeds, nullptr, policy);
    empty.driver->Start(0, [&empty](const Result<NodeIdentity>& got) { empty.outcome = got; });
  }

  /// What the controller's leader tells an empty node 3.
  std::string Reason() {
    const Status status = Wait([this](Callback<Status> done) {
      members_.at(2).admission->OnPeerCall(
          NodeId(3), {kAdmissionRequest, fields::Encode(NewDisk(3))},
          [done = std::move(done)](const Result<Bytes>& reply) mutable {
            done(reply.ok() ? Status() : Status(reply.error()));
          });
    });
    return status.ok() ? "" : status.error().message;
  }

  void ExpectThatNode3Waits(const std::string& reason) {
    RunForSeconds(10);
    const std::string told = Reason();
    EXPECT_NE(told.find(reason), std::string::npos) << told;
    StartEmpty(3);
    RunForSeconds(60);
    EXPECT_FALSE(empty_.at(3).outcome.has_value());
    EXPECT_FALSE(metadata().FindNode(NodeId(3))->removing);
    EXPECT_TRUE(metadata().lost_disks.empty());
  }

  void Settle(GroupId group) {
    const uint64_t revision = metadata().FindGroup(group)->revision;
    ASSERT_TRUE(Wait([&](auto done) {
                  node(1).controller->ReportSettled(group, revision, std::move(done));
                }).ok());
  }

  bool HasJoined(int id) {
    const auto& outcome = empty_.at(id).outcome;
    return outcome && outcome->ok() && (*outcome)->seed_disks.empty() &&
           metadata().FindNode(NodeId(id))->disk_id == NewDisk(id);
  }
  static Uuid NewDisk(int id) { return DiskOf(100 + id); }
  const ClusterMetadata& metadata() { return *node(2).metadata; }

  ForgetfulStore store_;
  std::map<int, Member> members_;
  std::map<int, EmptyNode> empty_;
};

TEST_F(AdmissionTest, NewNodesJoinWithoutACommand) {
  Found();
  StartEmpty(4);
  StartEmpty(5);
  RunForSeconds(5);
  EXPECT_TRUE(HasJoined(4));
  EXPECT_TRUE(HasJoined(5));
}

TEST_F(AdmissionTest, ANodeWithoutTheOptionsIsRefusedAsEver) {
  Found();
  node(3).TakeDown();
  StartEmpty(3, {});
  StartEmpty(4, {});
  RunForSeconds(20);
  for (const auto& [id, empty] : empty_) EXPECT_TRUE(empty.outcome && !empty.outcome->ok()) << id;
  EXPECT_EQ(metadata().nodes.size(), 3u);
  EXPECT_TRUE(metadata().lost_disks.empty());
}

TEST_F(AdmissionTest, ALeaderWithoutTheOptionsLetsNobodyIn) {
  Found({});
  node(3).TakeDown();
  StartEmpty(4);
  ExpectThatNode3Waits("cluster.replace_lost_disks is off");
  EXPECT_EQ(metadata().FindNode(NodeId(4)), nullptr);
}

TEST_F(AdmissionTest, AnEmptyDiskJoinsOnlyOnceEveryGroupHasLetTheOldOneGo) {
  Found({.replaces_lost_disks = true});
  const GroupId group = Create("t", Nodes({1, 2, 3}));
  node(3).TakeDown();
  StartEmpty(3, {.replaces_lost_disks = true});
  RunForSeconds(30);
  EXPECT_EQ(metadata().lost_disks, std::vector<Uuid>{DiskOf(3)});
  EXPECT_EQ(metadata().FindGroup(group)->leaving, Nodes({3}));
  EXPECT_FALSE(empty_.at(3).outcome.has_value())
      << "the group may still count the old disk's votes";

  Lead(1);  // another leader goes on
  Settle(group);
  RunForSeconds(5);
  ASSERT_TRUE(HasJoined(3));
  EXPECT_GT(metadata().FindNode(NodeId(3))->first_group, group)
      << "it must not bootstrap the group";
  EXPECT_EQ(std::ranges::count(log_.membership.voters, NodeId(3)), 0);
}

TEST_F(AdmissionTest, AnOldDiskThatStillAnswersIsNotReplaced) {
  Found();
  ExpectThatNode3Waits("may still run");
}

TEST_F(AdmissionTest, APartitionOfTwoReplicasKeepsItsOldDisk) {
  Found();
  Create("t", Nodes({1, 3}));
  node(3).TakeDown();
  ExpectThatNode3Waits("partition t/0");
}

TEST_F(AdmissionTest, ADeletedTopicIsNotPurgedToMakeWay) {
  Found();
  Create("t", Nodes({3}));
  ASSERT_TRUE(Wait([&](auto done) { node(2).controller->DeleteTopic("t", std::move(done)); }).ok());
  node(3).TakeDown();
  ExpectThatNode3Waits("the deleted topic 't'");
  EXPECT_EQ(metadata().trash.size(), 1u);
}

TEST_F(AdmissionTest, TheReplacementWaitsUntilTheOthersHoldWhatWasCommittedAlsoInTheTrash) {
  Found();
  const GroupId group = Create("t", Nodes({1, 2, 3}));
  ASSERT_TRUE(Wait([&](auto done) { node(2).controller->DeleteTopic("t", std::move(done)); }).ok());
  raft::PeerStatus& second = members_.at(1).replicas.led.at(group).peers.front();
  second.match = 99;
  node(3).TakeDown();
  ExpectThatNode3Waits("partition t/0 cannot commit");
  second.match = 100;
  RunForSeconds(5);
  EXPECT_TRUE(metadata().IsLost(DiskOf(3)));
  EXPECT_EQ(metadata().trash.size(), 1u);
}

TEST_F(AdmissionTest, AGroupWithoutALeaderIsNotVouchedFor) {
  Found();
  members_.at(1).replicas.led.erase(Create("t", Nodes({1, 2, 3})));
  node(3).TakeDown();
  ExpectThatNode3Waits("partition t/0 cannot commit");
}

TEST_F(AdmissionTest, TwoEmptyDisksOfThreeWaitEvenIfTheThirdStillBelievesThatItLeads) {
  Found();
  node(1).TakeDown();
  node(3).TakeDown();
  StartEmpty(1);
  ExpectThatNode3Waits("the controller cannot commit");
  node(2).liveness.OnStatus({.from = NodeId(1)}, executor_.NowUs());  // the empty node 1 connects
  EXPECT_NE(Reason().find("the controller cannot commit"), std::string::npos);
}

// ---- the rules alone ----

bool CommitsWithout3(const raft::RaftStatus& status) {
  return CanCommitWithout(NodeId(3), NodeId(1), status, [](NodeId) { return true; });
}

TEST(LostDisk, AMajorityWithoutItMustAnswerAndHoldWhatIsCommitted) {
  EXPECT_TRUE(CommitsWithout3(Leading(Nodes({1, 2, 3}))));
  EXPECT_TRUE(CommitsWithout3(Leading(Nodes({1, 2}))));
  EXPECT_FALSE(CommitsWithout3(Leading(Nodes({1, 3}))));
  const std::vector<std::function<void(raft::RaftStatus&)>> flaws = {
      [](auto& status) { status.role = raft::Role::kFollower; },
      [](auto& status) { status.durable = 99; },
      [](auto& status) { status.peers[0].match = 99; },
      [](auto& status) { status.peers[0].recently_active = false; },
      [](auto& status) { status.peers[0].unconfirmed = true; },
      [](auto& status) { status.peers[0].intact = false; },
      [](auto& status) { status.peers[0].needs_snapshot = true; },
      [](auto& status) { status.membership.membership.outgoing = Nodes({1, 3}); },
      [](auto& status) { status.membership.membership = {Nodes({1, 3}), {}, Nodes({2, 4})}; }};
  for (size_t i = 0; i < flaws.size(); ++i) {
    raft::RaftStatus status = Leading(Nodes({1, 2, 3}));
    flaws[i](status);
    EXPECT_FALSE(CommitsWithout3(status)) << i;
  }
}

TEST(LostDisk, ItNeverRegistersAgainThoughItsIdIsAdmitted) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  MustApply(record::RemoveNode{.node = NodeId(3), .lost_disk = DiskOf(3)}, &metadata);
  MustApply(record::ForgetNode{NodeId(3)}, &metadata);
  Result<ClusterMetadata> restored =
      record::DecodeMetadata(record::EncodeMetadata(metadata).view());
  ASSERT_TRUE(restored.ok());
  EXPECT_TRUE(restored->FindNode(NodeId(3))->disk_id.IsZero());
  EXPECT_EQ(CodeOf(ApplyRecord(record::RegisterNode{MakeNode(3)}, &*restored)),
            ErrorCode::kPermissionDenied);
  EXPECT_TRUE(CheckDiskIsNotLost(*restored, NodeId(2), DiskOf(2)).ok());
}

TEST(LostDisk, ALateRecordDoesNotRemoveItsSuccessor) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const record::RemoveNode late{.node = NodeId(3), .lost_disk = DiskOf(33)};
  EXPECT_EQ(CodeOf(ApplyRecord(late, &metadata)), ErrorCode::kFailedPrecondition);
  EXPECT_FALSE(metadata.FindNode(NodeId(3))->removing);
}

}  // namespace
}  // namespace jangada::server
