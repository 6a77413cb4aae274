// Reconciler: what it commands of a host, metadata by metadata, and what it must never command.
#include "reconciler_fixture.h"

namespace jangada::server {
namespace {

TEST_F(ReconcilerTest, BootstrapsNewPartitionsOnTheirSeedNodesOnly) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({2, 3}), Nodes({3, 1})}));
  EXPECT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "bootstrap t/2"}));
  Show();
  EXPECT_EQ(host_.TakeLog(), Log{}) << "nothing changed";
}

TEST_F(ReconcilerTest, StartsWhatIsOnDiskWithoutBootstrap) {
  Make({GroupId(1)});
  ApplyRecord(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({1, 2, 3})}));
  EXPECT_EQ(host_.TakeLog(), (Log{"start t/0", "bootstrap t/1"}));
}

TEST_F(ReconcilerTest, AReplicaAddedLaterStartsEmpty) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({2, 3})}));
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2, 1})}}});
  EXPECT_EQ(host_.TakeLog(), Log{"start t/0"});
}

TEST_F(ReconcilerTest, APartitionThatWasMovedAwayAndBackIsNeverBootstrappedAgain) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2})}));
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}});
  host_.SetMembers(GroupId(1), Nodes({2, 3}), {});  // its own log tells that it is out
  RunForSeconds(3);
  EXPECT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "erase 1"}));
  ApplyRecord(record::SettleReplicas{GroupId(1), 2});
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 2, Nodes({1, 2})}}});
  EXPECT_EQ(host_.TakeLog(), Log{"start t/0"});
}

TEST_F(ReconcilerTest, ASeedNodeThatHearsOfItsPartitionLateBootstrapsItStill) {
  MustApply(MakeTopic("t", {Nodes({1, 2}), Nodes({1, 2})}), &metadata_);
  MustApply(
      record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 3})}, {GroupId(2), 1, Nodes({3, 2})}}},
      &metadata_);
  Make();
  Show();
  EXPECT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "bootstrap t/1"}))
      << "the others may need its vote, also where it is to go";
}

TEST_F(ReconcilerTest, ASeedNodeThatIsOutBeforeItHearsOfItsPartitionBootstrapsNothing) {
  MustApply(MakeTopic("t", {Nodes({1, 2})}), &metadata_);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}}, &metadata_);
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata_);
  Make();
  Show();
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(ReconcilerTest, ANewDiskBootstrapsNoPartitionThatIsOlder) {
  MustApply(MakeTopic("t", {Nodes({1, 2})}), &metadata_);
  MustApply(record::RemoveNode{NodeId(1)}, &metadata_);
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({2})}}}, &metadata_);
  MustApply(record::SettleReplicas{GroupId(1), 2}, &metadata_);
  MustApply(record::ForgetNode{NodeId(1)}, &metadata_);
  MustApply(record::AdmitNode{NodeId(1)}, &metadata_);
  MustApply(record::RegisterNode{MakeNode(1)}, &metadata_);  // it has voted with its former disk
  MustApply(record::ChangeReplicas{{{GroupId(1), 2, Nodes({1, 2})}}}, &metadata_);
  Make();
  ApplyRecord(MakeTopic("u", {Nodes({1, 2})}));
  EXPECT_EQ(host_.TakeLog(), (Log{"start t/0", "bootstrap u/0"}));
}

/// Group 1 moved away from this node and was erased here; the controller does not know it yet.
class LeavingReplicaTest : public ReconcilerTest {
 protected:
  void EraseWhatIsLeaving() {
    Make();
    ApplyRecord(MakeTopic("t", {Nodes({1, 2})}));
    ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}});
    host_.SetMembers(GroupId(1), Nodes({2, 3}), {});
    RunForSeconds(3);
    ASSERT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "erase 1"}));
  }
};

TEST_F(LeavingReplicaTest, WhatWasErasedIsNotBootstrappedWhileTheChangeIsBeingReported) {
  EraseWhatIsLeaving();
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 2, Nodes({2})}}});  // it is listed as leaving
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(LeavingReplicaTest, WhatWasErasedAndComesBackBeforeTheChangeIsReportedStartsEmpty) {
  EraseWhatIsLeaving();
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 2, Nodes({1, 2}), true}}});
  EXPECT_EQ(host_.TakeLog(), (Log{"start t/0"}));
}

