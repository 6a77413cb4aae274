// Bootstrap: every combination of empty, wiped and absent seed_nodes. Simulated nodes with real
// drivers.
#include "server/controller/bootstrap.h"

#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/requests.h"

namespace jangada::server {
namespace {

std::vector<SeedNode> SeedNodesList(int count) {
  std::vector<SeedNode> seed_nodes;
  for (int id = 1; id <= count; ++id) seed_nodes.push_back({NodeId(id), PeerEndpoint(id)});
  return seed_nodes;
}

class MemoryIdentity final : public IdentityStore {
 public:
  Status SaveBootstrap(const std::vector<SeedDisk>& seed_nodes, uint32_t level) override {
    if (fail) return Error{ErrorCode::kIoError, "the disk is broken"};
    identity.seed_disks = seed_nodes;
    identity.feature_level = level;
    return {};
  }
  Status SaveCluster(const Uuid& cluster_id) override {
    identity.cluster_id = cluster_id;
    return {};
  }
  NodeIdentity identity;
  bool fail = false;
};

/// A machine room: nodes whose disks and processes come and go. A node that bootstrapped and is up
/// makes, with a majority of its fellows, the cluster's first record; that is all that is simulated
/// of Raft.
class Room {
 public:
  explicit Room(int seed_nodes) : seed_nodes_(SeedNodesList(seed_nodes)) {}

  void Start(int id, uint64_t disk_seed, uint32_t program_level = kNewestFeatureLevel) {
    levels_.Set(NodeId(id), program_level);
    Node& node = nodes_[id];
    if (node.store.identity.disk_id.IsZero()) {
      node.store.identity.node = NodeId(id);
      node.store.identity.disk_id = MakeUuid(disk_seed);
    }
    node.result.reset();
    node.transport = std::make_unique<FakeTransport>(NodeId(id), network_);
    network_.SetHandler(NodeId(id), [this, id](NodeId, const PeerCall& call, auto reply) {
      if (call.method != kBootstrapProbe) {  // registering: the log takes every disk here
        request::Answer done;
        if (leader_ != 0 && id != leader_) {
          done = request::Refusal({ErrorCode::kNotLeader, "this node does not lead"});
          done.leader = NodeId(leader_);
        }
        return reply(request::EncodeAnswer(done));
      }
      const Result<ProbeQuestion> question = DecodeProbeQuestion(call.payload.view());
      ASSERT_TRUE(question.ok()) << question.error();
      const Node& asked = nodes_.at(id);
      const Bytes answer = EncodeProbeAnswer(
          AnswerProbe(asked.store.identity, seed_nodes_, asked.metadata.get(), *question));
      if (round_trip_us_ == 0) return reply(answer);
      executor_.After(round_trip_us_,
                      [answer, reply = std::move(reply)]() mutable { reply(answer); });
    });
    if (!node.store.identity.IsEmpty()) return;
    node.driver = std::make_unique<BootstrapDriver>(
        executor_, *node.transport, node.store, node.store.identity, seed_nodes_,
        [&node](const SeedNode& member) { node.named.push_back(member); });
    node.driver->SetPeerLevels(levels_);
    node.driver->Start(BootstrapDriver::kListenUs,
                       [&node](Result<NodeIdentity> result) { node.result = std::move(result); });
  }

  void Stop(int id) {
    network_.TakeDown(NodeId(id));
    nodes_[id].driver.reset();
    nodes_[id].metadata.reset();
  }
  void StopAsking(int id) { nodes_.at(id).driver.reset(); }  // it goes on answering

  /// The node `from`, a member of a cluster, dials `to`.
  void Calls(int from, int to) { nodes_.at(to).driver->OnCaller(NodeId(from)); }

  void Wipe(int id) {
    Stop(id);
    nodes_[id].store = MemoryIdentity();
  }

  /// The seed nodes' group decides its first record; those of `members` learn it.
  void FormCluster(std::initializer_list<int> members) {
    auto metadata = std::make_shared<ClusterMetadata>();
    MustApply(
        record::FoundCluster{MakeUuid(7), nodes_.at(*members.begin()).store.identity.seed_disks},
        metadata.get());
    SetMetadata(members, metadata);
  }
  void SetMetadata(std::initializer_list<int> members,
                   std::shared_ptr<const ClusterMetadata> metadata) {
    for (const int id : members) {
      nodes_.at(id).metadata = metadata;
      nodes_.at(id).store.identity.cluster_id = metadata->cluster_id;
    }
  }

