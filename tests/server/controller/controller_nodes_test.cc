// ControllerLeader's maintenance: nodes that found the cluster, register and join, and the
// partitions that are placed on them.
#include "controller_fixture.h"
#include "gtest/gtest.h"
#include "server/controller/bootstrap.h"
#include "server/controller/controller_client.h"
#include "server/controller/requests.h"

namespace jangada::server {
namespace {

TEST_F(ControllerTest, TheFirstLeaderBootstrapsTheClusterAndEveryNodeRegisters) {
  BootThree();
  for (const int id : {1, 2, 3}) {
    EXPECT_FALSE(node(id).metadata->cluster_id.IsZero());
    EXPECT_EQ(node(id).metadata->cluster_id, node(1).metadata->cluster_id);
    EXPECT_EQ(node(id).metadata->seed_nodes, MakeSeedNodes({1, 2, 3}));
    EXPECT_EQ(node(1).metadata->FindNode(NodeId(id))->grpc, MakeNode(id).grpc);
  }
}

TEST_F(ControllerTest, ALaterLeaderBootstrapsNothingAnew) {
  BootThree();
  const Uuid cluster_id = node(1).metadata->cluster_id;
  Lead(2);
  RunForSeconds(3);
  EXPECT_EQ(node(3).metadata->cluster_id, cluster_id);
}

TEST_F(ControllerTest, RegisteringAgainUnchangedWritesNothing) {
  BootThree();
  const raft::Index before = log_.last;
  node(2).TakeDown();
  nodes_.erase(2);
  Boot(2);
  RunForSeconds(2);
  EXPECT_TRUE(node(2).controller->registered());
  EXPECT_EQ(log_.last, before);
}

TEST_F(ControllerTest, APartitionMovesOnlyToLiveNodesAndBackAtAnyTime) {
  BootThree();
  server::CreateTopic request = Topic("t", 1, 1);
  request.assignment = {Nodes({3, 2})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  const auto move = [&](std::vector<NodeId> replicas) {
    return Wait(
        [&](auto done) { node(2).controller->MovePartition({"t", 0}, replicas, std::move(done)); });
  };
  EXPECT_EQ(move(Nodes({1, 9})).error().code, ErrorCode::kInvalidArgument);
  ASSERT_TRUE(move(Nodes({1, 2})).ok());
  EXPECT_EQ(node(2).metadata->FindTopic("t")->partitions[0].replicas, Nodes({1, 2}));
  node(3).TakeDown();
  RunForSeconds(5);
  EXPECT_TRUE(move(Nodes({3, 2})).ok()) << "3 is down, but has not left yet";
  EXPECT_EQ(node(2).metadata->FindTopic("t")->partitions[0].leaving, Nodes({1}));
}

TEST_F(ControllerTest, APartitionKeepsTheNumberOfReplicasThatItIsGivenAndTheTopicThatOfAll) {
  BootThree();
  server::CreateTopic request = Topic("t", 2, 1);
  request.assignment = {Nodes({1}), Nodes({2})};
  ASSERT_TRUE(CreateTopic(1, request).ok());
  const auto move = [&](int32_t partition, std::vector<NodeId> replicas) {
    return Wait([&](auto done) {
      node(2).controller->MovePartition({"t", partition}, replicas, std::move(done));
    });
  };
  const auto topic = [&] { return node(2).metadata->FindTopic("t"); };
  ASSERT_TRUE(move(0, Nodes({1, 2, 3})).ok());
  EXPECT_EQ(topic()->replication_factor, 1);
  ASSERT_TRUE(move(1, Nodes({2, 3, 1})).ok());
  EXPECT_EQ(topic()->replication_factor, 3);
  ASSERT_TRUE(move(1, Nodes({3, 2})).ok());
  EXPECT_EQ(topic()->replication_factor, 3) << "the other one has three still";
  RunForSeconds(5);
  EXPECT_EQ(topic()->partitions[0].replicas.size(), 3u);
  EXPECT_EQ(topic()->partitions[1].replicas, Nodes({3, 2})) << "nobody fills it up again";
}

TEST_F(ControllerTest, TopicsThatAreCreatedAtOnceStandOnDifferentNodes) {
  BootThree();
  for (int i = 0; i < 6; ++i) {
    node(1).controller->CreateTopic(Topic("t" + std::to_string(i), 1, 1), [](const auto&) {});
  }
  RunForSeconds(1);
  std::map<NodeId, int> replicas;
  for (const auto& [name, topic] : node(1).metadata->topics)
    ++replicas[topic->partitions[0].replicas[0]];
  EXPECT_EQ(replicas, (std::map<NodeId, int>{{NodeId(1), 2}, {NodeId(2), 2}, {NodeId(3), 2}}));
}

TEST_F(ControllerTest, ANodeThatNobodyLetsInIsRefusedOnlyWhenThatLasts) {
  BootThree();
  node(3).TakeDown();
  nodes_.erase(3);
  int refusals = 0;
  const auto shut_out = [&](int id) {
    network_.SetHandler(NodeId(id), [&refusals](NodeId, const PeerCall&, auto reply) {
      ++refusals;
      reply(Error{ErrorCode::kPermissionDenied, "node 3 is not a member (any more)"});
    });
  };
  const auto let_in = [&](int id) {
    network_.SetHandler(NodeId(id), [this, id](NodeId from, const PeerCall& call, auto reply) {
      node(id).controller->OnPeerCall(from, call, std::move(reply));
    });
  };
  for (const int id : {1, 2}) shut_out(id);
  Boot(3);
  RunForSeconds(5);
  EXPECT_GT(refusals, 10);
  EXPECT_FALSE(node(3).refused.has_value()) << "they may lag";
  for (const int id : {1, 2}) let_in(id);
  RunForSeconds(1);
  EXPECT_TRUE(node(3).controller->registered());

  node(3).TakeDown();
  nodes_.erase(3);
  for (const int id : {1, 2}) shut_out(id);
  Boot(3);
  RunForSeconds(12);
  EXPECT_TRUE(node(3).refused.has_value());
}

/// A node registers at nodes 1 to 5 in turn. The first `refusing` shut it out; the rest are silent.
class RegistrationAmongSilentNodesTest : public ControllerTest {
 protected:
  std::optional<ErrorCode> AnswerIfRefusedBy(int refusing) {
    for (int id = 1; id <= 5; ++id) {
      network_.SetHandler(NodeId(id), [this, id, refusing](NodeId, const PeerCall&, auto reply) {
        if (id <= refusing) return reply(Error{ErrorCode::kPermissionDenied, "no member"});
        executor_.After(2 * kSecond, [reply = std::move(reply)]() mutable {
          reply(Error{ErrorCode::kTimeout, "no answer"});
        });
      });
    }
    FakeTransport transport(NodeId(6), network_);
    const auto client =
        std::make_shared<ControllerClient>(NodeId(6), Nodes({1, 2, 3, 4, 5}), executor_, transport);
    std::optional<ErrorCode> code;
    client->Submit(request::RegisterNode(), 10 * kSecond,
                   [&code](const request::Answer& answer) { code = answer.error; });
    executor_.RunFor(20 * kSecond);
    return code;
  }
};

TEST_F(RegistrationAmongSilentNodesTest, OnlyTheRefusalOfMostNodesCounts) {
  EXPECT_EQ(AnswerIfRefusedBy(2), ErrorCode::kTimeout);
  EXPECT_EQ(AnswerIfRefusedBy(3), ErrorCode::kPermissionDenied);
}

TEST_F(ControllerTest, ARefusedRegistrationStopsTheNode) {
  BootThree();
  Boot(4);
  RunForSeconds(3);
  ASSERT_TRUE(node(4).refused.has_value());
  EXPECT_EQ(node(4).refused->code, ErrorCode::kPermissionDenied);
  EXPECT_NE(node(4).refused->message.find("jangada node add 4"), std::string::npos);
}

TEST_F(ControllerTest, ANewNodeJoinsOnlyWhenTheLogTookItsDisk) {
  BootThree();
  ASSERT_TRUE(
      Wait([&](auto done) { node(1).controller->AddNode(NodeId(4), std::move(done)); }).ok());
  // Answers say "admitted"; meanwhile the log took another disk for node 4.
  struct Store final : IdentityStore {
    Status SaveBootstrap(const std::vector<SeedDisk>&, uint32_t) override { return {}; }
    Status SaveCluster(const Uuid& id) override {
      cluster_id = id;
      return {};
    }
    Uuid cluster_id;
  };
  const auto join = [&](const Uuid& disk, Store& store) {
    FakeTransport transport(NodeId(4), network_);
    std::vector<SeedNode> seed_nodes;
    for (const int id : {1, 2, 3}) seed_nodes.push_back({NodeId(id), PeerEndpoint(id)});
    const ClusterMetadataPtr stale = node(1).metadata;
    for (const int id : {1, 2, 3}) {
      network_.SetHandler(
          NodeId(id), [&, id, stale](NodeId from, const PeerCall& call, auto reply) {
            if (call.method != kBootstrapProbe) {
              return node(id).controller->OnPeerCall(from, call, std::move(reply));
            }
            ClusterMetadata metadata = *stale;
            metadata.nodes[NodeId(4)].disk_id = Uuid();
            const auto question = DecodeProbeQuestion(call.payload.view());
            reply(EncodeProbeAnswer(AnswerProbe({NodeId(id), DiskOf(id), {}, Uuid()}, seed_nodes,
                                                &metadata, *question)));
          });
    }
    std::optional<Result<NodeIdentity>> result;
    BootstrapDriver driver(executor_, transport, store, {NodeId(4), disk, {}, Uuid()}, seed_nodes);
    driver.Start(BootstrapDriver::kListenUs, [&](auto decided) { result = std::move(decided); });
    RunForSeconds(3);
    return result.value_or(Error{ErrorCode::kInternal, "never decided"});
  };
  Store first;
  const auto joined = join(DiskOf(4), first);
  ASSERT_TRUE(joined.ok()) << joined.error();
  EXPECT_EQ(first.cluster_id, node(1).metadata->cluster_id);
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(4))->disk_id, DiskOf(4));
  RunForSeconds(2);
  EXPECT_EQ(log_.membership.learners, Nodes({4}));