TEST_F(ReconcilerTest, ReplayedHistoryIsNotActedUpon) {
  // Before the restart this node erased group 1. The old metadata, replayed, must not bring it back
  // to life.
  ClusterMetadata before = metadata_;
  MustApply(MakeTopic("t", {Nodes({1, 2})}), &before);
  ClusterMetadata after = before;
  MustApply(record::ChangeReplicas{{{GroupId(1), 1, Nodes({3, 2})}}}, &after);
  MustApply(record::SettleReplicas{GroupId(1), 2}, &after);
  Make({}, after.version);
  metadata_ = before;
  Show();
  EXPECT_EQ(host_.TakeLog(), Log{});
  metadata_ = after;
  Show();
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(ReconcilerTest, MetadataOfTheTimeOfAnotherDiskAreNotActedUpon) {
  metadata_ = ClusterMetadata();
  auto seed_nodes = MakeSeedNodes({1, 2, 3});
  seed_nodes[0].disk_id = MakeUuid(5);  // the disk that was lost
  MustApply(record::FoundCluster{MakeUuid(7), seed_nodes}, &metadata_);
  Make();
  for (const int id : {2, 3}) MustApply(record::RegisterNode{MakeNode(id)}, &metadata_);
  ApplyRecord(MakeTopic("t", {Nodes({1, 2, 3})}));
  EXPECT_EQ(host_.TakeLog(), Log{}) << "this disk has no part in that";
}

TEST_F(ReconcilerTest, ADeletedTopicIsErased) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({2, 3})}));
  ApplyRecord(record::DeleteTopic{"t", metadata_.FindTopic("t")->id});
  EXPECT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "erase 1"}));
}

TEST_F(ReconcilerTest, ATopicInTheTrashRunsUntilItIsPurged) {
  const record::CreateTopic topic = MakeTopic("t", {Nodes({1, 2, 3})});
  MustApply(topic, &metadata_);
  Make({GroupId(1)});
  ApplyRecord(record::TrashTopic{"t", topic.id, 1});
  EXPECT_EQ(host_.TakeLog(), Log{"start t/0"});
  ApplyRecord(record::UndeleteTopic{topic.id, "u"});
  ApplyRecord(record::TrashTopic{"u", topic.id, 2});
  EXPECT_EQ(host_.TakeLog(), (Log{"config 1", "config 1"}));
  ApplyRecord(record::PurgeTopics{{topic.id}});
  EXPECT_EQ(host_.TakeLog(), Log{"erase 1"});
}

TEST_F(ReconcilerTest, ATopicDeletedAndMadeAnewWhileThisNodeWasDownIsErasedAndBootstrapped) {
  MustApply(MakeTopic("t", {Nodes({1, 2, 3})}), &metadata_);
  MustApply(record::DeleteTopic{"t", metadata_.FindTopic("t")->id}, &metadata_);
  Make({GroupId(1)});
  record::CreateTopic again = MakeTopic("t", {Nodes({1, 2, 3})});
  again.id = MakeUuid(4);
  ApplyRecord(again);
  EXPECT_EQ(host_.TakeLog(), (Log{"bootstrap t/0", "erase 1"}));
}

TEST_F(ReconcilerTest, DataOfAGroupThatTheMetadataDoesNotKnowYetIsKept) {
  Make({GroupId(5)});
  Show();
  EXPECT_EQ(host_.TakeLog(), Log{}) << "the image is older than the group";
}

TEST_F(ReconcilerTest, NewConfigsAreToldToRunningReplicas) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1}), Nodes({2})}));
  host_.TakeLog();
  ApplyRecord(
      record::AlterTopicConfigs{"t", metadata_.FindTopic("t")->id, {{"retention.ms", "5"}}});
  EXPECT_EQ(host_.TakeLog(), Log{"config 1"});
}

