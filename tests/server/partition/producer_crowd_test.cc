// Crowds of short-lived producers: they stay within the nodes' memory, and delay no quiet producer.
#include <gtest/gtest.h>

#include <array>
#include <memory>

#include "base/troubles.h"
#include "server/partition/producer_pressure.h"
#include "server/partition/unknown_producers.h"
#include "tests/server/partition/test_cluster.h"

namespace jangada::testing {
namespace {

using server::ProducerBudget;

constexpr int64_t kCrowdMinuteUs = 60 * kSecond;

Bytes OneFrom(int64_t producer_id, int32_t sequence = 0) {
  return BatchFrom(producer_id, 0, sequence, {"x"});
}

// ---- the budget ----

class ProducerBudgetTest : public ::testing::Test {
 protected:
  static constexpr size_t kLimitBytes = 30'000;

  void StartCluster(int nodes) {
    cluster_ = std::make_unique<TestCluster>(ClusterOptions{
        .nodes = nodes, .configure = [this](int node, server::PartitionOptions& options) {
          options.producer_budget = budgets_.at(node - 1);
        }});
  }
  /// Returns how many producers were taken before the first was refused.
  int64_t Crowd() {
    for (int64_t id = 0; id < 1'000; ++id) {
      const auto produced = cluster_->Produce(OneFrom(id));
      if (produced.ok()) continue;
      EXPECT_EQ(produced.error().code, ErrorCode::kThrottled);
      return id;
    }
    ADD_FAILURE() << "no producer was refused";
    return 1'000;
  }
  ProducerBudget& budget(int node) { return *budgets_.at(node - 1); }
  const server::Producers& producers(int node) {
    return cluster_->partition(node).core().state().producers();
  }

