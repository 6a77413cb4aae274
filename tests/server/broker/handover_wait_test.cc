#include "server/broker/handover_wait.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/server/controller/fakes.h"

namespace jangada::server {
namespace {

constexpr int64_t kMomentUs = 10'000;

class HandoverWaitTest : public ::testing::Test {
 protected:
  /// Node 2 tells that it leads groups 1 and 2.
  void Tell(bool draining) {
    NodeStatus status{.from = NodeId(2),
                      .full = true,
                      .leaders = {{GroupId(1), NodeId(2), 1}, {GroupId(2), NodeId(2), 1}},
                      .condition = {}};
    status.condition.draining = draining;
    leaders_.Learn(status);
    wait_.OnStatus(status);
  }
  void Ask() {
    wait_.Await(std::make_shared<ClusterMetadata>(metadata_), [this] { ++answers_; });
  }
  GroupId CreateTopic(const std::string& name) {
    auto topic = std::make_shared<TopicInfo>();
    topic->name = name;
    const GroupId group(metadata_.next_group++);
    topic->partitions.emplace_back().group = group;
    metadata_.PutTopic(std::move(topic));
    return group;
  }
  int AnswersAfter(int64_t us) {
    executor_.RunFor(us);
    return answers_;
  }

  FakeExecutor executor_;
  ClusterMetadata metadata_;
  PartitionLeaders leaders_;
  HandoverWait wait_{executor_, leaders_};
  int answers_ = 0;
};

TEST_F(HandoverWaitTest, NobodyWaitsWhileNoNodeDrains) {
  Tell(/*draining=*/false);
  Ask();
  EXPECT_EQ(answers_, 1);
}

TEST_F(HandoverWaitTest, AnswersWaitUntilEveryGroupHasItsNextLeader) {
  Tell(/*draining=*/true);
  Ask();
  leaders_.Learn(LeaderHint{GroupId(2), NodeId(3), 2});
  EXPECT_EQ(AnswersAfter(kMomentUs), 0) << "group 1 is still said to be led by node 2";
  leaders_.Forget(GroupId(1), 2, NodeId(1));
  Ask();
  EXPECT_EQ(AnswersAfter(kMomentUs), 0) << "group 1 elects";
  leaders_.Learn(LeaderHint{GroupId(1), NodeId(1), 2});
  EXPECT_EQ(AnswersAfter(kMomentUs), 2);
}

TEST_F(HandoverWaitTest, AGroupThatStaysHoldsAnswersOnceForEachDrain) {
  Tell(/*draining=*/true);
  Ask();
  EXPECT_EQ(AnswersAfter(HandoverWait::kLongestUs - kMomentUs), 0);
  EXPECT_EQ(AnswersAfter(2 * kMomentUs), 1);
  Tell(/*draining=*/true);
  Ask();
  EXPECT_EQ(answers_, 2);
  Tell(/*draining=*/false);
  Tell(/*draining=*/true);
  Ask();
  EXPECT_EQ(AnswersAfter(kMomentUs), 2);
}

TEST_F(HandoverWaitTest, AnswersWaitUntilANewGroupHasItsFirstLeader) {
  const GroupId group = CreateTopic("orders");
  Ask();
  EXPECT_EQ(AnswersAfter(kMomentUs), 0);
  leaders_.Learn(LeaderHint{group, NodeId(3), 1});
  EXPECT_EQ(AnswersAfter(kMomentUs), 1);
  Ask();
  EXPECT_EQ(answers_, 2);
}

TEST_F(HandoverWaitTest, ANewGroupWithoutALeaderHoldsAnswersOnce) {
  CreateTopic("leaderless");
  Ask();
  EXPECT_EQ(AnswersAfter(HandoverWait::kLongestUs - kMomentUs), 0);
  EXPECT_EQ(AnswersAfter(2 * kMomentUs), 1);
  leaders_.Learn(LeaderHint{CreateTopic("orders"), NodeId(3), 1});
  Ask();
  EXPECT_EQ(AnswersAfter(0), 2);
}

TEST_F(HandoverWaitTest, AReleaseAnswersAlsoWhatWasOnItsWay) {
  Tell(/*draining=*/true);
  Ask();
  executor_.Run();
  CreateTopic("orders");
  Ask();
  wait_.Release();
  EXPECT_EQ(AnswersAfter(0), 2);
}

}  // namespace
}  // namespace jangada::server
