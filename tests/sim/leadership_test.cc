// Who leads beside a bad link, and whom Kafka's Metadata names while leaders change: whole nodes in
// virtual time, with the product's default options.
#include <gtest/gtest.h>

#include <algorithm>

#include "server/kafka/protocol/messages/03_metadata.h"
#include "tests/seeds.h"
#include "tests/sim/default_nodes.h"
#include "tests/sim/kafka_call.h"
#include "tests/sim/last_copy_writer.h"

namespace jangada::sim {
namespace {

class LeadershipTest : public testing::Test, public Judge {
 protected:
  using Metadata = server::kafka::MetadataResponse;
  static constexpr int32_t kShare = 3;  // the partitions of each node
  static constexpr NodeId kFirst{1};
  static constexpr NodeId kSecondNode{2};
  static constexpr NodeId kThird{3};
  static constexpr LinkWeather kLossy{.resent = 3'000};

  void SetUp() override {
    for (const NodeId id : cluster_.ids()) {
      cluster_.node(id).clock().Synchronize();
      cluster_.node(id).Start();
    }
    driver_.RunFor(5 * kSecond);
    CreateTopic("t", 3);
    ASSERT_EQ(LedBy(kThird), kShare);
  }
  void Fail(const std::string& checker, const std::string& what) override {
    ADD_FAILURE() << checker << ": " << what;
  }

  void CreateTopic(const std::string& name, int32_t replicas) {
    server::CreateTopic request;
    request.name = name;
    request.partitions = 3 * kShare;
    request.replication_factor = replicas;
    const auto create = [&](server::Broker& broker, auto reply) {
      broker.CreateTopic(request, std::move(reply));
    };
    ASSERT_TRUE(driver_.AskAny<Uuid>(create).ok());
    driver_.RunFor(10 * kSecond);
  }
  int64_t LedBy(NodeId node, const std::string& name = "t") {
    const auto topic = cluster_.Metadata()->FindTopic(name);
    return std::ranges::count_if(topic->partitions, [&](const server::PartitionInfo& partition) {
      return cluster_.LeaderOf(partition.group) == node;
    });
  }
  bool ComesToLead(NodeId node, int64_t partitions, int64_t within_us) {
    return driver_.RunUntil(within_us, [&] { return LedBy(node) == partitions; });
  }
  bool HasBadLink(NodeId node) {
    return cluster_.node(node).services().publisher().Condition().bad_link;
  }
  void SetLinksOfThird(const LinkWeather& weather) {
    for (const NodeId other : {kFirst, kSecondNode}) {
      cluster_.network().SetWeather(kThird, other, weather);
      cluster_.network().SetWeather(other, kThird, weather);
    }
  }
  /// Returns when the node has handed over, and the others know why.
  void LosePacketsAtThird() {
    SetLinksOfThird(kLossy);
    EXPECT_TRUE(driver_.RunUntil(60 * kSecond, [this] { return HasBadLink(kThird); }));
    driver_.RunFor(10 * kSecond);
  }
  void Drain(NodeId id) {
    server::NodeServices& services = cluster_.node(id).services();
    services.controller_shard().Post([&services] { services.drain().Set(true); });
  }

  void AskMetadata(NodeId node, std::function<void(Result<Metadata>)> done) {
    server::kafka::MetadataRequest request;
    request.topics.emplace().emplace_back().name = "t";
    AskKafka(cluster_.client_network(), node, kSecond, "watcher", 9, request, std::move(done));
  }
  /// Of how many partitions `asked` names `leader`; -1 stands for none.
  int64_t CountNamed(NodeId asked, int32_t leader) {
    std::optional<int64_t> count;
    AskMetadata(asked, [&](const Result<Metadata>& answer) {
      count = std::ranges::count(answer.value().topics.at(0).partitions, leader,
                                 &Metadata::Partition::leader_id);
    });
    while (!count) world_.Step(INT64_MAX);
    return *count;
  }
  /// Asks the node every few milliseconds, whenever a real one would accept Kafka's clients.
  void Watch(NodeId id) {
    world_.After(10 * kMs, [this, id] { Watch(id); });
    if (!cluster_.node(id).IsUp()) return;
    server::ControllerServices* const services = cluster_.node(id).services().controller_services();
    if (services == nullptr || !services->controller().is_current()) return;
    AskMetadata(id, [this](const Result<Metadata>& answer) {
      if (!answer.ok()) return;
      ++answers_;
      for (const Metadata::Partition& partition : answer->topics.at(0).partitions) {
        if (partition.leader_id < 0) ++leaderless_;
        const std::pair epoch(partition.index, partition.leader_epoch);
        EXPECT_EQ(leaders_.try_emplace(epoch, partition.leader_id).first->second,
                  partition.leader_id)
            << "an epoch has one leader";
      }
    });
  }

  int64_t answers_ = 0;
  int64_t leaderless_ = 0;
  std::map<std::pair<int32_t, int32_t>, int32_t> leaders_;  // by partition and epoch
  Reached reached_;
  World world_{TestSeed(1)};
  const Swarm swarm_ = DefaultNodes(4 * kMs);
  Cluster cluster_{world_, swarm_, *this, reached_};
  LastCopyWriter driver_{cluster_, Random(TestSeed(1))};
};

TEST_F(LeadershipTest, ANodeOnABadLinkLeadsNothingUntilTheLinkIsRepaired) {
  LosePacketsAtThird();
  EXPECT_FALSE(driver_.RunUntil(120 * kSecond, [this] {
    return LedBy(kFirst) + LedBy(kSecondNode) < 3 * kShare ||
           cluster_.LeaderOf(kControllerGroup) == kThird;
  }));
  cluster_.network().ClearOwnWeather();
  EXPECT_TRUE(ComesToLead(kThird, kShare, 40 * kSecond));
}

TEST_F(LeadershipTest, ANodeHandsOverThoughItsStallsCauseNoElection) {
  SetLinksOfThird({.resent = 3'000, .most_resends = 1});
  EXPECT_TRUE(ComesToLead(kThird, 0, 60 * kSecond));
}

TEST_F(LeadershipTest, NothingMovesWhenAllLinksAreEquallyBad) {
  cluster_.network().SetWeather({.resent = 3'000, .most_resends = 1});
  EXPECT_FALSE(driver_.RunUntil(120 * kSecond, [this] {
    return std::ranges::any_of(cluster_.ids(),
                               [this](NodeId id) { return HasBadLink(id) || LedBy(id) != kShare; });
  }));
}

TEST_F(LeadershipTest, ADrainTakesANodeOnABadLinkOnlyAsTheLastResort) {
  CreateTopic("pairs", 2);
  LosePacketsAtThird();
  cluster_.network().ClearOwnWeather();  // between two stalls it looks as good as the other node
  driver_.RunFor(3 * kSecond);
  Drain(kFirst);
  EXPECT_FALSE(driver_.RunUntil(5 * kSecond, [this] { return LedBy(kThird) > 0; }));
  EXPECT_EQ(LedBy(kSecondNode), 3 * kShare);
  EXPECT_EQ(LedBy(kFirst, "pairs"), 0);
  EXPECT_GT(LedBy(kThird, "pairs"), 0);
}

TEST_F(LeadershipTest, ASoundNodeLeadsSoonAfterEachOfManyRestarts) {
  for (int i = 0; i < 6; ++i) {
    if (i < 2) {  // a longer crash loop meets the pauses of TransferBackoff
      cluster_.node(kThird).Crash(/*power=*/i == 0);
    } else {
      cluster_.node(kThird).Stop();
    }
    driver_.RunFor(5 * kSecond);
    ASSERT_TRUE(cluster_.node(kThird).Start());
    EXPECT_TRUE(ComesToLead(kThird, kShare, 5 * kSecond));
  }
}

TEST_F(LeadershipTest, MetadataNamesALeaderThroughoutARollingRestart) {
  for (const NodeId id : cluster_.ids()) Watch(id);
  for (const NodeId id : cluster_.ids()) {
    if (id != kThird) {  // that one gets only the signal to stop
      Drain(id);
      driver_.RunFor(kSecond);
    }
    cluster_.node(id).Stop();
    ASSERT_TRUE(driver_.RunUntil(10 * kSecond, [&] { return !cluster_.node(id).IsUp(); }));
    driver_.RunFor(kSecond);
    EXPECT_EQ(std::exchange(leaderless_, 0), 0) << "as node " << id.value() << " stops";
    ASSERT_TRUE(cluster_.node(id).Start());
    driver_.RunFor(2 * kSecond);
    EXPECT_EQ(std::exchange(leaderless_, 0), 0) << "as node " << id.value() << " starts";
    ASSERT_TRUE(ComesToLead(id, kShare, 10 * kSecond));
    EXPECT_EQ(std::exchange(leaderless_, 0), 0) << "as node " << id.value() << " leads again";
  }
  EXPECT_GT(answers_, 2'500);
}

TEST_F(LeadershipTest, MetadataDoesNotNameAKilledLeader) {
  for (const NodeId id : {kFirst, kSecondNode}) cluster_.node(id).SetSyncTime(200 * kMs);
  cluster_.node(kThird).Crash(/*power=*/false);
  driver_.RunFor(100 * kMs);
  EXPECT_EQ(CountNamed(kFirst, -1), kShare);
}

TEST_F(LeadershipTest, OnlyMetadataNamesTheLastLeaderAndOnlyForThreeSeconds) {
  for (const NodeId id : {kFirst, kSecondNode}) cluster_.node(id).Crash(/*power=*/false);
  ASSERT_TRUE(ComesToLead(kThird, 0, 5 * kSecond));
  EXPECT_EQ(CountNamed(kThird, kThird.value()), kShare);
  for (int32_t i = 0; i < 3 * kShare; ++i) {
    EXPECT_FALSE(cluster_.node(kThird).broker().LeaderOf({"t", i}).has_value());
  }
  driver_.RunFor(3 * kSecond);
  EXPECT_EQ(CountNamed(kThird, -1), 3 * kShare);
}

}  // namespace
}  // namespace jangada::sim
