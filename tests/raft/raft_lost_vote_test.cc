// A replica votes in term 2, loses its disk, and meets the leader of term 1. These worlds test the
// argument at the head of raft/repair.cc. No time passes in them, and every vote waits in the
// network until the test delivers it. Cluster checks Election Safety and Leader Completeness.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "tests/raft/cluster.h"

namespace jangada::raft::test {
namespace {

template <class Body>
bool IsRealVote(const Message& message) {
  const Body* body = std::get_if<Body>(&message.body);
  return body != nullptr && !body->pre_vote;
}

/// Node 1 leads term 1, and all members hold its no-op.
class World : public Cluster {
 public:
  explicit World(const std::vector<int>& voters, const std::vector<int>& learners = {}) {
    set_tracing(Tracing::kOff);
    Found(voters, learners);
    raft(1).Campaign();
    Stabilize();
    CHECK(raft(1).IsLeader());
  }

  /// The node wins a pre-vote among `supporters` and becomes a candidate; its requests wait.
  void Nominate(int candidate, std::set<int> supporters) {
    supporters.insert(candidate);
    for (const int id : supporters) ForgetLeader(id);
    raft(candidate).Campaign();
    RunAmong(supporters);
    CHECK(raft(candidate).status().role == Role::kCandidate);
  }
  /// The candidate's newest request reaches the voter, whose reply waits. True: it is a grant.
  bool Ask(int candidate, int voter) {
    ForgetLeader(voter);
    DeliverNewest<VoteRequest>(candidate, voter);
    return std::get<VoteReply>(delayed_.back().body).granted;
  }
  /// The voter's newest reply reaches the candidate.
  void Answer(int voter, int candidate) { DeliverNewest<VoteReply>(voter, candidate); }
  bool Poll(int candidate, int voter) {
    const bool granted = Ask(candidate, voter);
    Answer(voter, candidate);
    return granted;
  }
  /// The node loses its disk, and node 1 reaches only it and `others`. True: the repair ended.
  bool LoseDiskAndRefill(int id, std::set<int> others) {
    Crash(id);
    Forget(id);
    Restart(id);
    others.insert({1, id});
    for (int round = 0; round < 3; ++round) {
      CHECK(raft(1).ReadIndex().ok());  // A read makes the leader send heartbeats at once.
      RunAmong(others);
    }
    CHECK_EQ(raft(id).last(), raft(1).last());
    return !raft(id).status().repairing;
  }

 private:
  /// A replica that hears its leader answers no candidate.
  void ForgetLeader(int id) {
    if (!raft(id).leader().has_value()) return;
    Crash(id);
    Restart(id);
  }

  template <class Body>
  void DeliverNewest(int from, int to) {
    const auto found = std::find_if(delayed_.rbegin(), delayed_.rend(), [&](const Message& m) {
      return IsRealVote<Body>(m) && m.from == NodeId(from) && m.to == NodeId(to);
    });
    CHECK(found != delayed_.rend());
    raft(to).Step(*found);
    RunAmong({});
  }

  /// Runs until nothing is left to do. Votes wait; other messages arrive only within `connected`.
  void RunAmong(const std::set<int>& connected) {
    for (;;) {
      for (const auto& [id, node] : nodes()) {
        do {
          HandleReady(id.value());
        } while (FinishWrite(id.value()) || node.raft->HasReady());
      }
      if (network().empty()) return;
      for (Message& message : std::exchange(network(), {})) {
        const int to = message.to.value();
        if (IsRealVote<VoteRequest>(message) || IsRealVote<VoteReply>(message)) {
          delayed_.push_back(std::move(message));
        } else if (connected.contains(message.from.value()) && connected.contains(to)) {
          raft(to).Step(std::move(message));
        }
      }
    }
  }

