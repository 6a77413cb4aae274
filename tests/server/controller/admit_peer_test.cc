// Whom a node lets connect: AdmitPeer of server/controller/bootstrap.
#include "fakes.h"
#include "gtest/gtest.h"
#include "server/controller/bootstrap.h"

namespace jangada::server {
namespace {

TEST(AdmitPeer, RefusesAnotherClusterAnotherDiskAndOneselfWithSentences) {
  const ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  const PeerIdentity good{1, MakeUuid(7), NodeId(2), DiskOf(2)};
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
  PeerIdentity older{1, MakeUuid(7), NodeId(2), DiskOf(2)};
  EXPECT_TRUE(AdmitPeer(self, &metadata, older).ok()) << "it may come back until then";
  MustApply(record::SetFeatureLevel{2}, &metadata);
  for (const Uuid& cluster : {MakeUuid(7), Uuid()}) {  // a member, or one that wants to be
    older.cluster_id = cluster;
    const Status status = AdmitPeer(self, &metadata, older);
    ASSERT_FALSE(status.ok());
    EXPECT_EQ(status.error().code, ErrorCode::kPermissionDenied) << "the process ends by that";
    for (const char* part : {"node 2", "levels up to 1", "uses level 2"}) {
      EXPECT_NE(status.error().message.find(part), std::string::npos) << status.error();
    }
  }
  older.feature_level = 2;
  older.cluster_id = MakeUuid(7);
  EXPECT_TRUE(AdmitPeer(self, &metadata, older).ok());
}

TEST(AdmitPeer, ANodeWithoutAClusterMayAsk) {
  const ClusterMetadata metadata = MakeCluster({1, 2, 3});
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  EXPECT_TRUE(AdmitPeer(self, &metadata, {1, Uuid(), NodeId(2), MakeUuid(9)}).ok());
}

TEST(AdmitPeer, ANodeThatDoesNotKnowWhatIsCurrentShutsNobodyOfItsClusterOut) {
  const NodeIdentity self{NodeId(1), DiskOf(1), {}, MakeUuid(7)};
  EXPECT_TRUE(AdmitPeer(self, nullptr, {1, MakeUuid(7), NodeId(4), DiskOf(4)}).ok());
  EXPECT_FALSE(AdmitPeer(self, nullptr, {1, MakeUuid(8), NodeId(4), DiskOf(4)}).ok());
}

TEST(AdmitPeer, WhileBootstrapOnlyTheSeedNodesDisksAreWelcome) {
  const NodeIdentity self{NodeId(1), DiskOf(1), MakeSeedNodes({1, 2, 3}), Uuid()};
  EXPECT_TRUE(AdmitPeer(self, nullptr, {1, MakeUuid(7), NodeId(2), DiskOf(2)}).ok());
  EXPECT_FALSE(AdmitPeer(self, nullptr, {1, MakeUuid(7), NodeId(2), MakeUuid(5)}).ok());
}

}  // namespace
}  // namespace jangada::server
