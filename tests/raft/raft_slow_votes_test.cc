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
  EXPECT_LE(solo.raft.NextDue(), solo.now + 100) << "the next election begins with the usual time";
}

TEST(RaftSlowVotes, CandidateCountsItsTimeFromWhenItsRequestsLeave) {
  Solo solo(SeedNode(3));
  solo.raft.Campaign();
  solo.Step(2, 1, VoteReply{.pre_vote = true, .granted = true});
  solo.Take();
  solo.raft.Tick(solo.now = 49);
  const Ticks due = solo.raft.NextDue();
  solo.Sync();
  EXPECT_EQ(solo.raft.NextDue(), due + 49);
}

}  // namespace
}  // namespace jangada::raft::test
