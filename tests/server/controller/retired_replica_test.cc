// Reconciler: replicas that are not wanted here any more. Their erasure must be certain.
#include "reconciler_fixture.h"

namespace jangada::server {
namespace {

class RetiredReplicaTest : public ReconcilerTest {
 protected:
  /// Group 1 was moved from here to node 3; this replica's own log still says that it is a member.
  void SetUp() override {
    Make();
    ApplyRecord(MakeTopic("t", {Nodes({1, 2})}));
    ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}});
    host_.SetMembers(GroupId(1), Nodes({1, 2}), {});
    host_.statuses[GroupId(1)].term = 5;
    host_.TakeLog();
    Reconciler::Options options;
    options.self = NodeId(2);
    leader_ = std::make_unique<Reconciler>(
        options,
        Reconciler::Context{executor_, leader_transport_, liveness_, leader_host_, leader_settle_},
        std::vector<GroupId>());
    for (const int id : {2, 3}) {
      network_.SetHandler(NodeId(id), [this](NodeId from, const PeerCall& call, auto reply) {
        leader_->OnPeerCall(from, call, std::move(reply));
      });
    }
    leader_host_.Lead(GroupId(1), Nodes({2, 3}));
    leader_host_.statuses[GroupId(1)].membership.index = 50;
  }

  FakeTransport leader_transport_{NodeId(2), network_};
  FakeHost leader_host_{2, executor_};
  FakeSettle leader_settle_{2};
  std::unique_ptr<Reconciler> leader_;
};

TEST_F(RetiredReplicaTest, IsErasedWhenTheLeaderSaysThatItIsOut) {
  RunForSeconds(5);
  EXPECT_EQ(host_.TakeLog(), Log{"erase 1"});
}

TEST_F(RetiredReplicaTest, AsksEveryReplicaInTurnWhileItKnowsNoLeader) {
  network_.SetHandler(NodeId(3), [](NodeId, const PeerCall&, auto reply) {
    reply(Error{ErrorCode::kNotLeader, "another node leads"});
  });
  RunForSeconds(5);
  EXPECT_EQ(host_.TakeLog(), Log{"erase 1"});
}

TEST_F(RetiredReplicaTest, StaysWhileTheLeaderCountsIt) {
  for (const auto& [voters, learners] :
       {std::pair(Nodes({1, 2, 3}), Nodes({})), std::pair(Nodes({2, 3}), Nodes({1}))}) {
    leader_host_.SetMembers(GroupId(1), voters, learners);
    RunForSeconds(10);
    EXPECT_EQ(host_.TakeLog(), Log{});
    // A damaged log may say that it is out, as it was before this node joined.
    host_.SetMembers(GroupId(1), Nodes({2, 3}), {});
    host_.statuses[GroupId(1)].repairing = true;
  }
}

TEST_F(RetiredReplicaTest, StaysWhileTheChangeIsNotCommittedOrHalfWay) {
  leader_host_.statuses[GroupId(1)].membership_committed = false;
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
  leader_host_.statuses[GroupId(1)].membership_committed = true;
  leader_host_.statuses[GroupId(1)].membership.membership.outgoing = Nodes({1, 2});
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(RetiredReplicaTest, StaysWhenItKnowsALaterLeaderOrMembershipThanTheOneThatAnswers) {
  host_.statuses[GroupId(1)].term = 6;
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
  host_.statuses[GroupId(1)].term = 5;
  host_.statuses[GroupId(1)].membership.index = 51;
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(RetiredReplicaTest, StaysWhileNobodyLeads) {
  leader_host_.statuses[GroupId(1)].role = raft::Role::kFollower;
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(RetiredReplicaTest, StaysWhenItIsWantedAgain) {
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata_);
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 2, Nodes({3, 1})}}});
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

}  // namespace
}  // namespace jangada::server