  void RunForSeconds(int seconds) { executor_.RunFor(seconds * 1'000'000LL); }

  bool Bootstrapped(int id) { return nodes_.at(id).result && nodes_.at(id).result->ok(); }
  bool Waits(int id) { return !nodes_.at(id).result.has_value(); }
  std::string Refusal(int id) {
    const auto& result = nodes_.at(id).result;
    return result && !result->ok() ? result->error().message : "";
  }
  NodeIdentity identity(int id) { return nodes_.at(id).store.identity; }
  MemoryIdentity& store(int id) { return nodes_[id].store; }
  ClusterMetadata metadata(int id) { return *nodes_.at(id).metadata; }
  const std::vector<SeedNode>& named(int id) { return nodes_.at(id).named; }
  /// Nodes register with this one alone.
  void SetLeader(int id) { leader_ = id; }
  void SetRoundTrip(int64_t us) { round_trip_us_ = us; }

 private:
  struct Node {
    MemoryIdentity store;
    std::unique_ptr<FakeTransport> transport;
    std::unique_ptr<BootstrapDriver> driver;
    std::optional<Result<NodeIdentity>> result;
    std::shared_ptr<const ClusterMetadata> metadata;
    std::vector<SeedNode> named;  // members that its transport was told of
  };

  FakeExecutor executor_;
  FakeNetwork network_{executor_};
  std::vector<SeedNode> seed_nodes_;
  PeerLevels levels_;
  std::map<int, Node> nodes_;
  int leader_ = 0;             // 0: whoever is asked
  int64_t round_trip_us_ = 0;  // of a probe
};

TEST(Bootstrap, SeedNodesThatAreFarApartFindEachOther) {
  Room room(3);
  room.SetRoundTrip(3 * BootstrapDriver::kRoundUs);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(10);
  for (const int id : {1, 2, 3}) EXPECT_TRUE(room.Bootstrapped(id)) << id;
}

TEST(Bootstrap, ASeedNodeThatNeverHeardAnotherTakesOverTheLevelThatAllKnow) {
  for (const uint32_t third : {kFloorFeatureLevel, kNewestFeatureLevel}) {
    Room room(3);
    room.Start(2, 12);
    room.StopAsking(2);
    room.Start(3, 13, third);
    room.Start(1, 11);
    room.RunForSeconds(1);
    room.Stop(3);
    room.Start(2, 12);
    room.RunForSeconds(1);
    ASSERT_TRUE(room.Bootstrapped(1) && room.Bootstrapped(2));
    for (const int id : {1, 2}) EXPECT_EQ(room.identity(id).feature_level, third) << id;
  }
}

TEST(Bootstrap, AOneNodeClusterIsBootstrappedAfterListeningForAMoment) {
  Room room(1);
  room.Start(1, 11);
  EXPECT_TRUE(room.Waits(1)) << "a cluster that it forgot may be about to call it";
  room.RunForSeconds(1);
  EXPECT_TRUE(room.Bootstrapped(1));
  ASSERT_EQ(room.identity(1).seed_disks.size(), 1u);
  EXPECT_EQ(room.identity(1).seed_disks[0].disk_id, MakeUuid(11));
}

TEST(Bootstrap, ThreeEmptyNodesFoundTheSameCluster) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  for (const int id : {1, 2, 3}) {
    EXPECT_TRUE(room.Bootstrapped(id));
    EXPECT_EQ(room.identity(id).seed_disks, room.identity(1).seed_disks);
    EXPECT_TRUE(room.identity(id).cluster_id.IsZero()) << "group 0 decides the id, not a node";
  }
}

TEST(Bootstrap, NothingIsBootstrappedWhileASeedNodeIsAbsentHoweverLong) {
  for (const int absent : {1, 2, 3}) {
    Room room(3);
    for (const int id : {1, 2, 3}) {
      if (id != absent) room.Start(id, 10 + id);
    }
    room.RunForSeconds(3600);
    for (const int id : {1, 2, 3}) {
      if (id != absent) {
        EXPECT_TRUE(room.Waits(id));
      }
    }
    room.Start(absent, 10 + absent);
    room.RunForSeconds(2);
    for (const int id : {1, 2, 3}) EXPECT_TRUE(room.Bootstrapped(id));
  }
}

TEST(Bootstrap, AWipedNodeOfThreeIsRefusedWithTheSentenceThatHelps) {
  for (const int wiped : {1, 2, 3}) {
    Room room(3);
    for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
    room.RunForSeconds(2);
    room.FormCluster({1, 2, 3});
    room.Wipe(wiped);
    room.Start(wiped, 20 + wiped);
    room.RunForSeconds(5);
    const std::string number = std::to_string(wiped);
    EXPECT_NE(room.Refusal(wiped).find("`jangada node remove " + number + "`"), std::string::npos);
    EXPECT_NE(room.Refusal(wiped).find("`jangada node add " + number + "`"), std::string::npos);
    EXPECT_TRUE(room.identity(wiped).IsEmpty()) << "nothing may be stored of it";
  }
}

TEST(Bootstrap, TwoWipedNodesOfThreeFoundNothingWhileTheThirdIsDown) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  room.Wipe(1);
  room.Wipe(2);
  room.Stop(3);
  room.Start(1, 21);
  room.Start(2, 22);
  room.RunForSeconds(3600);
  EXPECT_TRUE(room.Waits(1));
  EXPECT_TRUE(room.Waits(2));
}

