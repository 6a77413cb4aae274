// A replica whose link to a peer is congested: it waits for answers that are still queued, and for
// no others, and it repeats what the shell had no room for.
#include <gtest/gtest.h>

#include "tests/raft/solo.h"

namespace jangada::raft::test {
namespace {

constexpr Ticks kLongCongestion = 1'000;
constexpr Ticks kLongestTimeout = 110;

/// The node of `peer` is heard all the time, and has received what was sent up to `lag` ago.
void PassWithLag(Solo& solo, int peer, Ticks lag, Ticks ticks) {
  for (Ticks i = 0; i < ticks; ++i) {
    solo.raft.ExcuseSilence(NodeId(peer), solo.now, solo.now - std::min(solo.now, lag));
    solo.Pass(1);
  }
}

TEST(RaftCongestion, LeaderWaitsForAnAnswerThatIsQueuedAndNoLonger) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  PassWithLag(solo, 2, kLongCongestion, kLongCongestion);
  EXPECT_TRUE(solo.raft.IsLeader());
  PassWithLag(solo, 2, kLongCongestion, kLongestTimeout);
  EXPECT_FALSE(solo.raft.IsLeader()) << "the node got the heartbeats, and its replica said nothing";
}

TEST(RaftCongestion, LeaderStepsDownAsUsualWhenTheNodeFallsSilent) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  PassWithLag(solo, 2, kLongCongestion, 200);
  solo.Pass(60);
  EXPECT_FALSE(solo.raft.IsLeader());
}

TEST(RaftCongestion, AnExcuseConfirmsNoRead) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  ASSERT_TRUE(solo.raft.ReadIndex().ok());
  PassWithLag(solo, 2, kLongCongestion, 200);
  EXPECT_TRUE(solo.reads.empty());
}

TEST(RaftCongestion, FollowerKeepsItsLeaderUntilThatHasHadTheTimeToSpeak) {
  Solo solo(SeedNode(3));
  solo.Step(2, 1, Heartbeat{});
  PassWithLag(solo, 2, kLongCongestion, kLongCongestion);
  EXPECT_EQ(solo.raft.leader(), NodeId(2));
  solo.Step(3, 2, VoteRequest{.pre_vote = true});
  solo.Take();
  EXPECT_FALSE(solo.LastTo<VoteReply>(3).value_or(VoteReply{.granted = true}).granted);
  PassWithLag(solo, 2, kLongCongestion, 2 * kLongestTimeout);
  EXPECT_EQ(solo.raft.status().role, Role::kPreCandidate);
}

TEST(RaftCongestion, AnotherNodesBacklogDoesNotExcuseTheLeader) {
  Solo solo(SeedNode(3));
  solo.Step(2, 1, Heartbeat{});
  PassWithLag(solo, 3, kLongCongestion, kLongestTimeout);
  EXPECT_EQ(solo.raft.status().role, Role::kPreCandidate);
}

TEST(RaftCongestion, CandidateAndVoterWaitForAResultThatIsQueued) {
  Solo candidate(SeedNode(3));
  candidate.raft.Campaign();
  candidate.Step(2, 1, VoteReply{.pre_vote = true, .granted = true});
  PassWithLag(candidate, 2, kLongCongestion, kLongCongestion);
  candidate.Step(2, 1, VoteReply{.granted = true});
  EXPECT_TRUE(candidate.raft.IsLeader());

  Solo voter(SeedNode(3));
  voter.Step(2, 1, VoteRequest{});
  PassWithLag(voter, 2, kLongCongestion, kLongCongestion);
  EXPECT_EQ(voter.raft.status().role, Role::kFollower);
}

TEST(RaftCongestion, OnlyARequestThatIsStillNeededIsRepeated) {
  Solo solo(SeedNode(5));
  EXPECT_FALSE(solo.raft.Resend(NodeId(2)));
  solo.raft.Campaign();
  solo.Step(2, 1, VoteReply{.pre_vote = true, .granted = true});
  solo.Take();
  solo.Forget();
  EXPECT_FALSE(solo.raft.Resend(NodeId(2)));
  EXPECT_TRUE(solo.raft.Resend(NodeId(3)));
  EXPECT_TRUE(solo.raft.Resend(NodeId(3)));
  solo.Take();
  ASSERT_EQ(solo.sent.size(), 1U);
  EXPECT_EQ(solo.sent.front().term, 1U);
  EXPECT_TRUE(solo.LastTo<VoteRequest>(3).value_or(VoteRequest()).pre_vote);
}

TEST(RaftCongestion, ARepeatedHeartbeatAsksForTheReadThatWaits) {
  Solo solo(SeedNode(3));
  solo.Lead(3);
  solo.Acknowledge(2, 1);
  const Result<uint64_t> read = solo.raft.ReadIndex();
  solo.Take();
  solo.Forget();
  EXPECT_TRUE(solo.raft.Resend(NodeId(2)));
  solo.Take();
  EXPECT_EQ(solo.LastTo<Heartbeat>(2).value_or(Heartbeat()).read_id, *read);
}

}  // namespace
}  // namespace jangada::raft::test