  Store second;
  const auto refused = join(MakeUuid(99), second);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, ErrorCode::kPermissionDenied);
  EXPECT_TRUE(second.cluster_id.IsZero()) << "nothing is stored of a cluster that refuses it";
}

TEST_F(ControllerTest, ANodeCanRegisterOnlyItself) {
  BootThree();
  request::RegisterNode forged{{}, MakeNode(3)};
  forged.node.grpc.port = 1;
  std::optional<Result<Bytes>> answer;
  network_.Call(NodeId(2), NodeId(1), {"controller.request", request::EncodeRequest(forged)},
                kSecond, [&](auto result) { answer = result; });
  RunForSeconds(1);
  ASSERT_TRUE(answer.has_value());
  EXPECT_FALSE(answer->ok());
  EXPECT_EQ(node(1).metadata->FindNode(NodeId(3))->grpc, MakeNode(3).grpc);
}

TEST_F(ControllerTest, RetriesAreNotAppendedWhileAProposalThatTimedOutIsUncommitted) {
  BootThree();
  const raft::Index before = log_.last;
  log_.commit_stops_at = before;
  log_.lose_fates = true;
  std::optional<Result<ProducerIdentity>> answer;
  node(2).controller->InitProducer([&](auto result) { answer = result; });
  RunForSeconds(2);
  EXPECT_EQ(log_.last, before + 1);
  log_.commit_stops_at.reset();
  log_.lose_fates = false;
  RunForSeconds(1);
  EXPECT_TRUE(answer.has_value() && answer->ok());
}

}  // namespace
}  // namespace jangada::server