TEST(Bootstrap, TwoWipedNodesOfThreeAreRefusedWhenTheThirdSaysThatAClusterExists) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  room.Wipe(1);
  room.Wipe(2);
  room.Start(1, 21);
  room.Start(2, 22);
  room.RunForSeconds(5);
  EXPECT_NE(room.Refusal(1), "");
  EXPECT_NE(room.Refusal(2), "");
}

TEST(Bootstrap, TwoWipedNodesWaitForAThirdThatKnowsItsClusterButNotYetItsMetadata) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  room.Wipe(1);
  room.Wipe(2);
  room.Stop(3);  // forgets its metadata, as a restart does until group 0 has a leader
  room.Start(1, 21);
  room.Start(2, 22);
  room.Start(3, 13);
  room.RunForSeconds(60);
  EXPECT_TRUE(room.Waits(1));
  EXPECT_TRUE(room.Waits(2));
}

TEST(Bootstrap, AllWipedNodesFoundANewCluster) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  for (const int id : {1, 2, 3}) room.Wipe(id);
  for (const int id : {1, 2, 3}) room.Start(id, 20 + id);
  room.RunForSeconds(2);
  for (const int id : {1, 2, 3}) EXPECT_TRUE(room.Bootstrapped(id));
}

TEST(Bootstrap, ANodeWipedBetweenItsAnswerAndItsBootstrapDoesNotFoundInItsOldName) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);  // all bootstrapped; no record is decided yet
  room.Wipe(2);
  room.Start(2, 22);
  room.RunForSeconds(60);
  EXPECT_TRUE(room.Waits(2)) << "the others count votes in the name of the disk that is gone";
}

TEST(Bootstrap, ASeedNodeSlowerThanTheClusterJoinsItsBootstrap) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  // Node 3 with the very disk that it was counted with, but stopped before it stored anything.
  room.Stop(3);
  room.store(3).identity.seed_disks.clear();
  room.store(3).identity.cluster_id = Uuid();
  room.Start(3, 13);
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Bootstrapped(3)) << room.Refusal(3);
  EXPECT_EQ(room.identity(3).seed_disks, room.identity(1).seed_disks);
  EXPECT_EQ(room.identity(3).cluster_id, MakeUuid(7));
}

TEST(Bootstrap, ASeedNodeSlowerThanTheOthersHelpsTheOneThatIsLeftOfThem) {
  for (const bool formed : {false, true}) {
    Room room(3);
    for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
    room.RunForSeconds(2);
    if (formed) room.FormCluster({1, 2, 3});
    for (const int id : {1, 2, 3}) room.Stop(id);
    room.store(3).identity.seed_disks.clear();  // it was stopped before it stored anything
    room.store(3).identity.cluster_id = Uuid();
    room.Start(1, 11);  // alone it is no majority, so it cannot tell who belongs to the cluster
    room.Start(3, 13);
    room.RunForSeconds(5);
    EXPECT_TRUE(room.Bootstrapped(3)) << formed << room.Refusal(3);
    EXPECT_EQ(room.identity(3).seed_disks, room.identity(1).seed_disks);
  }
}

