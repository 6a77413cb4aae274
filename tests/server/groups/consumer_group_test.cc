// Groups whose partitions the server assigns, on three coordinators in virtual time.
#include <gmock/gmock.h>

#include "tests/seeds.h"
#include "tests/server/groups/consumer_bench.h"

namespace jangada::server::groups::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using enum GroupError;

class ConsumerGroupTest : public ConsumerBench {
 protected:
  /// `first_` owns all four partitions and has been told to give up two for `second_`.
  void BeginRevocation() {
    ASSERT_EQ(Beat(first_), kNone);
    ASSERT_EQ(Beat(first_), kNone);
    cluster_.RunFor(kAssignEveryUs);
    ASSERT_EQ(Beat(second_), kNone);
    first_.releases = false;
    ASSERT_EQ(Beat(first_), kNone);
    ASSERT_THAT(first_.assigned, SizeIs(2));
    ASSERT_THAT(first_.owned, SizeIs(4));
  }

  Consumer& first_ = Add("first");
  Consumer& second_ = Add("second");
};

// ---- one owner ----

TEST_F(ConsumerGroupTest, APartitionIsGivenAwayOnlyAfterItsRelease) {
  BeginRevocation();
  RunFor(5 * kSecond);
  EXPECT_THAT(second_.owned, IsEmpty());
  EXPECT_EQ(second_.last.interval_ms, 100);
  EXPECT_EQ(Describe().state, GroupState::kReconciling);
  first_.releases = true;
  ASSERT_TRUE(Settles());
  EXPECT_THAT(second_.owned, SizeIs(2));
  EXPECT_EQ(first_.partitions_paused, 2U);
  EXPECT_EQ(second_.last.interval_ms, 500);
}

TEST_F(ConsumerGroupTest, ACoordinatorThatCannotCommitAReleaseGivesNothingAway) {
  BeginRevocation();
  first_.releases = true;
  Beat(first_);
  const int leader = cluster_.AwaitLeader();
  cluster_.Isolate(leader);
  cluster_.at(leader).Reconcile(
      {.group = "g",
       .member_id = "first",
       .epoch = first_.says.epoch,
       .owned = std::vector<PartitionsOfTopic>()},
      [](const ConsumerAnswer& answer) { EXPECT_NE(answer.error, kNone); });
  EXPECT_NE(Beat(second_), kNone);
  EXPECT_THAT(second_.owned, IsEmpty());
  cluster_.AwaitLeader(leader);
  cluster_.Heal();
  EXPECT_TRUE(Settles());
}

TEST_F(ConsumerGroupTest, APartitionThatComesBackDuringItsRevocationIsReleasedAndAssignedAgain) {
  BeginRevocation();
  Leave(second_);
  RunFor(kSecond);
  EXPECT_THAT(first_.assigned, SizeIs(2));
  Consumer& third = Add("third");
  RunFor(kSecond);
  EXPECT_THAT(third.owned, IsEmpty());
  Leave(third);
  first_.releases = true;
  ASSERT_TRUE(Settles());
  EXPECT_EQ(first_.fencings, 0);
}

TEST_F(ConsumerGroupTest, NothingIsTakenFromAMemberThatMayStillBeTakingItsPartitionsUp) {
  ASSERT_EQ(Beat(first_), kNone);
  cluster_.RunFor(kAssignEveryUs);
  ASSERT_EQ(Beat(second_), kNone);
  const ConsumerAnswer answer = Ask({.group = "g",
                                     .member_id = "first",
                                     .epoch = first_.says.epoch,
                                     .owned = std::vector<PartitionsOfTopic>()});
  EXPECT_THAT(answer.assignment, ::testing::Optional(::testing::ElementsAre(
                                     ::testing::Field(&PartitionsOfTopic::partitions, SizeIs(4)))));
  Beat(second_);
  EXPECT_THAT(second_.owned, IsEmpty());
  EXPECT_TRUE(Settles());
}