TEST_F(ReconcilerTest, TheLeaderMovesMembersAndReportsWhenDone) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2})}));
  host_.Lead(GroupId(1), Nodes({1, 2}));
  reconciler_->OnLeadership(GroupId(1), true);
  RunForSeconds(2);
  host_.TakeLog();
  EXPECT_TRUE(settle_.reports.empty()) << "nobody is leaving";

  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 3})}}});
  RunForSeconds(2);
  EXPECT_EQ(host_.TakeLog(),
            (Log{"members 1 voters=1,2 learners=3", "members 1 voters=1,3 learners="}));
  ASSERT_FALSE(settle_.reports.empty());
  EXPECT_EQ(settle_.reports[0], std::pair(GroupId(1), uint64_t{2}));
}

TEST_F(ReconcilerTest, SettledGroupsAreLeftInPeace) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2}), Nodes({1, 2}), Nodes({1, 2})}));
  for (const uint64_t group : {1, 2, 3}) {
    host_.Lead(GroupId(group), Nodes({1, 2}));
    reconciler_->OnLeadership(GroupId(group), true);
  }
  RunForSeconds(2);
  const int before = host_.queries;
  RunForSeconds(60);
  EXPECT_EQ(host_.queries, before) << "an idle cluster asks nothing";
}

TEST_F(ReconcilerTest, AFollowerMovesNothing) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2})}));
  ApplyRecord(record::ChangeReplicas{{{GroupId(1), 1, Nodes({1, 3})}}});
  host_.TakeLog();
  RunForSeconds(5);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(ReconcilerTest, LeadershipGoesBackToThePreferredLeaderAfterItWasBackForAWhile) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({2, 1, 3})}));
  host_.Lead(GroupId(1), Nodes({1, 2, 3}));
  reconciler_->OnLeadership(GroupId(1), true);
  host_.TakeLog();
  RunForSeconds(5, {3});
  EXPECT_EQ(host_.TakeLog(), Log{}) << "it is down";
  RunForSeconds(2, {2, 3});
  EXPECT_EQ(host_.TakeLog(), Log{}) << "it is only just back";
  host_.statuses[GroupId(1)].last.index = 10'000;  // far ahead of everybody
  RunForSeconds(10);
  EXPECT_EQ(host_.TakeLog(), Log{}) << "it lags";
  host_.statuses[GroupId(1)].last.index = 100;
  executor_.RunFor(kSecond / 2);
  const Log log = host_.TakeLog();
  ASSERT_FALSE(log.empty());
  EXPECT_EQ(log[0], "transfer 1 to 2");
  reconciler_->OnLeadership(GroupId(1), false);
  RunForSeconds(5);
  EXPECT_EQ(host_.TakeLog(), Log{});
}

TEST_F(ReconcilerTest, APreferredLeaderThatTrailsTheMajorityTakesOverLateButDoes) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({2, 1, 3})}));
  host_.Lead(GroupId(1), Nodes({1, 2, 3}));
  reconciler_->OnLeadership(GroupId(1), true);
  host_.TakeLog();
  raft::RaftStatus& status = host_.statuses[GroupId(1)];
  while (host_.log.empty() && status.last.index < 3'000) {  // an entry each 10 ms
    status.commit = ++status.last.index;
    status.peers[1].match = status.commit - 20;
    Tell(2);
    executor_.RunFor(kSecond / 100);
  }
  EXPECT_EQ(host_.log, Log{"transfer 1 to 2"});
  EXPECT_GT(status.last.index, 1'000u) << "it was 200 ms behind all along";
}

TEST_F(ReconcilerTest, ALeadershipLastsAFewSecondsThoughThePreferredLeaderIsReady) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({2, 1, 3})}));
  RunForSeconds(5);
  host_.Lead(GroupId(1), Nodes({1, 2, 3}));
  reconciler_->OnLeadership(GroupId(1), true);
  host_.TakeLog();
  RunForSeconds(4);
  EXPECT_EQ(host_.TakeLog(), Log{});
  RunForSeconds(3);
  const Log log = host_.TakeLog();
  ASSERT_FALSE(log.empty());
  EXPECT_EQ(log[0], "transfer 1 to 2");
}