TEST(Bootstrap, AnAdmittedNodeJoinsAndAStrangerIsToldHow) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  room.Start(4, 14);
  room.RunForSeconds(5);
  EXPECT_NE(room.Refusal(4).find("`jangada node add 4`"), std::string::npos);
  EXPECT_EQ(room.Refusal(4).find("remove"), std::string::npos);

  auto metadata = std::make_shared<ClusterMetadata>(room.metadata(1));
  MustApply(record::AdmitNode{NodeId(4)}, metadata.get());
  room.SetMetadata({1, 2, 3}, metadata);
  room.Start(4, 14);
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Bootstrapped(4)) << room.Refusal(4);
  EXPECT_TRUE(room.identity(4).seed_disks.empty())
      << "it founded nothing, so it bootstraps nothing";
  EXPECT_EQ(room.identity(4).cluster_id, MakeUuid(7));
}

TEST(Bootstrap, ANodeThatOneLaggingMemberDoesNotKnowYetIsNotRefused) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  auto metadata = std::make_shared<ClusterMetadata>(room.metadata(1));
  MustApply(record::AdmitNode{NodeId(4)}, metadata.get());
  room.SetMetadata({2}, metadata);  // 1 and 3 lag
  room.Start(4, 14);
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Bootstrapped(4)) << room.Refusal(4);
}

TEST(Bootstrap, ANodeBeingRemovedIsAskedToWait) {
  Room room(3);
  for (const int id : {1, 2, 3}) room.Start(id, 10 + id);
  room.RunForSeconds(2);
  room.FormCluster({1, 2, 3});
  auto metadata = std::make_shared<ClusterMetadata>(room.metadata(1));
  MustApply(record::RemoveNode{NodeId(3)}, metadata.get());
  room.SetMetadata({1, 2}, metadata);
  room.Wipe(3);
  room.Start(3, 23);
  room.RunForSeconds(5);
  EXPECT_NE(room.Refusal(3).find("still being removed"), std::string::npos);
}

TEST(Bootstrap, AFailureToStoreTheDecisionIsReported) {
  Room room(1);
  room.store(1).fail = true;
  room.Start(1, 11);
  room.RunForSeconds(1);
  EXPECT_EQ(room.Refusal(1), "the disk is broken");
}

TEST(Bootstrap, AJoinerFindsTheLeaderThatIsNoSeedNode) {
  Room room(1);
  room.Start(1, 11);
  room.RunForSeconds(1);
  room.FormCluster({1});
  auto metadata = std::make_shared<ClusterMetadata>(room.metadata(1));
  const NodeInfo second{.id = NodeId(2), .disk_id = MakeUuid(12), .peer = PeerEndpoint(2)};
  MustApply(record::AdmitNode{NodeId(2)}, metadata.get());
  MustApply(record::RegisterNode{second}, metadata.get());
  MustApply(record::AdmitNode{NodeId(3)}, metadata.get());
  room.SetMetadata({1}, metadata);
  room.Start(2, 12);
  room.RunForSeconds(1);
  room.SetMetadata({2}, metadata);
  room.SetLeader(2);
  room.Start(3, 13);
  room.RunForSeconds(2);
  EXPECT_TRUE(room.Bootstrapped(3)) << room.Refusal(3);
  EXPECT_EQ(room.named(3), (std::vector<SeedNode>{{NodeId(2), PeerEndpoint(2)}}));
}

TEST(Bootstrap, TheWipedFirstNodeOfAClusterThatGrewBootstrapsNoSecondOne) {
  Room room(1);
  room.Start(1, 11);
  room.RunForSeconds(1);
  room.FormCluster({1});
  auto metadata = std::make_shared<ClusterMetadata>(room.metadata(1));
  MustApply(record::AdmitNode{NodeId(2)}, metadata.get());
  room.SetMetadata({1}, metadata);
  room.Start(2, 12);
  room.RunForSeconds(1);
  ASSERT_TRUE(room.Bootstrapped(2));
  MustApply(record::RegisterNode{{.id = NodeId(2), .disk_id = MakeUuid(12)}}, metadata.get());
  room.SetMetadata({2}, metadata);

  room.Wipe(1);
  room.Start(1, 21);
  room.Calls(2, 1);
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Waits(1)) << room.Refusal(1);

  MustApply(record::RemoveNode{NodeId(1)}, metadata.get());
  MustApply(record::ForgetNode{NodeId(1)}, metadata.get());
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Waits(1)) << "nobody would call it after a restart";
  MustApply(record::AdmitNode{NodeId(1)}, metadata.get());
  room.RunForSeconds(5);
  EXPECT_TRUE(room.Bootstrapped(1)) << room.Refusal(1);
  EXPECT_TRUE(room.identity(1).seed_disks.empty()) << "it joins";
  EXPECT_EQ(room.identity(1).cluster_id, MakeUuid(7));
}