class AtEachStep : public ConsumerGroupTest, public ::testing::WithParamInterface<int> {
 protected:
  /// The heartbeats of two joins; `fault` comes before the one that the parameter names.
  void Run(const std::function<void(Consumer&)>& fault) {
    int step = 0;
    for (Consumer* next : {&first_, &first_, &second_, &first_, &first_, &second_, &second_}) {
      cluster_.RunFor(kAssignEveryUs);
      if (step++ == GetParam()) fault(*next);
      Beat(*next);
    }
    ASSERT_TRUE(Settles());
    EXPECT_THAT(second_.owned, SizeIs(2));
    EXPECT_EQ(first_.fencings + second_.fencings, 0);
  }
};
INSTANTIATE_TEST_SUITE_P(OfAJoin, AtEachStep, ::testing::Range(0, 7));

TEST_P(AtEachStep, TheCoordinatorMayDie) {
  Run([this](Consumer&) { KillCoordinator(); });
  EXPECT_EQ(Describe().epoch, 2);
}

TEST_P(AtEachStep, AnswersMayBeLost) {
  Run([](Consumer& next) { next.answers_to_lose = 2; });
}

// ---- epochs ----

TEST_F(ConsumerGroupTest, WhoClaimsAnothersPartitionIsFencedAndJoinsAgainUnderItsId) {
  BeginRevocation();
  const Consumer before = first_;
  first_.releases = true;
  ASSERT_TRUE(Settles());
  std::vector<PartitionsOfTopic> all = {{.name = "t", .partitions = {0, 1, 2, 3}}};
  EXPECT_EQ(
      Ask({.group = "g", .member_id = "first", .epoch = before.says.epoch, .owned = all}).error,
      kFencedEpoch);
  EXPECT_EQ(Ask({"g", "first", first_.says.epoch + 1}).error, kFencedEpoch);
  EXPECT_EQ(Ask({"g", "stranger", 1}).error, kUnknownMember);
  const Partitions had = std::exchange(first_.owned, {});
  first_.says.epoch = kJoinEpoch;
  first_.says_all = true;
  EXPECT_EQ(Beat(first_), kNone);
  EXPECT_EQ(first_.owned, had);
}

TEST_F(ConsumerGroupTest, CommitsOfAKeptPartitionPassInEveryEpochThroughAHundredJoins) {
  cluster_.AddTopic("own", 1);
  Consumer& steady = Add("steady", {"own"});
  ASSERT_TRUE(Settles(5));
  const int32_t epoch = steady.says.epoch;
  for (int i = 0; i < 100; ++i) {
    Add("m" + std::to_string(i));
    RunFor(kAssignEveryUs);
    ASSERT_EQ(Commit(steady, epoch, {"own", 0}), kNone);
  }
  EXPECT_GT(steady.says.epoch, epoch + 50);
  EXPECT_EQ(steady.partitions_paused, 0U);
}

TEST_F(ConsumerGroupTest, ACommitFailsInAnEpochInWhichThePartitionWasAnothers) {
  BeginRevocation();
  const int32_t old_epoch = first_.says.epoch;
  for (const TopicPartition& where : first_.owned)
    EXPECT_EQ(Commit(first_, old_epoch, where), kNone);
  first_.releases = true;
  ASSERT_TRUE(Settles());
  const TopicPartition moved = *second_.owned.begin();
  EXPECT_EQ(Commit(first_, old_epoch, moved), kStaleEpoch);
  EXPECT_EQ(Commit(first_, first_.says.epoch + 1, *first_.owned.begin()), kStaleEpoch);
  Leave(second_);
  ASSERT_TRUE(Settles());
  EXPECT_EQ(Commit(first_, old_epoch, moved), kStaleEpoch) << "it came back later";
  EXPECT_EQ(Commit(second_, second_.says.epoch, moved), kUnknownMember);
  EXPECT_EQ(cluster_.CommitSimply(cluster_.AwaitLeader(), "g", "t", 0, 1), kUnknownMember);
}