/// Node 1 leads a partition whose preferred leader is node 2. The host's transfers have no effect.
class FailingTransferTest : public ReconcilerTest {
 protected:
  static constexpr GroupId kGroup{1};

  void SetUp() override {
    Make();
    ApplyRecord(MakeTopic("t", {Nodes({2, 1, 3})}));
    host_.Lead(kGroup, Nodes({1, 2, 3}));
    reconciler_->OnLeadership(kGroup, true);
    RunForSeconds(5);
    host_.TakeLog();
  }
  /// The seconds, counted from now, in which transfers begin. `then` runs after each.
  std::vector<int> SecondsOfTransfers(int seconds, const std::function<void()>& then = [] {}) {
    std::vector<int> found;
    for (int second = 0; second < seconds; ++second) {
      RunForSeconds(1);
      for (const std::string& command : host_.TakeLog()) {
        EXPECT_TRUE(command.starts_with("transfer 1 to ")) << command;
        found.push_back(second);
        then();
      }
    }
    return found;
  }
  void Follow(int leader) {
    reconciler_->OnLeadership(kGroup, false);
    reconciler_->OnRoleChange(kGroup, {.role = raft::Role::kFollower, .leader = NodeId(leader)});
  }
  void LeadByTransfer() {
    reconciler_->OnRoleChange(kGroup, {.role = raft::Role::kCandidate});
    reconciler_->OnLeadership(kGroup, true);
  }
  void LeadByElection() {
    reconciler_->OnRoleChange(kGroup, {.role = raft::Role::kPreCandidate});
    LeadByTransfer();
  }

  const std::vector<int> growing_pauses_{0, 1, 3, 7, 15, 31, 47};
  /// Each new leadership lasts 5 s, which is longer than the first pauses.
  const std::vector<int> pauses_with_elections_{0, 6, 12, 18, 26, 42, 58};
};

TEST_F(FailingTransferTest, ThePartitionServesLongerAfterEachFailure) {
  EXPECT_EQ(SecondsOfTransfers(60), growing_pauses_);
}

TEST_F(FailingTransferTest, AnElectionThatTheTargetLosesCountsAsAFailure) {
  const auto another_wins = [this] {
    Follow(3);
    LeadByTransfer();
  };
  EXPECT_EQ(SecondsOfTransfers(60, another_wins), pauses_with_elections_);
}

TEST_F(FailingTransferTest, ATargetThatLeadsAndIsLostAtOnceCountsAsAFailure) {
  const auto target_is_lost = [this] {
    Follow(2);
    LeadByElection();
  };
  EXPECT_EQ(SecondsOfTransfers(60, target_is_lost), pauses_with_elections_);
}

TEST_F(FailingTransferTest, ThePauseIsCountedFromTheLossOfTheLeader) {
  SecondsOfTransfers(32);
  Follow(2);
  RunForSeconds(30);
  LeadByElection();
  EXPECT_EQ(SecondsOfTransfers(20), std::vector{15});
}

TEST_F(FailingTransferTest, ThePauseEndsOnceTheTargetHasLedForAMinute) {
  SecondsOfTransfers(32);
  Follow(2);
  RunForSeconds(60);
  LeadByElection();
  EXPECT_EQ(SecondsOfTransfers(9), (std::vector{5, 6, 8}));
}

TEST_F(FailingTransferTest, AMoveThatNeedsAnotherLeaderPausesToo) {
  ApplyRecord(record::ChangeReplicas{{{kGroup, 1, Nodes({2, 3})}}});
  EXPECT_EQ(SecondsOfTransfers(60), growing_pauses_);
}

TEST_F(FailingTransferTest, ThePauseEndsWhenTheTargetHandsOverOnPurpose) {
  SecondsOfTransfers(32);
  Follow(2);
  LeadByTransfer();
  EXPECT_EQ(SecondsOfTransfers(9), (std::vector{5, 6, 8}));
}

TEST_F(FailingTransferTest, AnotherTargetNeedNotWait) {
  SecondsOfTransfers(32);
  ApplyRecord(record::ChangeReplicas{{{kGroup, 1, Nodes({3, 1, 2})}}});
  RunForSeconds(1);
  EXPECT_EQ(host_.TakeLog(), Log{"transfer 1 to 3"});
}

