// What measuring the lag of consumer groups costs, and that no old value passes for a current one.
// Node 1 coordinates the groups, whose offsets are scripted. Node 2 leads the topic "t".
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/troubles.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/groups/group_lag_watch.h"
#include "server/grpc/groups/record_times.h"
#include "tests/server/grpc/transactions/transaction_fixture.h"

namespace jangada::server::testing {
namespace {

class GroupLagTest : public TransactionTest {
 protected:
  static constexpr int64_t kEveryUs = 10'000;
  static constexpr int64_t kHourMs = 3'600'000;

  GroupLagTest() : groups_(Node(1).broker.fake_groups()) {
    groups_.find.answer.node = NodeId(1);
    groups_.describe.answer.state = GroupState::kEmpty;
    CommitAt({"t", 0}, 0);
  }

  /// For all groups.
  void CommitAt(const TopicPartition& where, int64_t offset) {
    groups_.fetch.answer.offsets.push_back({.where = where, .offset = offset, .metadata = {}});
  }
  void AddGroups(int count) {
    for (int i = 0; i < count; ++i) {
      groups_.list.answer.groups.push_back({std::to_string(i), "consumer", GroupState::kEmpty});
    }
  }
  GrpcServer& ServeWithWatch() {
    GrpcServerOptions options;
    options.group_lag_every_us = kEveryUs;
    return *Serve(1, options).server;
  }
  static bool AwaitLag(const GrpcServer& server, int64_t records, bool complete) {
    return Eventually([&] {
      const std::vector<GroupLagStats> groups = server.stats().groups;
      return !groups.empty() && groups.back().records == records &&
             groups.back().complete == complete;
    });
  }

  void ProduceAged(v1::ProduceRequest request, int64_t hours) {
    request.mutable_records(0)->set_timestamp_ms(Node(1).broker.DateMs() - hours * kHourMs -
                                                 kHourMs / 4);
    Produce(Node(2), request);
  }
  v1::DescribeGroupResponse DescribeGroup() {
    v1::DescribeGroupRequest request;
    request.set_group("g");
    v1::DescribeGroupResponse response;
    EXPECT_TRUE(Node(1).groups->DescribeGroup(Context().get(), request, &response).ok());
    return response;
  }
  /// Of the group's last partition.
  int64_t LagHours() {
    int64_t lag_ms = -1;
    EXPECT_TRUE(Eventually([&] {
      const v1::DescribeGroupResponse group = DescribeGroup();
      lag_ms = group.partitions().at(group.partitions_size() - 1).lag_ms();
      return lag_ms >= 0;
    }));
    return lag_ms / kHourMs;
  }