  std::array<std::shared_ptr<ProducerBudget>, 3> budgets_ = {
      std::make_shared<ProducerBudget>(kLimitBytes), std::make_shared<ProducerBudget>(kLimitBytes),
      std::make_shared<ProducerBudget>(kLimitBytes)};
  std::unique_ptr<TestCluster> cluster_;
};

TEST_F(ProducerBudgetTest, AtTheLimitOnlyNewProducersWait) {
  StartCluster(1);
  const uint64_t noted = troubles::Counts()["producers_refused"];
  const int64_t taken = Crowd();
  EXPECT_GT(taken, 150);
  EXPECT_LT(budget(1).used_bytes(), kLimitBytes * 5 / 4);
  EXPECT_EQ(troubles::Counts()["producers_refused"], noted + 1);
  EXPECT_TRUE(cluster_->Produce(OneFrom(0))->duplicate);
  EXPECT_EQ(cluster_->Produce(OneFrom(0, 1))->base_offset, taken);
  EXPECT_TRUE(cluster_->Produce(BatchFrom(1, 1, 0, {"a new epoch"})).ok());
  EXPECT_TRUE(cluster_->Produce(BatchOf({"not idempotent"})).ok());
}

TEST_F(ProducerBudgetTest, KnownProducersThatWriteAgainStayWithinTheLimit) {
  StartCluster(1);
  const int64_t taken = Crowd();
  for (int32_t sequence = 1; sequence <= 5; ++sequence) {
    for (int64_t id = 0; id < taken; ++id)
      ASSERT_TRUE(cluster_->Produce(OneFrom(id, sequence)).ok());
  }
  EXPECT_LT(budget(1).used_bytes(), kLimitBytes * 9 / 8);
}

TEST_F(ProducerBudgetTest, IdleProducersMakeRoomButNoneThatWroteWithin15Minutes) {
  StartCluster(1);
  const int64_t taken = Crowd();
  cluster_->RunFor(10 * kCrowdMinuteUs);
  cluster_->Produce(OneFrom(0, 1)).value();
  cluster_->RunFor(5 * kCrowdMinuteUs - 2 * kSecond);
  EXPECT_EQ(std::ssize(producers(1)), taken);
  EXPECT_EQ(cluster_->Produce(OneFrom(taken)).error().code, ErrorCode::kThrottled);
  cluster_->RunFor(2 * kCrowdMinuteUs + 2 * kSecond);
  EXPECT_EQ(producers(1).Find(1), nullptr);
  EXPECT_TRUE(cluster_->Produce(OneFrom(0, 1))->duplicate);
  EXPECT_TRUE(cluster_->Produce(OneFrom(taken - 1))->duplicate) << "the last ones stay";
  EXPECT_TRUE(cluster_->Produce(OneFrom(taken)).ok());
  for (int i = 1; i < server::UnknownProducers::kTries; ++i) (void)cluster_->Produce(OneFrom(1, 1));
  EXPECT_TRUE(cluster_->Produce(OneFrom(1, 1)).ok()) << "a forgotten one goes on without a pause";
}

TEST_F(ProducerBudgetTest, DeletingTheTopicOfACrowdMakesRoomAndForgetsNobody) {
  StartCluster(1);
  Crowd();
  cluster_->partition(1).UpdateTopic("topic", /*in_trash=*/true);
  EXPECT_LT(budget(1).used_bytes(), kLimitBytes / 2);
  cluster_->RunFor(60 * kCrowdMinuteUs);
  cluster_->partition(1).UpdateTopic("topic", /*in_trash=*/false);
  EXPECT_EQ(budget(1).pressure(), ProducerBudget::kFull);
  EXPECT_TRUE(cluster_->Produce(OneFrom(0))->duplicate);
}

TEST_F(ProducerBudgetTest, TheTrashYieldsAtTheLeastPressureButNotWithin15Minutes) {
  StartCluster(1);
  for (int64_t id = 0; id < 10; ++id) cluster_->Produce(OneFrom(id)).value();
  cluster_->partition(1).UpdateTopic("topic", /*in_trash=*/true);
  ProducerBudget::Charge elsewhere(&budget(1));
  elsewhere.Set(kLimitBytes * 3 / 4);
  cluster_->RunFor(15 * kCrowdMinuteUs - 2 * kSecond);
  EXPECT_EQ(producers(1).size(), 10u);
  cluster_->RunFor(2 * kCrowdMinuteUs + 2 * kSecond);
  EXPECT_EQ(producers(1).size(), 0u);
}

TEST_F(ProducerBudgetTest, FollowersAndRestartedReplicasAreCharged) {
  StartCluster(3);
  Crowd();
  ASSERT_TRUE(cluster_->RunUntil([this] { return cluster_->Converged(); }));
  for (int node = 1; node <= 3; ++node) EXPECT_EQ(budget(node).pressure(), ProducerBudget::kFull);
  cluster_->Stop(2);
  EXPECT_EQ(budget(2).used_bytes(), 0u);
  cluster_->Start(2);
  EXPECT_EQ(budget(2).used_bytes(), producers(2).bytes());
  EXPECT_GT(budget(2).pressure(), 0);
}

TEST_F(ProducerBudgetTest, ACrowdElsewhereLeavesAPartitionItsReserve) {
  StartCluster(1);
  ProducerBudget::Charge elsewhere(&budget(1));
  elsewhere.Set(kLimitBytes);
  EXPECT_EQ(Crowd(), static_cast<int64_t>(ProducerBudget::kReservedProducers));
}

TEST_F(ProducerBudgetTest, ALaterBatchDoesNotOvertakeOneThatWaitedForRoom) {
  StartCluster(1);
  ProducerBudget::Charge elsewhere(&budget(1));
  elsewhere.Set(kLimitBytes);
  const int64_t id = Crowd();
  for (int i = 0; i < 10; ++i) {
    elsewhere.Set(kLimitBytes);
    ASSERT_FALSE(cluster_->Produce(OneFrom(id, 0)).ok());
    elsewhere.Set(0);
    ASSERT_FALSE(cluster_->Produce(OneFrom(id, 1)).ok());
    cluster_->RunFor(kSecond);
  }
  EXPECT_TRUE(cluster_->Produce(OneFrom(id, 0)).ok());
}

TEST_F(ProducerBudgetTest, UnknownProducersAreChargedUntilTheyGiveUp) {
  StartCluster(1);
  for (int64_t id = 0; id < 1'000; ++id) ASSERT_FALSE(cluster_->Produce(OneFrom(id, 7)).ok());
  EXPECT_EQ(budget(1).used_bytes(), kLimitBytes);
  cluster_->RunFor(3 * kCrowdMinuteUs);
  EXPECT_EQ(budget(1).used_bytes(), 0u);
}

/// Carries calls to one node's budget.
class PressureLine final : public server::Transport {
 public:
  PressureLine(NodeId from, ProducerBudget* to) : from_(from), to_(to) {}
  void Send(GroupId, raft::Message) override {}
  void SendStatus(NodeId, const server::NodeStatus&) override {}
  void Call(NodeId, server::PeerCall call, int64_t, Callback<Result<Bytes>> done) override {
    done(server::AnswerProducerPressure(to_, from_, call));
  }

 private:
  NodeId from_;
  ProducerBudget* to_;
};

TEST_F(ProducerBudgetTest, ALeaderKeepsToTheBudgetsOfItsFollowersAndOfNoOtherNode) {
  StartCluster(3);
  const int leader = cluster_->AwaitLeader();
  for (int64_t id = 0; id < 100; ++id) cluster_->Produce(OneFrom(id)).value();
  ProducerBudget small(1);
  ProducerBudget::Charge charge(&small);
  charge.Set(1);
  server::ClusterMetadata metadata;
  metadata.nodes[NodeId(leader)] = {};
  const auto report_as = [&](int node) {
    PressureLine line(NodeId(node), &budget(leader));
    server::ReportProducerPressure(small, NodeId(node), metadata, line);
  };
  report_as(9);
  EXPECT_GT(troubles::Counts()["many_producers"], 0u);
  EXPECT_TRUE(cluster_->Produce(OneFrom(100)).ok());
  report_as(leader % 3 + 1);
  EXPECT_EQ(cluster_->Produce(OneFrom(101)).error().code, ErrorCode::kThrottled);
  for (int i = 0; i < ProducerBudget::kPeerRounds; ++i) budget(leader).AgePeers();
  EXPECT_TRUE(cluster_->Produce(OneFrom(101)).ok());
}

TEST(ProducerPressure, TheIdleTimeFallsFrom16HoursTo15MinutesAsTheBudgetFills) {
  ProducerBudget budget(3'200);
  ProducerBudget::Charge charge(&budget);
  const auto idle_minutes_at = [&](size_t bytes) {
    charge.Set(bytes);
    return budget.pressure() == 0 ? -1
                                  : ProducerBudget::IdleUsAt(budget.pressure()) / kCrowdMinuteUs;
  };
  EXPECT_EQ(idle_minutes_at(2'399), -1);
  EXPECT_EQ(idle_minutes_at(2'400), 16 * 60);
  EXPECT_EQ(idle_minutes_at(2'900), 30);
  EXPECT_EQ(idle_minutes_at(3'000), 15);
  EXPECT_EQ(idle_minutes_at(9'000), 15);
}

// ---- a forgotten producer after a change of leader ----

class QuietProducerTest : public ::testing::Test {
 protected:
  static constexpr int64_t kQuiet = 0;

  /// Producer kQuiet writes once, and a crowd pushes it out.
  void StartCluster(int nodes, int64_t crowd = 200) {
    cluster_ = std::make_unique<TestCluster>(ClusterOptions{.nodes = nodes, .max_producers = 100});
    for (int64_t id = kQuiet; id <= crowd; ++id) cluster_->Produce(OneFrom(id)).value();
  }
  void HandOver(int to) {
    ASSERT_TRUE(cluster_->partition(cluster_->Leader()).TransferLeadership(NodeId(to)).ok());
    ASSERT_TRUE(cluster_->RunUntil([&] { return cluster_->Leader() == to; }));
    cluster_->RunFor(kSecond / 10);
  }
  /// For how many seconds the producer's batch is refused.
  int64_t SecondsRefused(int64_t producer_id = kQuiet, int32_t sequence = 1) {
    for (int64_t tries = 0; tries < 600; ++tries) {
      if (cluster_->Produce(OneFrom(producer_id, sequence)).ok()) return tries / 10;
      cluster_->RunFor(kSecond / 10);
    }
    return 60;
  }

  std::unique_ptr<TestCluster> cluster_;
};

TEST_F(QuietProducerTest, GoesOnAtOnceAfterAHandoverAlsoIfTheFormerLeaderStops) {
  StartCluster(3);
  const int former = cluster_->Leader();
  HandOver(former % 3 + 1);
  cluster_->Stop(former);
  EXPECT_EQ(SecondsRefused(), 0);
}

TEST_F(QuietProducerTest, GoesOnAtOnceAfterTheRestartOfTheOnlyReplica) {
  StartCluster(1);
  cluster_->Crash(1);
  cluster_->Start(1);
  EXPECT_EQ(SecondsRefused(), 0);
}

TEST_F(QuietProducerTest, GoesOnAtOnceWhenItIsForgottenASecondTime) {
  StartCluster(1);
  EXPECT_EQ(SecondsRefused(), 0);
  for (int64_t id = 1'000; id < 1'200; ++id) cluster_->Produce(OneFrom(id)).value();
  EXPECT_EQ(SecondsRefused(kQuiet, /*sequence=*/2), 0);
}

TEST_F(QuietProducerTest, WaitsAfterAFailoverAlsoIfTheFormerLeaderIsBack) {
  StartCluster(3);
  const int former = cluster_->Leader();
  cluster_->Isolate(former);
  cluster_->AwaitLeader(former);
  cluster_->Heal();
  EXPECT_GT(SecondsRefused(), 30);
}

TEST_F(QuietProducerTest, WaitsAfterAHandoverWhileAnEarlierLeaderHangs) {
  StartCluster(3);
  const int hung = cluster_->Leader();
  cluster_->Isolate(hung);
  HandOver(6 - hung - cluster_->AwaitLeader(hung));
  EXPECT_GT(SecondsRefused(), 30);
}

TEST_F(QuietProducerTest, WaitsAfterAHandoverIfAHangingLeaderWasJustRemoved) {
  StartCluster(3);
  const int hung = cluster_->Leader();
  cluster_->Isolate(hung);
  const int second = cluster_->AwaitLeader(hung);
  ASSERT_TRUE(cluster_->ChangeMembership({second, 6 - hung - second}).ok());
  HandOver(6 - hung - second);
  EXPECT_GT(SecondsRefused(), 30);
}

TEST_F(QuietProducerTest, ANewProducerStillWaitsForItsFirstBatchWhereNobodyWasForgotten) {
  StartCluster(3, /*crowd=*/1);
  HandOver(cluster_->Leader() % 3 + 1);
  EXPECT_GT(SecondsRefused(/*producer_id=*/77), 30);
}

}  // namespace
}  // namespace jangada::testing