TEST_F(ReconcilerTest, LeadershipsGoBackAFewAtATime) {
  Make();
  ApplyRecord(MakeTopic("t", std::vector<std::vector<NodeId>>(40, Nodes({2, 1, 3}))));
  for (uint64_t group = 1; group <= 40; ++group) {
    host_.Lead(GroupId(group), Nodes({1, 2, 3}));
    reconciler_->OnLeadership(GroupId(group), true);
  }
  RunForSeconds(2, {3});  // every group has been looked at
  host_.TakeLog();
  RunForSeconds(3);
  executor_.RunFor(kSecond / 4);
  EXPECT_GT(host_.log.size(), 0u);
  EXPECT_LE(host_.log.size(), 2 * Reconciler::Options().transfers_per_round);
}

TEST_F(ReconcilerTest, ThousandsOfLeadershipsGoBackInSeconds) {
  Make();
  ApplyRecord(MakeTopic("t", std::vector<std::vector<NodeId>>(6'000, Nodes({2, 1, 3}))));
  for (uint64_t group = 1; group <= 1'000; ++group) {
    host_.Lead(GroupId(group), Nodes({1, 2, 3}));
    reconciler_->OnLeadership(GroupId(group), true);
  }
  host_.TakeLog();
  RunForSeconds(9);
  EXPECT_EQ(std::set(host_.log.begin(), host_.log.end()).size(), 1'000u);
}

TEST_F(ReconcilerTest, LeadershipsThatCannotGoBackYetHoldUpNoOthers) {
  Make();
  ApplyRecord(MakeTopic("t", std::vector<std::vector<NodeId>>(40, Nodes({2, 1, 3}))));
  for (uint64_t group = 1; group <= 40; ++group) {
    host_.Lead(GroupId(group), Nodes({1, 2, 3}));
    if (group < 40) host_.statuses[GroupId(group)].last.index = 10'000;  // 2 lags
    reconciler_->OnLeadership(GroupId(group), true);
  }
  RunForSeconds(2, {3});
  host_.TakeLog();
  RunForSeconds(20);
  ASSERT_FALSE(host_.log.empty());
  EXPECT_EQ(host_.log.front(), "transfer 40 to 2");
}

TEST_F(ReconcilerTest, ANodeWhoseDiskIsFullGivesItsLeadershipsToThoseWithRoom) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({1, 2, 3}), Nodes({1, 2, 3})}));
  for (const uint64_t group : {1, 2}) {
    host_.Lead(GroupId(group), Nodes({1, 2, 3}));
    reconciler_->OnLeadership(GroupId(group), true);
  }
  RunForSeconds(5);
  host_.TakeLog();
  host_.has_room = false;
  Tell(2, /*has_room=*/false);
  Tell(3, /*has_room=*/false);
  executor_.RunFor(kSecond);
  EXPECT_EQ(host_.TakeLog(), Log{}) << "nobody has more room than it";
  Tell(3, /*has_room=*/true);
  executor_.RunFor(kSecond / 2);
  EXPECT_EQ(host_.TakeLog(), (Log{"transfer 1 to 3", "transfer 2 to 3"}));
}

TEST_F(ReconcilerTest, APreferredLeaderWhoseDiskIsFullGetsNothingBack) {
  Make();
  ApplyRecord(MakeTopic("t", {Nodes({2, 1, 3})}));
  host_.Lead(GroupId(1), Nodes({1, 2, 3}));
  reconciler_->OnLeadership(GroupId(1), true);
  RunForSeconds(2, {3});
  host_.TakeLog();
  for (int i = 0; i < 10; ++i) {
    Tell(2, /*has_room=*/false);
    executor_.RunFor(kSecond);
  }
  EXPECT_EQ(host_.TakeLog(), Log{});
  RunForSeconds(50, {2});
  EXPECT_EQ(host_.TakeLog(), Log{}) << "it has room again, but not for long";
  RunForSeconds(11, {2});
  EXPECT_FALSE(host_.TakeLog().empty());
}

}  // namespace
}  // namespace jangada::server
