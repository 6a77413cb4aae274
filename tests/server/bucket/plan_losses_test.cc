// What a plan says of partitions that are behind and of transactions that may be torn, and which
// tails and offsets its point takes for transactions.
#include "server/backup/restore/plan_losses.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/backup/offset_notes.h"
#include "server/backup/point/point_builder.h"
#include "server/backup/point/point_commits.h"
#include "server/backup/restore/offset_restore.h"
#include "server/backup/restore/restore_plan.h"
#include "server/cluster/feature_level.h"
#include "server/security/security_state.h"

namespace jangada::server::backup {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

/// Node 1 leads "orders" and the offsets, and node 2 leads "lagging".
class PlanOfTails : public ::testing::Test {
 protected:
  static constexpr GroupId kOrders{1};
  static constexpr GroupId kOffsets{2};
  static constexpr GroupId kLagging{3};
  static constexpr int64_t kNowMs = 1'000'000;

  PlanOfTails() {
    image_.feature_level = kStampsFeatureLevel;
    image_.next_group = kLagging.value() + 1;
    AddTopic("orders", kOrders);
    AddTopic("__consumer_offsets", kOffsets, TopicKind::kGroups);
    AddTopic("lagging", kLagging);
  }

  void AddTopic(const std::string& name, GroupId group, TopicKind kind = TopicKind::kRecords,
                const std::map<std::string, std::string>& configs = {}) {
    auto topic = std::make_shared<TopicInfo>();
    topic->name = name;
    topic->id = Uuid::Parse("00000000-0000-0000-0000-00000000000" + std::to_string(group.value()))
                    .value_or(Uuid());
    topic->kind = kind;
    topic->configs = configs;
    topic->partitions.emplace_back().group = group;
    image_.PutTopic(topic);
  }

  TailDirectory& AddTail(int64_t date_ms, const std::vector<GroupId>& groups) {
    TailDirectory& tail = tails_[{date_ms, groups.front() == kLagging ? 2 : 1}];
    tail.set_next_group(image_.next_group);
    tail.set_needs_from_ms(date_ms);
    tail.mutable_watermark()->set_uploaded_ms(1);
    std::vector<Claim> claims;
    for (const GroupId group : groups) claims.push_back({group, 1, date_ms});
    WriteClaims(claims, date_ms, &tail);
    TailDirectory::PartitionNote* note = tail.add_partitions();
    note->set_group(groups.front().value());
    note->set_term(1);
    note->set_chunks(bucket::BucketState().Encode());
    return tail;
  }

  /// The offset of the group "billing" is the tail's date.
  TailDirectory& AddTailOfOrders(int64_t date_ms, uint64_t last_commit = 0) {
    TailDirectory& tail = AddTail(date_ms, {kOrders, kOffsets});
    groups::CommitCommand offsets;
    offsets.topics["orders"].topic_id = image_.FindTopic("orders")->id;
    offsets.topics["orders"].partitions[0].offset = date_ms;
    TailDirectory::OffsetsNote* note = tail.add_offsets();
    note->set_group(kOffsets.value());
    note->set_all(true);
    TailDirectory::ConsumerGroup* group = note->add_groups();
    group->set_name("billing");
    group->set_offsets(groups::EncodeCommand(offsets).ToString());
    group->set_last_commit(last_commit);
    return tail;
  }

  v1::RestorePlan Plan(std::optional<int64_t> positions_ms = {}, int64_t until_ms = INT64_MAX) {
    for (std::optional<int64_t> taken_ms = positions_ms;;) {
      point_ = {.query = {.backup = {}, .until_ms = until_ms, .positions_ms = taken_ms},
                .image = image_};
      PointBuilder builder(&point_);
      for (const auto& [name, tail] : tails_) {
        if (builder.Needs(name.first)) builder.Add({{name.first, NodeId(name.second), 1}, 1}, tail);
      }
      builder.Finish();
      CommitLedger ledger = ledger_;
      for (const auto& [tail_ms, commits] : commits_of_tails_) {
        AddCommitsOfTail(commits, tail_ms, point_, &ledger);
      }
      DropIncompleteCommits(ledger, &point_);
      taken_ms = ChoosePositions(point_, {});
      if (positions_ms || !taken_ms) return PlanOf(point_, image_);
    }
  }

