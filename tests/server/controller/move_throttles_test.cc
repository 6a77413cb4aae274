// The throttles of Kafka's reassignments: which copies they limit, and that their marks end.
#include "server/cluster/move_throttles.h"

#include "reconciler_fixture.h"

namespace jangada::server {
namespace {

/// Node 1 leads groups 1 and 2, and node 2 leads group 3. Each has one replica.
class MoveThrottlesTest : public ReconcilerTest {
 protected:
  using Rates = std::map<GroupId, int64_t>;

  void SetUp() override {
    MustApply(record::SetFeatureLevel{kFloorFeatureLevel}, &metadata_);
    Make();
    ApplyRecord(MakeTopic("t", {Nodes({1}), Nodes({1}), Nodes({2})}));
  }

  void Store(ClusterConfigChanges changes) {
    ApplyRecord(record::AlterClusterConfigs{std::move(changes)});
  }
  void Throttle(std::string_view name, std::optional<NodeId> node, const std::string& rate) {
    Store({{ThrottleKey(name, node), rate}});
  }
  void Move(int32_t partition, const std::vector<NodeId>& replicas) {
    const PartitionInfo& now = metadata_.FindTopic("t")->partitions.at(partition);
    ApplyRecord(record::ChangeReplicas{{{now.group, now.revision, replicas, true}}});
  }
  void Reassign(int32_t partition, const std::vector<NodeId>& replicas) {
    Store(MarkMoves(metadata_, {{{"t", partition}, replicas}}));
    Move(partition, replicas);
  }
  Rates RatesAtNode1() const {
    return ThrottledCopyRates(metadata_, NodeId(1), {GroupId(1), GroupId(2)});
  }
};

TEST_F(MoveThrottlesTest, TheCopiesThatLeaveOrReachANodeShareItsRate) {
  Reassign(0, Nodes({1, 2}));
  Reassign(1, Nodes({3}));
  Reassign(2, Nodes({3}));
  EXPECT_EQ(RatesAtNode1(), Rates{});
  Throttle(kFollowerThrottle, NodeId(3), "600");
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(2), 300}}));
  Throttle(kLeaderThrottle, std::nullopt, "1000");
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(1), 500}, {GroupId(2), 300}}));
  Throttle(kLeaderThrottle, NodeId(1), "0");
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(1), 1}, {GroupId(2), 1}}));
}

TEST_F(MoveThrottlesTest, OnlyWhatKafkasApiBeganIsThrottled) {
  Throttle(kLeaderThrottle, std::nullopt, "1000");
  Move(0, Nodes({2}));
  EXPECT_EQ(RatesAtNode1(), Rates{});
  Reassign(1, Nodes({2}));
  Reassign(1, Nodes({2}));  // as the tool repeats it to change the rate
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(2), 1000}}));
  Reassign(1, Nodes({2, 3}));
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(2), 500}}));
  Move(1, Nodes({3, 2}));
  EXPECT_EQ(RatesAtNode1(), Rates{}) << "any other change ends it";
}

TEST_F(MoveThrottlesTest, AMoveOffANodeThatIsBeingRemovedIsNotThrottled) {
  Throttle(kLeaderThrottle, std::nullopt, "1000");
  Reassign(0, Nodes({2}));
  ApplyRecord(record::RemoveNode{NodeId(1)});
  EXPECT_EQ(RatesAtNode1(), Rates{});
}

TEST_F(MoveThrottlesTest, TheMarksOfRefusedMovesAreTakenBack) {
  const ClusterConfigChanges marks = MarkMoves(
      metadata_, {{{"t", 0}, Nodes({2})}, {{"t", 1}, Nodes({2})}, {{"t", 7}, Nodes({2})}});
  Store(marks);
  Move(0, Nodes({2}));
  Store(UnmarkRefusedMoves(metadata_, marks));
  Throttle(kLeaderThrottle, std::nullopt, "1000");
  Move(1, Nodes({2}));
  EXPECT_EQ(RatesAtNode1(), (Rates{{GroupId(1), 1000}}));
}

TEST_F(MoveThrottlesTest, WhatIsGoneOrUnreadableIsSkippedAndThenErased) {
  Reassign(0, Nodes({2}));
  Throttle(kLeaderThrottle, NodeId(1), "many");
  Throttle(kLeaderThrottle, NodeId(9), "1000");
  Store({{"reassignment.move.2", "3"}, {"reassignment.move.2.1", ",x"}, {"log.level", "info"}});
  EXPECT_EQ(RatesAtNode1(), Rates{});
  ApplyRecord(record::DeleteTopic{"t", metadata_.FindTopic("t")->id});
  Store(MarkMoves(metadata_, {}));
  EXPECT_EQ(metadata_.cluster_configs.size(), 2u);
  EraseMoveThrottles(&metadata_.cluster_configs);
  EXPECT_EQ(metadata_.cluster_configs, (std::map<std::string, std::string>{{"log.level", "info"}}));
}

TEST_F(MoveThrottlesTest, AReplicaIsLimitedFromItsStartAndBeforeItLeads) {
  Throttle(kFollowerThrottle, NodeId(3), "1000");
  Reassign(0, Nodes({3}));
  Make({GroupId(1), GroupId(2)});
  Show();
  EXPECT_EQ(host_.rates, (Rates{{GroupId(1), 1000}}));
}

TEST_F(MoveThrottlesTest, TheLeaderLimitsTheCopyAndErasesTheMarkAtItsEnd) {
  host_.Lead(GroupId(1), Nodes({1}));
  reconciler_->OnLeadership(GroupId(1), true);
  Throttle(kLeaderThrottle, NodeId(1), "1000");
  Store(MarkMoves(metadata_, {{{"t", 0}, Nodes({1, 2})}}));
  RunForSeconds(1);
  EXPECT_TRUE(settle_.unmarked.empty()) << "the move is yet to come";
  Move(0, Nodes({1, 2}));
  RunForSeconds(2);
  EXPECT_EQ(host_.rates, (Rates{{GroupId(1), 1000}}));
  Store(settle_.unmarked);
  EXPECT_EQ(metadata_.cluster_configs.size(), 1u);
  RunForSeconds(1);
  const int queries = host_.queries;
  RunForSeconds(5);
  EXPECT_EQ(host_.queries, queries);
}

}  // namespace
}  // namespace jangada::server