  FakeGroups& groups_;
  std::atomic<int> listed_ = 0;
};

TEST_F(GroupLagTest, StoppedGroupsShareOneFetchForAllRounds) {
  AddGroups(100);
  const GrpcServer& server = ServeWithWatch();
  for (int records = 1; records <= 20; ++records) {
    ProduceAged(One("t", 0, "v"), records == 1 ? 5 : 0);
    ASSERT_TRUE(AwaitLag(server, records, /*complete=*/true));
  }
  EXPECT_LT(Node(2).broker.fetches, 10) << "one, unless a busy machine made it time out";
  EXPECT_TRUE(Eventually([&] { return server.stats().groups.at(0).ms / kHourMs == 5; }));
}

TEST_F(GroupLagTest, DescribingAStoppedGroupAgainFetchesNothing) {
  ProduceAged(One("t", 0, "v"), 5);
  EXPECT_EQ(LagHours(), 5);
  const int fetches = Node(2).broker.fetches;
  for (int i = 0; i < 20; ++i) EXPECT_EQ(LagHours(), 5);
  EXPECT_LT(Node(2).broker.fetches - fetches, 10);
}

TEST_F(GroupLagTest, ARoundAsksALeaderInOneCallAndAboutEachPartitionOnce) {
  constexpr int kPartitions = 40;
  CreateTopic("wide", kPartitions, NodeId(2));
  for (int32_t i = 0; i < kPartitions; ++i) CommitAt({"wide", i}, 0);
  AddGroups(50);
  Node(2).broker.on_listed = [this] { ++listed_; };
  GrpcServer& server = ServeWithWatch();
  ASSERT_TRUE(Eventually([this] { return listed_ > 20 * 2 * kPartitions; }));
  const auto calls = static_cast<int64_t>(server.stats().forwarded);
  server.Shutdown(0);
  // The margins are for calls that time out on a busy machine.
  const int64_t rounds = std::ssize(groups_.list.asked);
  EXPECT_LT(calls, rounds * kPartitions / 2);
  EXPECT_LT(listed_, rounds * kPartitions * 6);
}

TEST_F(GroupLagTest, APartitionWithoutALeaderIsAwaitedOnceForAllGroups) {
  AddGroups(1'000);
  CommitAt({"t", 1}, 0);
  Produce(Node(2), One("t", 0, "v"));
  const GrpcServer& server = ServeWithWatch();
  ASSERT_TRUE(AwaitLag(server, 1, /*complete=*/true));
  SetLeader({"t", 1}, std::nullopt);
  Produce(Node(2), One("t", 0, "v"));
  EXPECT_TRUE(AwaitLag(server, 2, /*complete=*/false));
}

TEST_F(GroupLagTest, APartitionThatFailsHidesNothingOfOthersWithTheSameLeader) {
  CommitAt({"t", 1}, 0);
  ProduceAged(One("t", 1, "v"), 5);
  Node(2).broker.SetLeaderless({"t", 0}, true);
  EXPECT_EQ(LagHours(), 5);
  const auto failed = DescribeGroup().partitions().at(0);
  EXPECT_TRUE(failed.has_error());
  EXPECT_EQ(failed.lag_records(), -1);
}

TEST_F(GroupLagTest, RecordsDeletedAfterALaterCommitAreNotMissed) {
  for (int i = 0; i < 9; ++i) Produce(Node(2), One("t", 0, "v"));
  cluster_.DeleteRecords({"t", 0}, 5);
  AddGroups(1);
  // Each round first reads the offset 0, and later the offset 9.
  const FetchedOffsets earlier = groups_.fetch.answer;
  groups_.fetch.answer.offsets[0].offset = 9;
  for (int i = 0; i < 2'000; ++i) {
    groups_.fetch.answers.push_back(earlier);
    groups_.fetch.answers.push_back(groups_.fetch.answer);
  }
  const GrpcServer& server = ServeWithWatch();
  std::vector<GroupLagStats> groups;
  ASSERT_TRUE(Eventually([&] {
    groups = server.stats().groups;
    return !groups.empty() && groups[0].records == 4;
  }));
  EXPECT_EQ(groups[0].missed_records, 0);
}

TEST_F(GroupLagTest, RecordsDeletedUnreadAreMissedAndTheAgeIsThatOfTheLogStart) {
  ProduceAged(One("t", 0, "v"), 5);
  ProduceAged(One("t", 0, "v"), 3);
  EXPECT_EQ(LagHours(), 5);
  cluster_.DeleteRecords({"t", 0}, 1);
  EXPECT_EQ(LagHours(), 3);
  AddGroups(1);
  const GrpcServer& server = ServeWithWatch();
  EXPECT_TRUE(Eventually([&] {
    const std::vector<GroupLagStats> groups = server.stats().groups;
    return !groups.empty() && groups[0].missed_records == 1;
  }));
}

TEST_F(GroupLagTest, TheAgeOfARecordThatIsThenAbortedIsForgotten) {
  Writer writer = Init("payments");
  ProduceAged(writer.Next("open"), 5);
  ProduceAged(One("t", 0, "plain"), 3);
  EXPECT_EQ(LagHours(), 5);
  End(writer, /*commit=*/false);
  EXPECT_EQ(LagHours(), 3);
}

TEST_F(GroupLagTest, ATopicThatIsCreatedAgainHasItsOwnAges) {
  ProduceAged(One("t", 0, "v"), 5);
  EXPECT_EQ(LagHours(), 5);
  cluster_.DeleteTopic("t");
  CreateTopic("t", 2, NodeId(2));
  ProduceAged(One("t", 0, "v"), 3);
  EXPECT_EQ(LagHours(), 3);
}

TEST_F(GroupLagTest, ANewLeaderIsAskedForTheRecordAgain) {
  ProduceAged(One("t", 0, "v"), 5);
  EXPECT_EQ(LagHours(), 5);
  SetLeader({"t", 0}, NodeId(3));
  EXPECT_EQ(LagHours(), 5);
  EXPECT_GE(Node(3).broker.fetches, 1) << "after a recovery it may have another at that offset";
}

TEST_F(GroupLagTest, DescribingFetchesFromACompactedTopicEachTime) {
  cluster_.CreateTopic("table", {{NodeId(2)}}, {{"cleanup.policy", "compact"}});
  CommitAt({"table", 0}, 0);
  groups_.fetch.answer.offsets.erase(groups_.fetch.answer.offsets.begin());
  v1::ProduceRequest keyed = One("table", 0, "v");
  keyed.mutable_records(0)->set_key("k");
  ProduceAged(keyed, 5);
  EXPECT_EQ(LagHours(), 5);
  EXPECT_TRUE(Eventually([this] { return LagHours() == 5 && Node(2).broker.fetches > 10; }));
}

// ---- the limits of a round ----

class GroupLagLimitsTest : public GroupLagTest {
 protected:
  void TearDown() override {
    hangs_ = false;
    hangs_.notify_all();
    watch_.reset();
    GroupLagTest::TearDown();
  }

  void Watch(const grpc_api::LagWatchLimits& limits) {
    watch_ = std::make_unique<grpc_api::GroupLagWatch>(shared_, kEveryUs, limits);
  }
  template <class Condition>
  bool AwaitWatched(Condition condition) {
    return Eventually([&] { return condition(watch_->groups()); });
  }

  std::atomic<bool> hangs_ = false;
  grpc_api::ServiceContext shared_{Node(1).broker, GrpcServerOptions(), /*parking_places=*/1};
  std::unique_ptr<grpc_api::GroupLagWatch> watch_;
};

TEST_F(GroupLagLimitsTest, GroupsMeasuredInSeveralStepsAwaitAPartitionOnce) {
  AddGroups(1'000);
  CommitAt({"t", 1}, 0);
  Produce(Node(2), One("t", 0, "v"));
  SetLeader({"t", 1}, std::nullopt);
  Watch({.round_us = 600'000'000, .offsets_at_once = 1});
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1'000 && groups.lags.back().records == 1 &&
           !groups.lags.back().complete && !groups.more_groups;
  }));
}

TEST_F(GroupLagLimitsTest, DeadGroupsDoNotDisplaceThoseThatStillCommit) {
  AddGroups(1'100);
  groups_.list.answer.groups.push_back(
      {.id = "payments", .protocol_type = {}, .state = GroupState::kEmpty, .last_used_ms = 5});
  const uint64_t noted = troubles::Counts()["groups_unmeasured"];
  Watch({.round_us = 600'000'000});
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1'000 && groups.lags.back().group == "payments";
  }));
  EXPECT_GT(troubles::Counts()["groups_unmeasured"], noted) << "status says so";
}

