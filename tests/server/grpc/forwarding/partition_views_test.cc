// The partitions of a cluster are described with a few calls for each node.
#include <future>

#include "tests/server/grpc/service_fixture.h"

namespace jangada::server::testing {
namespace {

class PartitionViewsTest : public ServiceTest {
 protected:
  /// The leader that answered for each partition, as node 1 reports it; 0: none.
  std::vector<int32_t> Leaders() {
    v1::DescribePartitionsRequest request;
    request.set_max_wait_ms(30'000);
    v1::DescribePartitionsResponse response;
    const grpc::Status status =
        Node(1).admin->DescribePartitions(Context().get(), request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    std::vector<int32_t> leaders;
    for (const v1::PartitionState& state : response.partitions()) {
      leaders.push_back(state.from_leader() ? state.leader_node_id() : 0);
    }
    return leaders;
  }
  uint64_t Calls() { return Node(1).server->stats().forwarded; }
};

TEST_F(PartitionViewsTest, EachLeaderIsAskedOnceAndTheAnswersKeepTheirOrder) {
  std::vector<std::vector<NodeId>> replicas;
  std::vector<int32_t> leaders;
  for (int32_t partition = 0; partition < 30; ++partition) {
    leaders.push_back(partition % 3 + 1);
    replicas.push_back({NodeId(leaders.back())});
  }
  cluster_.CreateTopic("t", replicas);
  EXPECT_EQ(Leaders(), leaders);
  EXPECT_EQ(Calls(), 2U);
}

TEST_F(PartitionViewsTest, ARequestFitsTheSmallestLimitOfTheLeader) {
  Serve(2, {.max_message_bytes = 64 << 10});
  cluster_.CreateTopic(std::string(240, 't'), 300, NodeId(2));
  EXPECT_EQ(Leaders(), std::vector<int32_t>(300, 2));
  EXPECT_EQ(Calls(), 2U);
}

TEST_F(PartitionViewsTest, APartitionIsAskedForAgainWhereItHasMoved) {
  cluster_.CreateTopic("t", {{NodeId(2)}, {NodeId(3)}, {NodeId(2)}});
  const KnownLeader leader = cluster_.AwaitLeader({"t", 1});
  KnownLeader former = leader;
  former.node = NodeId(2);
  Node(1).broker.SetKnownLeader({"t", 1}, former);
  auto leaders = std::async(std::launch::async, [this] { return Leaders(); });
  EXPECT_TRUE(Eventually([this] { return Calls() >= 2; }));
  Node(1).broker.SetKnownLeader({"t", 1}, leader);
  EXPECT_EQ(leaders.get(), (std::vector<int32_t>{2, 3, 2}));
}

TEST_F(PartitionViewsTest, ATopicThatTheLeaderDoesNotKnowHidesNoOther) {
  cluster_.CreateTopic("kept", 2, NodeId(2));
  const ClusterMetadataPtr without = Node(2).broker.metadata();
  cluster_.CreateTopic("unknown", 1, NodeId(2));
  Node(2).broker.SetMetadata(without);
  EXPECT_EQ(Leaders(), (std::vector<int32_t>{2, 2, 0}));
}

}  // namespace
}  // namespace jangada::server::testing
