// Whom a node lets connect: AdmitPeer of server/controller/bootstrap.
#include "base/troubles.h"
#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/bootstrap.h"

namespace jangada::server {
namespace {

PeerIdentity Peer(const Uuid& cluster, NodeId node, const Uuid& disk) {
  PeerIdentity peer{1, cluster, node, disk};
  peer.feature_level = kFloorFeatureLevel;
  return peer;
}

TEST(AdmitPeer, AProgramBelowTheLevelOfTheDataDirectoryIsRefusedWithoutAnyMetadata) {
  NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  PeerIdentity peer = Peer(MakeUuid(7), NodeId(2), DiskOf(2));
  EXPECT_TRUE(AdmitPeer(self, nullptr, peer).ok());
  peer.feature_level = kFloorFeatureLevel - 1;
  EXPECT_FALSE(AdmitPeer(self, nullptr, peer).ok());
  const ClusterMetadata old = MakeCluster({1, 2, 3});
  EXPECT_FALSE(AdmitPeer(self, &old, peer).ok()) << "though the cluster's level is lower still";
  peer.feature_level = kFloorFeatureLevel;
  self.feature_level = kFloorFeatureLevel + 1;
  EXPECT_FALSE(AdmitPeer(self, nullptr, peer).ok());
}

TEST(AdmitPeer, RefusesAnotherClusterAnotherDiskAndOneselfWithSentences) {
  const ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  const PeerIdentity good = Peer(MakeUuid(7), NodeId(2), DiskOf(2));
  EXPECT_TRUE(AdmitPeer(self, &metadata, good).ok());

  PeerIdentity other_cluster = good;
  other_cluster.cluster_id = MakeUuid(8);
  PeerIdentity other_disk = good;
  other_disk.disk_id = MakeUuid(9);
  PeerIdentity stranger = good;
  stranger.node = NodeId(4);
  PeerIdentity twin = good;
  twin.node = NodeId(1);
  for (const PeerIdentity& bad : {other_cluster, other_disk, stranger, twin}) {
    const Status status = AdmitPeer(self, &metadata, bad);
    ASSERT_FALSE(status.ok());
    EXPECT_EQ(status.error().code, ErrorCode::kPermissionDenied);
  }
  const Error replaced = AdmitPeer(self, &metadata, other_disk).error();
  EXPECT_EQ(replaced.reason, ErrorReason::kReplaced);
  EXPECT_TRUE(replaced.message.starts_with("node 2 was replaced")) << replaced;
  EXPECT_EQ(AdmitPeer(self, &metadata, stranger).error().reason, ErrorReason::kNotAMember);
  PeerIdentity newer = good;
  newer.protocol_version = 2;
  EXPECT_EQ(AdmitPeer(self, &metadata, newer).error().code, ErrorCode::kUnsupportedVersion);
}

TEST(AdmitPeer, AnOlderProgramIsRefusedOnceTheClusterUsesMoreThanItKnows) {
  ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  PeerIdentity older = Peer(MakeUuid(7), NodeId(2), DiskOf(2));
  EXPECT_TRUE(AdmitPeer(self, &metadata, older).ok()) << "it may come back until then";
  MustApply(record::SetFeatureLevel{kFloorFeatureLevel + 1}, &metadata);
  for (const Uuid& cluster : {MakeUuid(7), Uuid()}) {  // a member, or one that wants to be
    older.cluster_id = cluster;
    const Status status = AdmitPeer(self, &metadata, older);
    ASSERT_FALSE(status.ok());
    EXPECT_EQ(status.error().code, ErrorCode::kPermissionDenied) << "the process ends by that";
    for (const std::string& part :
         {std::string("node 2"), "levels up to " + std::to_string(kFloorFeatureLevel),
          "needs level " + std::to_string(kFloorFeatureLevel + 1)}) {
      EXPECT_NE(status.error().message.find(part), std::string::npos) << status.error();
    }
  }
  EXPECT_GT(troubles::Counts()["older_version_refused"], 0U) << "status names the cause";
  older.feature_level = kFloorFeatureLevel + 1;
  older.cluster_id = MakeUuid(7);
  EXPECT_TRUE(AdmitPeer(self, &metadata, older).ok());
}

TEST(AdmitPeer, ANodeWithoutAClusterMayAsk) {
  const ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  EXPECT_TRUE(AdmitPeer(self, &metadata, Peer(Uuid(), NodeId(2), MakeUuid(9))).ok());
}

TEST(AdmitPeer, ANodeThatDoesNotKnowWhatIsCurrentShutsNobodyOfItsClusterOut) {
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  EXPECT_TRUE(AdmitPeer(self, nullptr, Peer(MakeUuid(7), NodeId(4), DiskOf(4))).ok());
  EXPECT_FALSE(AdmitPeer(self, nullptr, Peer(MakeUuid(8), NodeId(4), DiskOf(4))).ok());
}

TEST(AdmitPeer, WhileBootstrapOnlyTheSeedNodesDisksAreWelcome) {
  const NodeIdentity self{NodeId(1), DiskOf(1), MakeSeedNodes({1, 2, 3}), Uuid()};
  EXPECT_TRUE(AdmitPeer(self, nullptr, Peer(MakeUuid(7), NodeId(2), DiskOf(2))).ok());
  EXPECT_FALSE(AdmitPeer(self, nullptr, Peer(MakeUuid(7), NodeId(2), MakeUuid(5))).ok());
}

}  // namespace
}  // namespace jangada::server
