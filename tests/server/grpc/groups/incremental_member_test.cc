// IncrementalMember: what the node does for an incremental member's stream, against scripted
// groups.
#include "server/grpc/groups/incremental_member.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "tests/server/broker/broker_interceptor.h"
#include "tests/server/node/memory_cluster.h"

namespace jangada::server::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Request = v1::GroupMemberRequest;

std::string Numbers(const auto& partitions) {
  std::string text;
  for (const auto& one : partitions) text += std::to_string(one.partition());
  return text;
}

/// Without acks of heartbeats.
std::string Shown(const v1::GroupMemberResponse& response) {
  if (response.has_joined()) return "joined";
  if (response.has_commit_ack()) return response.commit_ack().has_error() ? "refused" : "committed";
  if (response.has_revoke()) {
    return response.revoke().lost() ? "lost" : "revoke " + Numbers(response.revoke().partitions());
  }
  const auto& assignment = response.assignment();
  return std::to_string(assignment.generation()) + ": keep " + Numbers(assignment.kept()) +
         " add " + Numbers(assignment.partitions()) + (assignment.awaits_more() ? " ..." : "");
}

class IncrementalMemberTest : public ::testing::Test {
 protected:
  IncrementalMemberTest() {
    member_ = std::make_shared<grpc_api::IncrementalMember>(
        broker_, "/192.0.2.1",
        grpc_api::MemberVoice{.send =
                                  [this](const v1::GroupMemberResponse& response) {
                                    if (!response.has_heartbeat_ack())
                                      said_.push_back(Shown(response));
                                  },
                              .end = [this](const Status& status) { ends_.push_back(status); }},
        [this](int64_t, Callback<> task) { later_.push_back(std::move(task)); });
  }
  ~IncrementalMemberTest() override {
    member_->Abandon();
    broker_.Stop();
    cluster_.KillAll();
  }

  void Assigns(int32_t epoch, std::vector<int32_t> partitions) {
    groups_.reconcile.answer = {
        .member_id = "m", .epoch = epoch, .assignment = {{{{}, "t", std::move(partitions)}}}};
  }
  void Say(const std::function<void(Request&)>& fill) {
    Request request;
    fill(request);
    member_->Take(request);
  }
  void Subscribe(int32_t generation = 0, const std::vector<int32_t>& owned = {}) {
    Say([&](Request& request) {
      auto* subscribe = request.mutable_subscribe();
      subscribe->set_group("g");
      subscribe->add_topics("t");
      subscribe->set_member_id(generation > 0 ? "m" : "");
      subscribe->set_generation(generation);
      for (const int32_t partition : owned) {
        v1::PartitionId* where = subscribe->add_owned();
        where->set_topic("t");
        where->set_partition(partition);
      }
    });
  }
  void Commit(int32_t partition) {
    Say([partition](Request& request) {
      v1::GroupOffset* offset = request.mutable_commit()->add_offsets();
      offset->set_topic("t");
      offset->set_partition(partition);
    });
  }
  void Heartbeat() { Say(&Request::mutable_heartbeat); }
  void Release() { Say(&Request::mutable_released); }
  std::vector<std::string> Said() { return std::exchange(said_, {}); }
  /// What the coordinator last heard that the member owns.
  std::vector<int32_t> Reported() const {
    std::vector<int32_t> partitions;
    for (const ConsumerHeartbeat& heartbeat : groups_.reconcile.asked) {
      if (!heartbeat.owned) continue;
      partitions =
          heartbeat.owned->empty() ? std::vector<int32_t>() : heartbeat.owned->front().partitions;
    }
    return partitions;
  }

  MemoryCluster cluster_;
  BrokerInterceptor broker_{cluster_.broker(NodeId(1))};
  FakeGroups& groups_ = broker_.fake_groups();
  std::vector<std::string> said_;
  std::vector<Status> ends_;
  std::deque<Callback<>> later_;
  std::shared_ptr<grpc_api::IncrementalMember> member_;
};

TEST_F(IncrementalMemberTest, APartitionComesWithItsStableOffsetAndOthersDoNotWaitForThat) {
  Assigns(1, {0, 1});
  groups_.fetch.answers = {
      {.offsets = {{.where = {"t", 0}}, {.where = {"t", 1}, .unstable = true}}},
      {.offsets = {{.where = {"t", 1}}}}};
  Subscribe();
  EXPECT_THAT(Said(), ElementsAre("joined", "1: keep  add  ...", "1: keep  add 0 ..."));
  ASSERT_EQ(later_.size(), 1U);
  later_.front()();
  EXPECT_THAT(Said(), ElementsAre("1: keep 0 add 1"));
  EXPECT_THAT(Reported(), ElementsAre(0, 1));
}

TEST_F(IncrementalMemberTest, OnlyWhatMovesIsRevokedAndTheCoordinatorHearsOfItAfterReleased) {
  Assigns(1, {0, 1});
  Subscribe(1, {0, 1});
  EXPECT_THAT(Said(), ElementsAre("1: keep 01 add "));
  Assigns(1, {0});
  Heartbeat();
  Heartbeat();
  Commit(1);
  EXPECT_THAT(Said(), ElementsAre("revoke 1", "committed"));
  EXPECT_THAT(Reported(), ElementsAre(0, 1));
  Assigns(2, {0});
  Release();
  EXPECT_THAT(Reported(), ElementsAre(0));
  Commit(1);
  EXPECT_THAT(Said(), ElementsAre("2: keep 0 add ", "refused"));
  Say(&Request::mutable_leave);
  EXPECT_EQ(groups_.reconcile.asked.back().epoch, kLeaveEpoch);
  EXPECT_TRUE(ends_.at(0).ok());
}

TEST_F(IncrementalMemberTest, AMemberThatWasRemovedGivesUpEverythingBeforeItJoinsAgain) {
  Assigns(1, {0});
  Subscribe(1, {0, 1});
  groups_.reconcile.answers = {{.error = GroupError::kUnknownMember}};
  Heartbeat();
  Commit(0);
  Release();
  EXPECT_THAT(Said(), ElementsAre("revoke 1", "refused", "lost"));
  Assigns(5, {});
  Release();
  EXPECT_EQ(groups_.reconcile.asked.back().epoch, kJoinEpoch);
  EXPECT_THAT(Reported(), IsEmpty());
  EXPECT_THAT(Said(), ElementsAre("5: keep  add "));
}

TEST_F(IncrementalMemberTest, AnOffsetThatWasReadBeforeThePartitionWentAwayIsNotUsed) {
  Assigns(1, {0});
  groups_.fetch.hold = true;
  groups_.fetch.answer = {.offsets = {{.where = {"t", 0}}}};
  Subscribe();
  Assigns(2, {});
  Heartbeat();
  Assigns(3, {0});
  Heartbeat();
  Said();
  groups_.fetch.Release();
  EXPECT_THAT(Said(), IsEmpty());
  groups_.fetch.Release();
  EXPECT_THAT(Said(), ElementsAre("3: keep  add 0"));
}

}  // namespace
}  // namespace jangada::server::testing