TEST_F(ConsumerGroupTest, FiftyMembersStartAtOnceAndOffsetsAreServedThroughout) {
  cluster_.AddTopic("wide", 100);
  ASSERT_EQ(cluster_.CommitSimply(cluster_.AwaitLeader(), "g", "wide", 3, 42), kNone);
  for (int i = 0; i < 50; ++i) Add("m" + std::to_string(i), {"wide"});
  for (int i = 0; i < 50; ++i) {
    RunFor(10'000);
    ASSERT_EQ(cluster_.Fetch(cluster_.AwaitLeader(), "g", "wide", 3), 42);
  }
  ASSERT_TRUE(Settles(104));
  for (const Consumer& one : consumers_) EXPECT_THAT(one.owned, SizeIs(2));
}

TEST_F(ConsumerGroupTest, AMemberJoinsAGroupOfAHundredWithinASecondAndOnlyItsPartitionsMove) {
  cluster_.AddTopic("wide", 1000);
  first_.runs = second_.runs = false;
  for (int i = 0; i < 100; ++i) Add("m" + std::to_string(i), {"wide"});
  ASSERT_TRUE(Settles(1000));
  RunFor(2 * kSecond);
  const uint64_t entries = cluster_.leader().counters().applied_entries;
  RunFor(2 * kSecond);
  EXPECT_EQ(cluster_.leader().counters().applied_entries, entries)
      << "a stable group writes nothing";
  for (Consumer& one : consumers_) one.partitions_paused = 0;
  const Consumer& newcomer = Add("newcomer", {"wide"});
  EXPECT_TRUE(RunUntil([&] { return newcomer.owned.size() == 9; }, 750'000));
  ASSERT_TRUE(Settles(1000));
  size_t paused = 0;
  for (const Consumer& one : consumers_) paused += one.partitions_paused;
  EXPECT_EQ(paused, 9U);
}

// ---- leaving ----

TEST_F(ConsumerGroupTest, ASilentMemberExpiresAndTheGroupRemembersWhy) {
  ASSERT_TRUE(Settles());
  Stop(second_);
  RunFor(44 * kSecond);
  EXPECT_THAT(first_.owned, SizeIs(2));
  ASSERT_TRUE(Settles());
  EXPECT_EQ(cluster_.leader().counters().group_members_expired, 1U);
  EXPECT_EQ(cluster_.leader().counters().group_rebalances, 3U);
  KillCoordinator();
  RunFor(kSecond);
  const Rebalance last = Describe().last_rebalance;
  EXPECT_EQ(last.cause, RebalanceCause::kSessionExpired);
  EXPECT_EQ(last.member_id, "second");
  EXPECT_GT(last.at_ms, 0);
  EXPECT_EQ(cluster_.leader().vitals().consumer_groups, 1U);
  EXPECT_EQ(cluster_.leader().vitals().group_members, 1U);
}

TEST_F(ConsumerGroupTest, AMemberThatDoesNotReleaseIsRemovedAfterItsRebalanceTimeout) {
  BeginRevocation();
  second_.runs = false;
  RunFor(kRebalanceMs * 1000 - kSecond);
  EXPECT_THAT(Describe().members, SizeIs(2));
  cluster_.RunFor(2 * kSecond);
  EXPECT_EQ(Describe().last_rebalance.cause, RebalanceCause::kRebalanceTimedOut);
  EXPECT_EQ(Beat(first_), kUnknownMember);
}

TEST_F(ConsumerGroupTest, AStaticMemberKeepsItsPartitionsOverARestart) {
  second_.says.instance_id = "instance";
  ASSERT_TRUE(Settles());
  const Partitions had = second_.owned;
  const int32_t epoch = Describe().epoch;
  Consumer& again = Add("again");
  again.runs = false;
  again.says.instance_id = "instance";
  EXPECT_EQ(Beat(again), kUnreleasedInstance);
  Leave(second_, kAwayEpoch);
  KillCoordinator();
  RunFor(30 * kSecond);
  EXPECT_EQ(Beat(again), kNone);
  EXPECT_EQ(again.owned, had);
  EXPECT_EQ(Describe().epoch, epoch);
  EXPECT_EQ(Ask({"g", "second", second_.says.epoch, "instance"}).error, kFencedInstance);
  Leave(again, kAwayEpoch);
  RunFor(46 * kSecond);
  EXPECT_THAT(first_.owned, SizeIs(4));
}

TEST_F(ConsumerGroupTest, AnEmptyGroupKeepsItsTypeAndCanBeDeleted) {
  ASSERT_TRUE(Settles());
  const auto erase = [this] {
    return cluster_.Await<GroupError>(
        [this](Callback<GroupError> done) { cluster_.leader().DeleteGroup("g", std::move(done)); });
  };
  EXPECT_EQ(erase(), kNonEmptyGroup);
  cluster_.leader().Delete({"g", {{"t", 0}}}, [](const OffsetErrors& errors) {
    EXPECT_THAT(errors.each, ::testing::ElementsAre(kSubscribed));
  });
  Leave(first_);
  Leave(second_);
  EXPECT_EQ(Describe().state, GroupState::kEmpty);
  EXPECT_EQ(cluster_.leader().List().groups.at(0).type, GroupType::kConsumer);
  CoordinatorState restored;
  ASSERT_TRUE(restored.Restore(cluster_.leader().state().Encode().view()).ok());
  EXPECT_TRUE(restored == cluster_.leader().state());
  EXPECT_EQ(erase(), kNone);
  EXPECT_EQ(cluster_.leader().state().bytes(), 0U);
}

// ---- subscriptions ----

TEST_F(ConsumerGroupTest, APatternIsMatchedWithEachMembersOwnRightsAndCanBeDropped) {
  for (const char* name : {"log.open", "log.secret", "catalog.x"}) cluster_.AddTopic(name, 2);
  for (Consumer* one : {&first_, &second_}) {
    one->says.topics = std::vector<std::string>();
    one->says.pattern = "log\\..*";
  }
  bool may_see_all = false;
  second_.says.viewer.name = "second";
  second_.says.viewer.may_see = [&may_see_all](const std::string& topic) {
    return may_see_all || topic != "log.secret";
  };
  ASSERT_TRUE(Settles());
  EXPECT_EQ(second_.owned, (Partitions{{"log.open", 0}, {"log.open", 1}}));
  const int32_t epoch = Describe().epoch;
  KillCoordinator();
  RunFor(3 * kSecond);
  EXPECT_EQ(Describe().epoch, epoch);

  first_.says.pattern = "";
  first_.says_all = true;
  ASSERT_TRUE(Settles(2));
  EXPECT_THAT(first_.owned, IsEmpty());
  EXPECT_EQ(Describe().last_rebalance.cause, RebalanceCause::kSubscriptionChanged);
  cluster_.AddTopic("log.new", 1);
  ASSERT_TRUE(Settles(3));
  EXPECT_EQ(Describe().last_rebalance.cause, RebalanceCause::kTopicsChanged);
  may_see_all = true;
  cluster_.ChangeAcls();
  EXPECT_TRUE(Settles(5));
}

TEST_F(ConsumerGroupTest, WhatAPatternMatchesIsCountedOnceHoweverManyMembersShareIt) {
  const auto add_topics = [this](int first, int last) {
    for (int i = first; i < last; ++i)
      cluster_.AddTopic(std::string(240, 'x') + std::to_string(i), 1);
  };
  add_topics(0, 150);
  for (int i = 0; i < 98; ++i) Add("m" + std::to_string(i));
  for (Consumer& one : consumers_) {
    one.says.topics = std::vector<std::string>();
    one.says.pattern = "x+[0-9]+";
  }
  ASSERT_TRUE(Settles(150));
  add_topics(150, 200);  // a hundred copies of these names would exceed the group's 4 MiB
  EXPECT_TRUE(Settles(200));
  for (const Consumer& one : consumers_) EXPECT_EQ(one.last.error, kNone);
}

TEST_F(ConsumerGroupTest, TopicsThatComeAndGoAreFollowedButNotByANodeThatIsBehind) {
  first_.says.topics = {"t", "late"};
  ASSERT_TRUE(Settles());
  const int leader = cluster_.AwaitLeader();
  for (int node = 1; node <= GroupsCluster::kNodes; ++node)
    cluster_.FreezeMetadata(node, node != leader);
  cluster_.AddTopic("late", 1);
  ASSERT_TRUE(Settles(5));
  cluster_.Crash(leader);
  EXPECT_EQ(Beat(first_), kLoading);
  for (int node = 1; node <= GroupsCluster::kNodes; ++node) cluster_.FreezeMetadata(node, false);
  EXPECT_TRUE(Settles(5));
  cluster_.RemoveTopic("late");
  EXPECT_TRUE(Settles(4));
}

TEST_F(ConsumerGroupTest, TheRangeAssignorGivesAMemberTheSameNumbersOfEachTopic) {
  cluster_.AddTopic("u", 4);
  first_.says.topics = second_.says.topics = {"t", "u"};
  first_.says.assignor = "range";
  ASSERT_TRUE(Settles(8));
  EXPECT_EQ(first_.owned, (Partitions{{"t", 0}, {"t", 1}, {"u", 0}, {"u", 1}}));
  EXPECT_EQ(Describe().protocol, "range");
}

// ---- refusals ----

TEST_F(ConsumerGroupTest, BadRequestsAreToldWhyAndLeaveNoGroup) {
  const auto refusal = [this](const std::function<void(ConsumerHeartbeat&)>& change) {
    ConsumerHeartbeat request = first_.says;
    change(request);
    const ConsumerAnswer answer = Ask(request);
    EXPECT_FALSE(answer.message.empty());
    return answer.error;
  };
  EXPECT_EQ(refusal([](auto& r) { r.group = ""; }), kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.topics.reset(); }), kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.rebalance_timeout_ms.reset(); }), kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.instance_id = ""; }), kInvalidRequest);
  EXPECT_EQ(refusal([](auto& r) { r.assignor = "sticky"; }), kUnsupportedAssignor);
  EXPECT_EQ(refusal([](auto& r) { r.pattern = "(a"; }), kInvalidPattern);
  EXPECT_EQ(refusal([](auto& r) { r.pattern = std::string(5000, 'a'); }), kInvalidPattern);
  EXPECT_EQ(refusal([](auto& r) { r.client_id.assign(kMaxGroupBytes, 'c'); }), kGroupFull);
  EXPECT_THAT(cluster_.leader().List().groups, IsEmpty());
}