// ---- the decision alone ----

ProbeAnswer EmptyAnswer(int id, const std::vector<SeedNode>& seed_nodes) {
  ProbeAnswer answer;
  answer.node = NodeId(id);
  answer.disk_id = DiskOf(id);
  answer.seed_nodes = seed_nodes;
  return answer;
}

Bootstrap MakeBootstrap(const std::vector<SeedNode>& seed_nodes) {
  return Bootstrap({NodeId(1), DiskOf(1), {}, Uuid()}, seed_nodes);
}

TEST(Bootstrap, AnotherListOfSeedNodesIsNoAgreement) {
  const auto seed_nodes = SeedNodesList(2);
  Bootstrap bootstrap = MakeBootstrap(seed_nodes);
  const auto decision = bootstrap.DecideRound({{NodeId(2), EmptyAnswer(2, SeedNodesList(3))}});
  ASSERT_TRUE(std::holds_alternative<BootstrapWait>(decision));
  EXPECT_NE(std::get<BootstrapWait>(decision).why.find("a different list"), std::string::npos);
  EXPECT_TRUE(std::holds_alternative<BootstrapStart>(
      bootstrap.DecideRound({{NodeId(2), EmptyAnswer(2, seed_nodes)}})));
}

TEST(Bootstrap, ANodeThatIsNoSeedNodeSaysThatItWaitsToJoin) {
  Bootstrap bootstrap({.node = NodeId(4), .disk_id = MakeUuid(4)}, SeedNodesList(3));
  const auto why = [&bootstrap](const std::map<NodeId, ProbeAnswer>& answers) {
    return std::get<BootstrapWait>(bootstrap.DecideRound(answers)).why;
  };
  EXPECT_NE(why({}).find("name a node that is up"), std::string::npos);
  EXPECT_NE(why({{NodeId(2), EmptyAnswer(2, SeedNodesList(3))}}).find("belongs to a cluster yet"),
            std::string::npos);
}

TEST(Bootstrap, APeerThatCallsItselfAnotherNodeIsRefused) {
  Bootstrap bootstrap = MakeBootstrap(SeedNodesList(2));
  BootstrapDecision decision;
  for (int i = 0; i < Bootstrap::kRefusalRounds; ++i) {
    decision = bootstrap.DecideRound({{NodeId(2), EmptyAnswer(3, SeedNodesList(2))}});
  }
  EXPECT_TRUE(std::holds_alternative<BootstrapRefuse>(decision));
}

TEST(Bootstrap, MembersOfTwoClustersAreRefused) {
  Bootstrap bootstrap = MakeBootstrap(SeedNodesList(3));
  ProbeAnswer two = EmptyAnswer(2, SeedNodesList(3));
  two.cluster_id = MakeUuid(1);
  ProbeAnswer three = EmptyAnswer(3, SeedNodesList(3));
  three.cluster_id = MakeUuid(2);
  BootstrapDecision decision;
  for (int i = 0; i < Bootstrap::kRefusalRounds; ++i) {
    decision = bootstrap.DecideRound({{NodeId(2), two}, {NodeId(3), three}});
  }
  ASSERT_TRUE(std::holds_alternative<BootstrapRefuse>(decision));
}

TEST(Bootstrap, ARefusalMustBeRepeatedToCount) {
  Bootstrap bootstrap = MakeBootstrap(SeedNodesList(2));
  ProbeAnswer member = EmptyAnswer(2, SeedNodesList(2));
  member.cluster_id = MakeUuid(1);
  member.metadata_version = 5;
  member.standing = Standing::kOtherDisk;
  for (int i = 1; i < Bootstrap::kRefusalRounds; ++i) {
    EXPECT_TRUE(
        std::holds_alternative<BootstrapWait>(bootstrap.DecideRound({{NodeId(2), member}})));
  }
  EXPECT_TRUE(
      std::holds_alternative<BootstrapRefuse>(bootstrap.DecideRound({{NodeId(2), member}})));
}

}  // namespace
}  // namespace jangada::server
