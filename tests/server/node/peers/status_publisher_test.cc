// What a node tells the others of its leaderships: what has changed, and the whole list only where
// they may lack something.
#include "server/node/peers/status_publisher.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <utility>

#include "tests/server/controller/fakes.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

/// Keeps a leader table for each receiver, and counts what it is told.
class StatusReceivers final : public Transport {
 public:
  void Send(GroupId /*group*/, raft::Message /*message*/) override {}
  void Call(NodeId /*to*/, PeerCall /*call*/, int64_t /*timeout_us*/,
            Callback<Result<Bytes>> done) override {
    done(Error{ErrorCode::kUnavailable, "only statuses travel here"});
  }
  void SendStatus(NodeId to, const NodeStatus& status) override {
    tables[to].Learn(status);
    ++statuses;
    hints += status.leaders.size();
    last = status;
  }

  std::map<NodeId, PartitionLeaders> tables;
  size_t statuses = 0;
  size_t hints = 0;
  NodeStatus last;
};

/// Node 1 of three leads 2,000 partitions.
class StatusPublisherTest : public ::testing::Test {
 protected:
  static constexpr size_t kLed = 2'000;
  static constexpr int64_t kSecondUs = 1'000'000;
  static constexpr NodeId kSelf{1};
  static constexpr NodeId kPeer{2};
  static constexpr GroupId kOne{7};

  StatusPublisherTest() {
    MustApply(MakeTopic("t", std::vector(kLed, Nodes({1, 2, 3}))), &cluster_);
    Publish();
    publisher_.Start();
    publisher_.OnInCluster();
    for (uint64_t group = 1; group <= kLed; ++group) Lead(GroupId(group), 1);
    HintsIn(5);
  }

  void Publish() { metadata_.Set(std::make_shared<const ClusterMetadata>(cluster_)); }
  void Lead(GroupId group, raft::Term term) {
    leaders_.Learn(LeaderHint{group, kSelf, term});
    publisher_.OnReadyToLead(group);
  }
  /// How many leaderships are told in this time, to all peers together.
  size_t HintsIn(int64_t seconds) {
    peers_.hints = peers_.statuses = 0;
    executor_.RunFor(seconds * kSecondUs);
    return peers_.hints;
  }
  size_t KnownAt(NodeId node) { return peers_.tables[node].LedBy(kSelf).size(); }

  FakeExecutor executor_;
  ClusterMetadata cluster_ = MakeCluster({1, 2, 3});
  MetadataCache metadata_;
  PartitionLeaders leaders_;
  storage::MemLogStore store_{executor_};
  StatusReceivers peers_;
  StatusPublisher publisher_{{.self = kSelf,
                              .executor = executor_,
                              .transport = peers_,
                              .leaders = leaders_,
                              .metadata = metadata_,
                              .store = store_,
                              .disk_stall_ms = 5'000,
                              .election_timeout_ms = 500},
                             [] {}};
};

TEST_F(StatusPublisherTest, AnIdleNodeSendsEachPeerOneStatusASecondAndNoList) {
  EXPECT_EQ(KnownAt(kPeer), kLed);
  EXPECT_EQ(HintsIn(30), 0U);
  EXPECT_EQ(peers_.statuses, 60U);
}