TEST_F(ConsumerGroupTest, MembersAndPatternsAreBounded) {
  for (size_t i = 0; i <= kMaxPatterns; ++i) {
    Consumer& one = Add("m" + std::to_string(i));
    one.says.pattern = one.says.member_id;
    ASSERT_EQ(Beat(one), i < kMaxPatterns ? kNone : kGroupFull);
  }
  cluster_.leader().UpdateOptions({.max_members = kMaxPatterns}, kSecond);
  EXPECT_EQ(Beat(first_), kGroupFull);
  EXPECT_THAT(first_.last.message, HasSubstr("groups.max_members"));
}

// ---- classic members ----

class RollingChange : public ConsumerBench, public ::testing::WithParamInterface<Consumer::Kind> {
 protected:
  void ExpectSettled(GroupType type) {
    ASSERT_TRUE(RunUntil([&] {
      const GroupDescription group = Describe();
      EXPECT_THAT(group.members, ::testing::Not(IsEmpty()));
      return group.type == type;
    }));
    ASSERT_TRUE(Settles());
    ASSERT_EQ(Describe().type, type);
    size_t described = 0;
    for (const GroupDescription::Member& member : Describe().members) {
      described +=
          DecodeAssignment(member.assignment).value_or(std::vector<TopicPartition>()).size();
    }
    EXPECT_EQ(described, 4U);
  }
};
INSTANTIATE_TEST_SUITE_P(Of, RollingChange,
                         ::testing::Values(Consumer::Kind::kEager, Consumer::Kind::kCooperative));