  int64_t BillingOffset() const {
    const auto offsets = DecodeOffsets(point_.offsets.at(kOffsets).at("billing")).value();
    return offsets.topics.at("orders").partitions.at(0).offset;
  }
  int64_t RestoredBillingOffset() const {
    return OffsetsToRestore(point_, kOffsets, "billing")
        .topics.at("orders")
        .partitions.at(0)
        .offset;
  }
  static const v1::RestorePlan::Partition& Line(const v1::RestorePlan& plan,
                                                const std::string& topic) {
    return std::ranges::find(plan.topics(), topic, &v1::RestorePlan::Topic::name)->partitions(0);
  }

  ClusterMetadata image_;
  std::map<std::pair<int64_t, int32_t>, TailDirectory, std::greater<>> tails_;
  CommitLedger ledger_;
  std::map<int64_t, CommitsMessage, std::greater<>> commits_of_tails_;
  RestorePoint point_{.query = {}};
};

TEST_F(PlanOfTails, GroupsResumeBeforeAPartitionThatIsFarBehind) {
  for (const int64_t ago_ms : {0, 5'000, 305'000}) AddTailOfOrders(kNowMs - ago_ms);
  AddTail(kNowMs - 300'000, {kLagging});
  const v1::RestorePlan plan = Plan();
  EXPECT_EQ(BillingOffset(), kNowMs - 305'000);
  EXPECT_EQ(plan.complete_ms(), kNowMs - 300'000);
  EXPECT_THAT(Line(plan, "lagging").missing(), HasSubstr("its uploads had stopped"));
  EXPECT_EQ(Line(plan, "orders").missing(), "");
  ASSERT_EQ(plan.repeats_size(), 1);
  EXPECT_THAT(plan.repeats(0).cause(), HasSubstr("partition lagging/0"));
  EXPECT_THAT(plan.tears(), IsEmpty());
  EXPECT_EQ(plan.earlier_positions_ms(), 0);
  EXPECT_THAT(plan.warnings(), Contains(HasSubstr("--positions @998000")));

  const v1::RestorePlan later = Plan(998'000);
  EXPECT_EQ(BillingOffset(), kNowMs - 5'000);
  EXPECT_THAT(later.repeats(), IsEmpty());
  EXPECT_EQ(later.earlier_positions_ms(), plan.positions_ms());
}

TEST_F(PlanOfTails, AnIdlePartitionAndOneThatIsNotUploadedHoldNoGroupBack) {
  for (const int64_t ago_ms : {0, 5'000, 305'000}) AddTailOfOrders(kNowMs - ago_ms);
  AddTail(kNowMs - 300'000, {kLagging});
  AddTail(kNowMs, {kLagging}).clear_partitions();  // an idle partition has a claim and no note
  EXPECT_THAT(Plan().warnings(), Not(Contains(HasSubstr("--positions"))));
  EXPECT_EQ(BillingOffset(), kNowMs - 5'000);

  tails_.erase({kNowMs, 2});
  AddTopic("lagging", kLagging, TopicKind::kRecords, {{"remote.log.copy.disable", "true"}});
  EXPECT_EQ(Plan().complete_ms(), kNowMs);
  EXPECT_EQ(BillingOffset(), kNowMs - 5'000);
}

TEST_F(PlanOfTails, ATopicInTheTrashHoldsNoGroupBack) {
  auto trashed = std::make_shared<TopicInfo>(*image_.FindTopic("lagging"));
  trashed->deleted_at_ms = kNowMs - 400'000;
  image_.EraseTopic(image_.FindTopic("lagging"));
  image_.PutTopic(trashed);
  for (const int64_t ago_ms : {0, 5'000, 305'000}) AddTailOfOrders(kNowMs - ago_ms);
  AddTail(kNowMs - 300'000, {kLagging});
  const v1::RestorePlan plan = Plan();
  EXPECT_EQ(BillingOffset(), kNowMs - 5'000);
  EXPECT_EQ(plan.complete_ms(), kNowMs);
  EXPECT_THAT(plan.repeats(), IsEmpty());
  EXPECT_THAT(Line(plan, "lagging").missing(), HasSubstr("its uploads had stopped"));
}

TEST_F(PlanOfTails, AGroupThatIsYoungerThanTheResumeTimeIsCounted) {
  AddTailOfOrders(kNowMs);
  AddTailOfOrders(kNowMs - 305'000).mutable_offsets(0)->clear_groups();
  AddTail(kNowMs - 300'000, {kLagging});
  EXPECT_EQ(Plan().groups(), 1);
}

TEST(RevokedAccess, IsWhatTheBackupHasEndedAndTheNodeStillGrants) {
  const auto user = [](const std::string& name, const std::string& salt) {
    return std::make_shared<const security::User>(security::User{name, {{.salt = salt}}});
  };
  const auto metadata = [](const security::SecurityState& state) {
    ClusterMetadata made;
    made.security = std::make_shared<const security::SecurityState>(state);
    return made;
  };
  const std::vector<security::Acl> allow = {{.resource_name = "t", .principal = "User:carol"}};
  std::vector<security::Acl> deny = allow;
  deny[0].permission = security::Permission::kDeny;
  security::SecurityState earlier = security::SecurityState().WithAcls(allow, {}).value();
  earlier.users = {user("alice", "old"), user("bob", "old"), user("carol", "old")};
  security::SecurityState later = security::SecurityState().WithAcls(deny, {}).value();
  later.users = {user("bob", "new"), user("carol", "old"), user("dave", "new")};
  later.users_revision = 1;

  v1::RestorePlan plan;
  AddRevokedAccess(metadata(later), metadata(earlier), &plan);
  EXPECT_THAT(plan.revoked_access(),
              ElementsAre("the user 'alice' was deleted", "the user 'bob' got a new password",
                          HasSubstr("lacks the ACL allow User:carol"),
                          HasSubstr("has the ACL deny User:carol")));
  plan.Clear();
  AddRevokedAccess(metadata(earlier), metadata(later), &plan);
  EXPECT_THAT(plan.revoked_access(), IsEmpty());
}

TEST_F(PlanOfTails, GroupsResumeBeforeTheCreationOfAPartitionThatWasNeverUploaded) {
  for (const int64_t ago_ms : {0, 5'000, 295'000}) AddTailOfOrders(kNowMs - ago_ms);
  for (const int64_t ago_ms : {300'000, 305'000}) {
    AddTailOfOrders(kNowMs - ago_ms).set_next_group(kLagging.value());
  }
  const v1::RestorePlan plan = Plan();
  EXPECT_EQ(BillingOffset(), kNowMs - 305'000);
  EXPECT_EQ(plan.complete_ms(), kNowMs - 300'000);
  ASSERT_EQ(plan.repeats_size(), 1);
  EXPECT_THAT(plan.repeats(0).cause(), HasSubstr("partition lagging/0"));
}

TEST_F(PlanOfTails, GroupsResumeBeforeTheCreationOfAPartitionThatTheImageLacks) {
  for (const int64_t ago_ms : {0, 5'000, 100'000, 295'000}) {
    AddTailOfOrders(kNowMs - ago_ms).set_next_group(image_.next_group + 1);
  }
  AddTail(kNowMs, {kLagging}).set_next_group(image_.next_group + 1);
  for (const int64_t ago_ms : {300'000, 305'000}) AddTailOfOrders(kNowMs - ago_ms);
  Plan();
  EXPECT_EQ(BillingOffset(), kNowMs - 305'000);
}

TEST_F(PlanOfTails, APartitionThatIsCompleteAtNoKnownTimeIsNamedAsACauseOfSkippedWork) {
  for (const int64_t ago_ms : {0, 5'000}) AddTailOfOrders(kNowMs - ago_ms);
  EXPECT_THAT(Plan().warnings(), Contains(HasSubstr("partitions lagging/0 was not complete")));
}

TEST_F(PlanOfTails, AGroupThatGoesBackForAPartitionIsNamedWithIt) {
  for (const int64_t ago_ms : {0, 5'000, 55'000}) AddTailOfOrders(kNowMs - ago_ms);
  AddTail(kNowMs - 50'000, {kLagging});
  const v1::RestorePlan plan = Plan();
  ASSERT_EQ(plan.repeats_size(), 1);
  EXPECT_EQ(plan.repeats(0).name(), "billing");
  EXPECT_EQ(plan.repeats(0).from_ms(), kNowMs - 55'000);
  EXPECT_THAT(plan.repeats(0).cause(), HasSubstr("partition lagging/0"));
}

TEST_F(PlanOfTails, GroupsResumeBeforeAnAbortedCommitOfLongAgoUnlessASlowClockHasDatedIt) {
  for (const int64_t ago_ms : {0, 5'000, 305'000}) AddTailOfOrders(kNowMs - ago_ms);
  AddTail(kNowMs, {kLagging});
  CommitsMessage commits;  // a marker whose coordinator has uploaded no decision
  commits.add_logs()->set_group(kOrders.value());
  CommitsMessage::Commit* marker = commits.mutable_logs(0)->add_commits();
  WriteStamp({9, 1, 1}, marker->mutable_stamp());
  marker->set_date_ms(kNowMs - 300'000);
  ledger_.Add(commits, {});
  const auto note_commit = [](TailDirectory& tail) {
    tail.mutable_commits()->set_bytes(100);
    WriteStamp({9, 1, 1}, tail.add_newest_commits());
  };
  note_commit(AddTailOfOrders(kNowMs - 1'000));
  EXPECT_EQ(Plan().aborted_transactions(), 1);
  EXPECT_EQ(BillingOffset(), kNowMs - 5'000);

  note_commit(AddTailOfOrders(kNowMs - 298'000));
  AddTailOfOrders(kNowMs - 2'000).set_needs_from_ms(kNowMs - 298'000);
  Plan();
  EXPECT_EQ(BillingOffset(), kNowMs - 305'000);
}

TEST_F(PlanOfTails, AGroupThatHadNoOffsetYetIsNamedAndBeginsAtTheStartOfTheLog) {
  AddTailOfOrders(kNowMs).mutable_partitions(0)->set_log_start_offset(70);
  AddTail(kNowMs, {kLagging});
  TailDirectory& earlier = AddTailOfOrders(kNowMs - 5'000);
  EXPECT_THAT(Plan().warnings(), Not(Contains(HasSubstr("billing"))));
  earlier.mutable_offsets(0)->clear_groups();
  EXPECT_THAT(Plan().warnings(),
              Contains(HasSubstr("groups billing committed their first offset")));
  EXPECT_EQ(RestoredBillingOffset(), 70);
}

TEST_F(PlanOfTails, AGroupDoesNotGoBackToRecordsThatWereDeletedAfterItHadReadThem) {
  TailDirectory::PartitionNote& newest = *AddTailOfOrders(kNowMs).mutable_partitions(0);
  AddTail(kNowMs, {kLagging});
  AddTailOfOrders(kNowMs - 5'000);
  newest.set_log_start_offset(kNowMs - 10);
  Plan();
  EXPECT_EQ(RestoredBillingOffset(), kNowMs - 10);
  newest.set_log_start_offset(kNowMs + 10);  // it has missed ten records, and must notice that
  Plan();
  EXPECT_EQ(RestoredBillingOffset(), kNowMs);
}

TEST_F(PlanOfTails, PositionsFromBeforeTheOldestTailAreGoneOnlyIfThatHadAPredecessor) {
  TailDirectory& oldest = AddTailOfOrders(kNowMs);
  Plan(kNowMs - 10'000);
  EXPECT_FALSE(point_.positions_are_swept);
  oldest.set_previous_ms(kNowMs - 5'000);
  Plan(kNowMs - 10'000);
  EXPECT_TRUE(point_.positions_are_swept);
}

TEST_F(PlanOfTails, AGroupWithTransactionsGoesOnFromItsLastCommit) {
  AddTailOfOrders(kNowMs, /*last_commit=*/8);
  AddTailOfOrders(kNowMs - 55'000, /*last_commit=*/7);
  AddTail(kNowMs - 50'000, {kLagging});
  EXPECT_THAT(Plan().repeats(), IsEmpty());
  EXPECT_EQ(BillingOffset(), kNowMs);
}

TEST_F(PlanOfTails, ATailWhoseWatermarkIsFromAfterTheMomentDoesNotCount) {
  AddTailOfOrders(kNowMs - 5'000);
  AddTail(kNowMs - 5'000, {kLagging});
  AddTail(kNowMs - 1'000, {kLagging}).mutable_watermark()->set_uploaded_ms(kNowMs + 500);
  EXPECT_EQ(Line(Plan({}, /*until_ms=*/kNowMs), "lagging").complete_ms(), kNowMs - 5'000);
  EXPECT_EQ(Line(Plan({}, /*until_ms=*/kNowMs + 500), "lagging").complete_ms(), kNowMs - 1'000);
}

TEST_F(PlanOfTails, OfManyTailsOnlyTheCommitsBeyondTheWatermarkAreRead) {
  constexpr uint64_t kTails = 180;
  for (uint64_t index = 1; index <= kTails; ++index) {
    TailDirectory& tail = AddTailOfOrders(kNowMs - (5'000 * static_cast<int64_t>(kTails - index)));
    tail.set_needs_from_ms(1);
    tail.mutable_commits()->set_bytes(100);
    WriteStamp({9, 1, index + 2}, tail.add_newest_commits());
    WriteStamp({9, 1, index}, tail.mutable_watermark()->add_through());
  }
  Plan();
  EXPECT_EQ(point_.transactions.blocks.size(), 2U);
}

TEST_F(PlanOfTails, APartitionThatIsNewerThanTheImageIsMissingAndNotPurged) {
  AddTailOfOrders(kNowMs);
  AddTail(kNowMs, {kLagging});
  CommitsMessage commits;
  commits.add_logs()->set_group(9);
  CommitsMessage::Commit* decision = commits.mutable_logs(0)->add_commits();
  WriteStamp({9, 1, 1}, decision->mutable_stamp());
  decision->add_participants(image_.next_group);
  ledger_.Add(commits, {});
  EXPECT_EQ(Plan().aborted_transactions(), 1);
  ++image_.next_group;
  EXPECT_EQ(Plan().aborted_transactions(), 0);
}

TEST_F(PlanOfTails, ItIsCompleteOnlyUntilTheFirstCommitThatItAborts) {
  AddTailOfOrders(kNowMs);
  AddTail(kNowMs, {kLagging});
  CommitsMessage commits;
  commits.add_logs()->set_group(9);
  CommitsMessage::Commit* decision = commits.mutable_logs(0)->add_commits();
  WriteStamp({9, 1, 1}, decision->mutable_stamp());
  decision->set_date_ms(kNowMs - 4'000);
  decision->add_participants(kOrders.value());
  ledger_.Add(commits, {});
  EXPECT_EQ(Plan().complete_ms(), kNowMs - 4'000);
  EXPECT_EQ(point_.complete_ms, kNowMs);  // saved plans are checked against this date
}

TEST_F(PlanOfTails, ACommitFromAFastClockIsDatedByTheLastTailOfItsCoordinatorThatLacksIt) {
  for (const int64_t ago_ms : {0, 5'000, 10'000, 15'000, 20'000}) {
    AddTailOfOrders(kNowMs - ago_ms).add_decisions()->set_group(9);
  }
  AddTail(kNowMs, {kLagging});
  CommitsMessage commits;
  commits.add_logs()->set_group(9);
  CommitsMessage::Commit* decision = commits.mutable_logs(0)->add_commits();
  WriteStamp({9, 1, 1}, decision->mutable_stamp());
  decision->add_participants(kOrders.value());
  decision->set_date_ms(kNowMs + 3'600'000);
  commits_of_tails_ = {{kNowMs, commits}, {kNowMs - 5'000, commits}};  // a new leader repeats it
  EXPECT_EQ(Plan().complete_ms(), kNowMs - 10'000);
  EXPECT_EQ(BillingOffset(), kNowMs - 15'000);

  decision->set_date_ms(kNowMs + 500);  // the nodes' clocks may differ by so much
  commits_of_tails_ = {{kNowMs, commits}};
  EXPECT_EQ(Plan().complete_ms(), kNowMs);
}

TEST_F(PlanOfTails, AnOpenTransactionMayHaveCommittedSinceTheLastTailOfAnyCoordinator) {
  const auto coordinate = [](TailDirectory& tail, uint64_t group) {
    tail.set_transaction_coordinators(2);
    tail.add_decisions()->set_group(group);
  };
  TailDirectory& orders = AddTailOfOrders(kNowMs);
  coordinate(orders, 8);
  AddTail(kNowMs, {kLagging}).set_transaction_coordinators(2);
  AddTail(kNowMs - 25'000, {kLagging});  // from before there were coordinators
  EXPECT_EQ(Plan().complete_ms(), kNowMs);
  orders.mutable_partitions(0)->set_stable_offset(0);
  EXPECT_EQ(Plan().complete_ms(), kNowMs - 25'000);
  coordinate(AddTail(kNowMs - 20'000, {kLagging}), 9);
  const v1::RestorePlan plan = Plan();
  EXPECT_EQ(plan.complete_ms(), kNowMs - 20'000);
  EXPECT_EQ(Line(plan, "orders").complete_ms(), kNowMs - 20'000);
  EXPECT_EQ(Line(plan, "lagging").complete_ms(), kNowMs);
}

TEST_F(PlanOfTails, ItIsCompleteOnlyUntilATopicWasCreatedThatTheImageLacks) {
  AddTailOfOrders(kNowMs).set_next_group(image_.next_group + 1);
  AddTail(kNowMs - 1'000, {kLagging}).set_next_group(image_.next_group + 1);
  for (const int64_t ago_ms : {5'000, 10'000}) AddTailOfOrders(kNowMs - ago_ms);
  EXPECT_EQ(Plan().complete_ms(), kNowMs - 5'000);
}

TEST_F(PlanOfTails, AfterAForcedWatermarkOnlyPartitionsThatAreBehindMayTear) {
  AddTailOfOrders(kNowMs).mutable_watermark()->set_forced_ms(kNowMs - 200'000);
  AddTail(kNowMs - 300'000, {kLagging});
  const v1::RestorePlan plan = Plan();
  EXPECT_THAT(plan.tears(), ElementsAre(HasSubstr("partitions lagging/0 may be torn")));
  EXPECT_TRUE(Line(plan, "lagging").may_tear());
  EXPECT_FALSE(Line(plan, "orders").may_tear());
  AddTail(kNowMs, {kLagging});
  EXPECT_THAT(Plan().tears(), IsEmpty());
}

TEST_F(PlanOfTails, APartitionThatIsOlderThanAllTailsAndInNoneMayTear) {
  TailDirectory& tail = AddTailOfOrders(kNowMs);
  EXPECT_THAT(Plan().tears(), ElementsAre(HasSubstr("lagging/0 may be torn, since their uploads")));
  tail.set_next_group(kLagging.value());
  EXPECT_THAT(Plan().tears(), IsEmpty());
}

TEST_F(PlanOfTails, ATopicThatIsNotUploadedMayTear) {
  AddTopic("lagging", kLagging, TopicKind::kRecords, {{"remote.log.copy.disable", "true"}});
  AddTailOfOrders(kNowMs);
  AddTail(kNowMs, {kLagging});
  EXPECT_THAT(Plan().tears(), ElementsAre(HasSubstr("lagging/0 may be torn, since they are not")));
}

TEST_F(PlanOfTails, ABackupOfAnEarlierReleaseMayTearEverywhere) {
  --image_.feature_level;
  AddTailOfOrders(kNowMs).clear_watermark();
  const v1::RestorePlan plan = Plan();
  EXPECT_THAT(plan.tears(), ElementsAre(HasSubstr("earlier release")));
  EXPECT_TRUE(Line(plan, "orders").may_tear());
}

}  // namespace
}  // namespace jangada::server::backup
