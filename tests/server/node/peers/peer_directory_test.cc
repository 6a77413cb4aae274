// server/peer_directory: where a node looks for the others, whatever became of their first ones.
#include "server/node/peers/peer_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/controller/records.h"

namespace jangada::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

Endpoint At(int last) { return {"10.0.0." + std::to_string(last), 6092}; }

raft::Entry EntryOf(record::Body body) {
  raft::Entry entry;
  entry.type = raft::EntryType::kCommand;
  entry.payload = record::EncodeCommand({1, std::move(body)});
  return entry;
}

raft::Entry Registration(int node, const Endpoint& address) {
  record::RegisterNode body;
  body.node.id = NodeId(node);
  body.node.peer = address;
  return EntryOf(body);
}

TEST(PeerDirectoryTest, MembersOfTheLogAreKnownBeforeAnyoneSaysThatItIsCommitted) {
  PeerDirectory peers({{NodeId(1), At(1)}});
  EXPECT_TRUE(peers.OnLogged(Registration(4, At(4))));
  EXPECT_TRUE(peers.OnLogged(EntryOf(record::FoundCluster{Uuid(), {{NodeId(2), At(2), Uuid()}}})));
  EXPECT_FALSE(peers.OnLogged(EntryOf(record::AdmitNode{NodeId(5)})));
  raft::Entry unknown = Registration(6, At(6));
  unknown.payload = Bytes(std::string("what a newer program wrote"));
  EXPECT_FALSE(peers.OnLogged(unknown));
  EXPECT_THAT(peers.Addresses(),
              ElementsAre(Pair(NodeId(1), ElementsAre(At(1))), Pair(NodeId(2), ElementsAre(At(2))),
                          Pair(NodeId(4), ElementsAre(At(4)))));
}

TEST(PeerDirectoryTest, AddressesThatWereLoggedBeforeARestoreAreNotDialed) {
  PeerDirectory peers({});
  peers.OnLogged(Registration(2, At(2)));
  peers.OnLogged(Registration(3, At(3)));
  peers.OnLogged(EntryOf(record::RestoreCluster()));
  peers.OnLogged(Registration(2, At(12)));
  EXPECT_THAT(peers.Addresses(), ElementsAre(Pair(NodeId(2), ElementsAre(At(12)))));
}

TEST(PeerDirectoryTest, EveryAddressOfANodeIsKeptTheSurestFirst) {
  PeerDirectory peers({{NodeId(2), At(12)}});
  ClusterMetadata metadata;
  metadata.nodes[NodeId(2)] = {.id = NodeId(2), .peer = At(2)};
  peers.OnMetadata(metadata, /*current=*/false);
  EXPECT_THAT(peers.Addresses(), ElementsAre(Pair(NodeId(2), ElementsAre(At(2), At(12)))));
  EXPECT_TRUE(peers.OnHeard(NodeId(2), At(22)));
  EXPECT_FALSE(peers.OnHeard(NodeId(2), At(22))) << "no news";
  EXPECT_FALSE(peers.OnHeard(NodeId(3), {})) << "it does not say where it listens";
  EXPECT_THAT(peers.Addresses(), ElementsAre(Pair(NodeId(2), ElementsAre(At(22), At(2), At(12)))));
}

TEST(PeerDirectoryTest, OnlyMetadataThatIsCurrentTakesANodeOut) {
  PeerDirectory peers({{NodeId(1), At(1)}});
  peers.OnHeard(NodeId(5), At(5));
  ClusterMetadata metadata;
  metadata.nodes[NodeId(2)] = {.id = NodeId(2), .peer = At(2)};
  peers.OnMetadata(metadata, /*current=*/false);
  EXPECT_EQ(peers.Addresses().size(), 3U) << "it may be older than these nodes";
  peers.OnMetadata(metadata, /*current=*/true);
  EXPECT_THAT(peers.Addresses(), ElementsAre(Pair(NodeId(2), ElementsAre(At(2)))));
  EXPECT_TRUE(peers.OnHeard(NodeId(6), At(6)));
  EXPECT_EQ(peers.Addresses().size(), 2U) << "this node was cut off while 6 became a member";
  peers.OnMetadata(metadata, /*current=*/true);
  EXPECT_EQ(peers.Addresses().size(), 1U);
  metadata.nodes[NodeId(1)] = {.id = NodeId(1)};  // admitted again, and not registered yet
  peers.OnMetadata(metadata, /*current=*/true);
  EXPECT_THAT(peers.Addresses()[NodeId(1)], ElementsAre(At(1)));
}

TEST(PeerDirectoryTest, SeedNodesStayPeersUntilTheyHaveBootstrappedTheirCluster) {
  PeerDirectory peers({{NodeId(1), At(1)}, {NodeId(2), At(2)}});
  peers.OnMetadata(ClusterMetadata(), /*current=*/true);
  EXPECT_EQ(peers.Addresses().size(), 2U);
}

}  // namespace
}  // namespace jangada::server