TEST_P(RollingChange, AGroupChangesItsProtocolMemberByMemberAndBack) {
  Consumer& one = AddClassic("one", GetParam());
  Consumer& two = AddClassic("two", GetParam());
  ASSERT_TRUE(Settles());
  EXPECT_NE(Describe().last_rebalance.cause, RebalanceCause::kUnknown);
  Consumer& new_one = Add("new one");
  ExpectSettled(GroupType::kConsumer);
  EXPECT_EQ(Commit(one, one.says.epoch, *one.owned.begin()), kNone);
  Leave(one);
  KillCoordinator();
  Consumer& new_two = Add("new two");
  ExpectSettled(GroupType::kConsumer);
  Leave(two);
  ExpectSettled(GroupType::kConsumer);

  Leave(new_one);
  AddClassic("three", GetParam());
  AddClassic("four", GetParam());
  ExpectSettled(GroupType::kConsumer);
  Leave(new_two);
  ExpectSettled(GroupType::kClassic);
  EXPECT_EQ(Describe().last_rebalance.cause, RebalanceCause::kBecameClassic);
  KillCoordinator();
  ExpectSettled(GroupType::kClassic);
  for (const Consumer& consumer : consumers_) EXPECT_EQ(consumer.fencings, 0);
}

TEST_P(RollingChange, MembersOfBothProtocolsComeAndGoAtAnyMoment) {
  Random random(TestSeed(static_cast<uint64_t>(GetParam())));
  std::vector<Consumer*> running;
  for (int round = 0; round < 300; ++round) {
    const std::string name = "m" + std::to_string(round);
    if (running.size() < 2 || (running.size() < 5 && random.Chance(1, 2))) {
      running.push_back(random.Chance(1, 3) ? &Add(name) : &AddClassic(name, GetParam()));
      ASSERT_TRUE(RunUntil([&] { return running.back()->says.epoch > 0; }, 60 * kSecond));
    } else {
      std::swap(running[random.Below(running.size())], running.back());
      Leave(*running.back());
      running.pop_back();
    }
    running[random.Below(running.size())]->answers_to_lose = 1;
    RunFor(static_cast<int64_t>(random.Below(random.Chance(1, 2) ? 30'000 : 1'500'000)));
  }
  EXPECT_TRUE(Settles());
  CoordinatorState restored;
  ASSERT_TRUE(restored.Restore(cluster_.leader().state().Encode().view()).ok());
  EXPECT_TRUE(restored == cluster_.leader().state());
}

TEST_F(ConsumerBench, AGroupWhoseAssignmentsCannotBeTranslatedStaysAsItIs) {
  const int leader = cluster_.AwaitLeader();
  const JoinedGroup joined = cluster_.JoinAlone(leader, "g");
  Consumer& consumer = Add("new");
  EXPECT_EQ(Beat(consumer), kNotConvertible);
  EXPECT_THAT(consumer.last.message, HasSubstr("stop them first"));
  EXPECT_EQ(cluster_.Heartbeat(leader, "g", joined), kNone);
}

TEST(ConsumerGroupConversion, DataOfAnotherAssignorThanTheStockOnesPreventsIt) {
  std::string assignment = EncodeAssignment({});
  assignment.back() = 1;
  GroupRecord record{.protocol_type = kConsumerProtocolType, .protocol = "stream"};
  record.members.push_back({.member_id = "m",
                            .protocols = {{"stream", EncodeSubscription({})}},
                            .assignment = assignment + "x"});
  EXPECT_FALSE(ConsumerGroup::FromClassic(record, ClusterMetadata()).ok());
  record.protocol = "cooperative-sticky";
  EXPECT_TRUE(ConsumerGroup::FromClassic(record, ClusterMetadata()).ok());
}

}  // namespace
}  // namespace jangada::server::groups::testing
