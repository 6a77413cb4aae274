// Elections where a vote takes as long as a slow disk's sync.
#include <gtest/gtest.h>

#include "tests/raft/solo.h"

namespace jangada::raft::test {
namespace {

TEST(RaftSlowVotes, CandidateWinsThoughVotesTakeLongerThanAnyElectionTimeout) {
  constexpr Ticks kVoteTicks = 180;
  Solo solo(SeedNode(3));
  for (int tries = 0; tries < 3 && !solo.raft.IsLeader(); ++tries) {
    while (solo.raft.status().role != Role::kPreCandidate) solo.Pass(1);
    solo.Step(2, solo.raft.term() + 1, VoteReply{.pre_vote = true, .granted = true});
    solo.Pass(kVoteTicks);
    solo.Step(2, solo.raft.term(), VoteReply{.granted = true});
  }
  ASSERT_TRUE(solo.raft.IsLeader());
  solo.Step(2, solo.raft.term() + 1, VoteRequest{.transfer = true, .last = {9, 9}});
  solo.Settle();
  EXPECT_LE(solo.raft.NextDue(), solo.now + 100) << "the next election begins with the usual time";
}

TEST(RaftSlowVotes, CandidateCountsItsTimeFromWhenItsRequestsLeave) {
  Solo solo(SeedNode(3));
  solo.raft.Campaign();
  solo.Step(2, 1, VoteReply{.pre_vote = true, .granted = true});
  solo.Take();
  solo.raft.Tick(solo.now = 120);
  EXPECT_EQ(solo.raft.status().role, Role::kCandidate);
  EXPECT_EQ(solo.raft.NextDue(), kNever);
  solo.Sync();
  EXPECT_GE(solo.raft.NextDue(), 120 + 50 + (2 * 120)) << "the others' syncs may be as slow";
  EXPECT_LE(solo.raft.NextDue(), 120 + 100 + (2 * 120));
}

TEST(RaftSlowVotes, VoterNeitherCampaignsNorHelpsAnotherWhileItsVoteIsBeingSynced) {
  Solo solo(SeedNode(3));
  solo.Step(2, 1, VoteRequest{.last = {9, 9}});
  solo.Take();
  solo.raft.Tick(solo.now = 120);
  EXPECT_EQ(solo.raft.status().role, Role::kFollower);
  const auto grants_pre_vote = [&solo] {
    solo.raft.Step({.from = NodeId(3),
                    .to = NodeId(1),
                    .term = 2,
                    .body = VoteRequest{.pre_vote = true, .last = {9, 9}}});
    return std::get<VoteReply>(solo.raft.TakeReady().messages.at(0).body).granted;
  };
  EXPECT_FALSE(grants_pre_vote());
  solo.Sync();
  EXPECT_GE(solo.raft.NextDue(), 120 + 50);
  EXPECT_TRUE(grants_pre_vote());
}

}  // namespace
}  // namespace jangada::raft::test