  std::vector<Message> delayed_;
};

// ---- the forgotten vote went to the replica itself ----

TEST(RaftLostVote, CandidateThatLostItsDiskVotesAgainInItsTerm) {
  World world({1, 2, 3});
  world.Nominate(3, {2});
  ASSERT_TRUE(world.LoseDiskAndRefill(3, {2}));
  world.Nominate(2, {3});
  ASSERT_EQ(world.raft(2).term(), 2u);
  EXPECT_FALSE(world.Poll(3, 1)) << "the old request lacks the mark";
  EXPECT_TRUE(world.Poll(2, 3));
  EXPECT_TRUE(world.raft(2).IsLeader());
}

TEST(RaftLostVote, GrantFromBeforeTheCandidatesLossDoesNotCountAndStaysUsedUp) {
  World world({1, 2, 3, 4, 5});
  world.Nominate(2, {3, 4});
  ASSERT_TRUE(world.Ask(2, 3));
  ASSERT_TRUE(world.LoseDiskAndRefill(2, {4, 5}));
  world.Nominate(2, {4, 5});
  world.Nominate(5, {1, 4});
  ASSERT_TRUE(world.Poll(2, 4));
  world.Answer(3, 2);
  EXPECT_FALSE(world.raft(2).IsLeader());
  EXPECT_TRUE(world.Poll(5, 1));
  EXPECT_FALSE(world.Poll(5, 3));
  EXPECT_FALSE(world.raft(5).IsLeader());
}

// ---- it went to another candidate, who is cut off ----

TEST(RaftLostVote, OfThreeVotersNoEarlierLeaderEndsTheRepair) {
  World world({1, 2, 3});
  world.Nominate(2, {3});
  ASSERT_TRUE(world.Ask(2, 3));
  EXPECT_FALSE(world.LoseDiskAndRefill(3, {}));
  world.Answer(3, 2);
  EXPECT_TRUE(world.raft(2).IsLeader());
  EXPECT_EQ(world.raft(1).commit(), 1u);
}

TEST(RaftLostVote, OfFiveVotersTheSecondVoteElectsAndTheFirstCannot) {
  World world({1, 2, 3, 4, 5});
  world.Nominate(2, {3, 4});
  ASSERT_TRUE(world.Poll(2, 3));
  ASSERT_TRUE(world.LoseDiskAndRefill(3, {4, 5}));
  world.Nominate(5, {3, 4});
  ASSERT_EQ(world.raft(5).term(), world.raft(2).term());
  EXPECT_TRUE(world.Poll(5, 3));
  EXPECT_FALSE(world.Poll(2, 1)) << "its vote is free, but it holds the mark";
  EXPECT_FALSE(world.Poll(2, 4));
  EXPECT_TRUE(world.Poll(5, 4));
  EXPECT_TRUE(world.raft(5).IsLeader());
  EXPECT_FALSE(world.raft(2).IsLeader());
}

struct Shape {
  std::vector<int> voters;
  std::vector<int> learners;
  std::vector<int> target;  // Node 1 begins a change to these voters; empty: it begins none.
};

/// Node 2 has the votes of node 3 and of `early`. Node 3 loses its disk, and node 1 reaches it and
/// `reached`. Then all other voters answer node 2. True: the repair ended.
bool RefillThenCount(const Shape& shape, const std::set<int>& early, const std::set<int>& reached) {
  World world(shape.voters, shape.learners);
  std::set<int> supporters(shape.voters.begin(), shape.voters.end());
  supporters.erase(1);
  world.Nominate(2, supporters);
  EXPECT_TRUE(world.Ask(2, 3));
  for (const int id : early) EXPECT_TRUE(world.Ask(2, id));
  if (!shape.target.empty()) CHECK(world.Change(1, shape.target, {}).ok());
  const bool repaired = world.LoseDiskAndRefill(3, reached);
  for (const int id : shape.voters) {
    if (id == 2) continue;
    if (id != 3 && !early.contains(id)) world.Ask(2, id);
    world.Answer(id, 2);
  }
  EXPECT_FALSE(repaired && world.raft(2).IsLeader()) << world.DescribeAll();
  return repaired;
}

/// Tries every part for nodes 4 and 5: each votes for node 2 early, is reached by node 1, or is cut
/// off. Returns in how many of these worlds the repair ended.
int CountRepairs(const Shape& shape) {
  const std::vector<std::set<int>> subsets = {{}, {4}, {5}, {4, 5}};
  int repairs = 0;
  for (const std::set<int>& early : subsets) {
    if (!std::ranges::includes(shape.voters, early)) continue;
    for (const std::set<int>& reached : subsets) {
      if (std::ranges::any_of(reached, [&](int id) { return early.contains(id); })) continue;
      repairs += RefillThenCount(shape, early, reached);
    }
  }
  return repairs;
}

TEST(RaftLostVote, RepairEndsOnlyWhenTheCandidateCanWinNoMore) {
  EXPECT_EQ(CountRepairs({{1, 2, 3}, {4, 5}, {}}), 0) << "learners block no election";
  EXPECT_EQ(CountRepairs({{1, 2, 3, 4}, {5}, {}}), 2) << "it takes node 4";
  EXPECT_EQ(CountRepairs({{1, 2, 3, 4, 5}, {}, {}}), 1) << "it takes nodes 4 and 5";
}

TEST(RaftLostVote, InAJointConfigurationThatHoldsForTheOutgoingVotersToo) {
  EXPECT_EQ(CountRepairs({{1, 2, 3}, {4, 5}, {1, 3, 4, 5}}), 0);
  EXPECT_EQ(CountRepairs({{1, 2, 3, 4, 5}, {}, {1, 3, 4}}), 1);
}

// ---- both the candidate and its voter lose their disks ----

/// Node 2 must not count a grant to its former self, which node 3 has forgotten since.
TEST(RaftLostVote, GrantThatOutlivesBothDisksElectsNobody) {
  World world({1, 2, 3, 4, 5});
  world.Nominate(2, {3, 4});
  ASSERT_TRUE(world.Ask(2, 3));
  ASSERT_TRUE(world.LoseDiskAndRefill(2, {4, 5}));
  ASSERT_TRUE(world.LoseDiskAndRefill(3, {2, 4, 5}));
  world.Nominate(2, {3, 4});
  world.Nominate(5, {1, 3});
  world.Poll(2, 4);
  world.Answer(3, 2);
  world.Poll(5, 1);
  world.Poll(5, 3);
  EXPECT_FALSE(world.raft(2).IsLeader() && world.raft(5).IsLeader()) << world.DescribeAll();
}

}  // namespace
}  // namespace jangada::raft::test