TEST_F(StatusPublisherTest, ANewLeaderCostsOneHintForEachPeerAndNothingElsewhere) {
  leaders_.Learn(LeaderHint{GroupId(kLed + 1), kPeer, 2});
  EXPECT_EQ(HintsIn(3), 0U) << "among others";
  leaders_.Forget(kOne, 2, kSelf);
  executor_.After(kSecondUs + 100'000, [this] { leaders_.Learn(LeaderHint{kOne, kPeer, 2}); });
  EXPECT_EQ(HintsIn(3), 0U) << "handed over, and the successor is heard of just after a status";
  Lead(kOne, 3);
  EXPECT_EQ(HintsIn(3), 2U);
  EXPECT_EQ(peers_.tables[kPeer].Find(kOne).value_or(LeaderHint()).term, 3U);
}

TEST_F(StatusPublisherTest, ALeadershipThatEndsWithoutASuccessorIsTakenBackOnce) {
  publisher_.OnLagging(kOne);
  leaders_.Forget(kOne, 1, kSelf);
  EXPECT_EQ(HintsIn(2), 2 * (kLed - 1));
  EXPECT_FALSE(peers_.tables[kPeer].Find(kOne));
  EXPECT_EQ(HintsIn(10), 0U);
}

TEST_F(StatusPublisherTest, APeerThatDoesNotHearTheSuccessorStopsNamingThisNode) {
  constexpr NodeId kSuccessor{3};
  const NodeStatus deaf{.from = kPeer, .leaders = {}, .condition = {}, .unheard = {kSuccessor}};
  leaders_.Learn(LeaderHint{kOne, kSuccessor, 2});
  HintsIn(2);
  publisher_.OnStatus(deaf);
  EXPECT_EQ(HintsIn(2), kLed - 1) << "the peer noticed the cut after the handover";
  EXPECT_FALSE(peers_.tables[kPeer].Find(kOne));

  publisher_.OnStatus(deaf);
  EXPECT_EQ(HintsIn(2), 0U);
  leaders_.Learn(LeaderHint{GroupId(8), kSuccessor, 2});
  EXPECT_EQ(HintsIn(2), kLed - 2);
  EXPECT_FALSE(peers_.tables[kPeer].Find(GroupId(8)));
}

TEST_F(StatusPublisherTest, ADeletedPartitionNeedsNoSuccessor) {
  const GroupId deleted(cluster_.next_group++);
  Lead(deleted, 1);
  HintsIn(2);
  Publish();
  leaders_.Forget(deleted, 1, kSelf);
  EXPECT_EQ(HintsIn(3), 0U);
}

TEST_F(StatusPublisherTest, LaggingFollowersAreNewsAndDelayNoNewLeadership) {
  leaders_.Learn(LeaderHint{kOne, kSelf, 1, {NodeId(3)}});
  publisher_.OnLagging(kOne);
  Lead(GroupId(kLed + 1), 1);
  executor_.RunFor(10'000);
  EXPECT_EQ(KnownAt(kPeer), kLed + 1);
  EXPECT_EQ(peers_.tables[kPeer].WhereLagging(NodeId(3)), std::vector{kOne});
}

TEST_F(StatusPublisherTest, ANewMemberGetsWhatChangedBetweenItsConnectionAndItsAdmission) {
  publisher_.TellAll(NodeId(4));
  Lead(GroupId(kLed + 1), 1);
  HintsIn(1);
  cluster_.nodes[NodeId(4)] = MakeNode(4);
  Publish();
  EXPECT_EQ(HintsIn(3), kLed + 1);
  EXPECT_EQ(KnownAt(NodeId(4)), kLed + 1);
}

TEST_F(StatusPublisherTest, APeerThatTookThisNodeForDeadGetsTheListWhenItConnects) {
  peers_.tables[kPeer].ForgetNode(kSelf);
  for (int connection = 0; connection < 3; ++connection) publisher_.OnPeerAdmitted(kPeer);
  EXPECT_EQ(HintsIn(1), kLed);
  EXPECT_EQ(KnownAt(kPeer), kLed);
}

TEST_F(StatusPublisherTest, NewsThatWasLostOtherwiseIsRepeatedAtABoundedRate) {
  peers_.tables[kPeer].ForgetNode(kSelf);
  EXPECT_EQ(HintsIn(80), 2 * kLed);
  EXPECT_EQ(KnownAt(kPeer), kLed);
}

TEST_F(StatusPublisherTest, TheFirstWordOfADrainListsAllThatIsLed) {
  publisher_.SetDraining(true);
  EXPECT_TRUE(peers_.last.condition.draining);
  EXPECT_EQ(peers_.last.leaders.size(), kLed);
}

}  // namespace
}  // namespace jangada::server