TEST_F(GroupLagLimitsTest, AllGroupsWithMembersCountInTheSumsAndNoFurtherDeadOnes) {
  AddGroups(1'300);
  for (int i = 100; i < 1'300; ++i) groups_.list.answer.groups[i].state = GroupState::kStable;
  Produce(Node(2), One("t", 0, "v"));
  Watch({.round_us = 600'000'000});
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1'000 && groups.unnamed.groups == 200 &&
           groups.unnamed.records == 200;
  }));
}

TEST_F(GroupLagLimitsTest, ATopicThatTheGroupHasLeftIsNoPartOfItsLag) {
  AddGroups(1);
  CommitAt({"t", 1}, 0);
  CreateTopic("old", 1, NodeId(2));
  CommitAt({"old", 0}, 0);
  groups_.fetch.answer.offsets.back().is_topic_left = true;
  for (const char* topic : {"t", "old", "old"}) Produce(Node(2), One(topic, 0, "v"));
  EXPECT_EQ(DescribeGroup().partitions_size(), 2);
  Watch({});
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1 && groups.lags[0].complete && groups.lags[0].records == 1;
  }));
}

TEST_F(GroupLagLimitsTest, AFetchThatHangsLeavesOnlyTheAgeUnknown) {
  SetLeader({"t", 0}, NodeId(1));
  Produce(Node(1), One("t", 0, "v"));
  AddGroups(1);
  Node(1).broker.HoldFetches();
  Watch({.round_us = 500'000});
  ASSERT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1 && groups.lags[0].records == 1 && !groups.lags[0].complete;
  }));
  Node(1).broker.ReleaseAnswers();
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.lags.size() == 1 && groups.lags[0].complete;
  }));
}

TEST_F(GroupLagLimitsTest, ResultsAreWithdrawnWhileARoundHangs) {
  SetLeader({"t", 0}, NodeId(1));
  AddGroups(1);
  Node(1).broker.on_listed = [this] { hangs_.wait(true); };
  Watch({.overdue_us = 500'000});
  const auto has_lags = [](const grpc_api::WatchedGroups& groups) { return !groups.lags.empty(); };
  ASSERT_TRUE(AwaitWatched(has_lags));
  hangs_ = true;
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.is_withdrawn && groups.lags.empty();
  }));
  hangs_ = false;
  hangs_.notify_all();
  EXPECT_TRUE(AwaitWatched(has_lags));
}

TEST_F(GroupLagLimitsTest, ARoundWithoutTimeSaysThatGroupsAreLeftOut) {
  AddGroups(1);
  Watch({.round_us = 0});
  EXPECT_TRUE(AwaitWatched([](const grpc_api::WatchedGroups& groups) {
    return groups.more_groups && groups.lags.empty();
  }));
}

TEST(RecordTimes, AFullTableKeepsWhatItHasUntilThatIsUnused) {
  const auto at = [](int64_t offset) {
    return grpc_api::RecordTimes::Position{.topic_id = {}, .offset = offset};
  };
  const auto second = [](int n) { return grpc_api::TimePoint(std::chrono::seconds(n)); };
  const grpc_api::RecordTimes::Entry entry{7, std::nullopt, second(1)};
  grpc_api::RecordTimes times(2);
  for (const int64_t offset : {0, 1, 2}) times.Put(at(offset), entry);
  EXPECT_FALSE(times.Find(at(2), 9, second(3)).has_value());
  EXPECT_TRUE(times.Find(at(1), 9, second(3)).has_value());
  times.ForgetUnusedSince(second(2));
  times.Put(at(2), entry);
  EXPECT_FALSE(times.Find(at(0), 9, second(4)).has_value());
  EXPECT_TRUE(times.Find(at(1), 9, second(4)).has_value());
  EXPECT_TRUE(times.Find(at(2), 9, second(4)).has_value());
}

}  // namespace
}  // namespace jangada::server::testing
