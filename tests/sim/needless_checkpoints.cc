// The ambush for a leader that has just trimmed its log. A follower that has not done so yet is
// restarted, which makes it forget what is committed, and then gets the leader's checkpoint: it
// holds the checkpoint's last entry and more, and must keep those. A leader may send its checkpoint
// at any time, but by itself does so to such a follower in hardly one world of thousands.
#include <utility>

#include "tests/sim/cluster.h"
#include "tests/sim/nemesis.h"

namespace jangada::sim {
namespace {

constexpr int64_t kLookAtCheckpointsEveryUs = 1'000;
constexpr int kLooks = 500;

}  // namespace

void Nemesis::OnLeaderTrimmed(NodeId leader, GroupId group, raft::Index base) {
  if (!swarm_.ambushes_await_trims) return;
  for (const NodeId follower : cluster_.Up()) {
    const raft::IndexRange held = cluster_.checker().Held(follower, group);
    if (follower == leader || held.first > base || held.last <= base) continue;
    const Fault* const fault = TakeAmbush();
    if (fault == nullptr) return;
    cluster_.world().After(0, [this, fault, follower, group] {
      if (over_ || !cluster_.node(follower).IsUp()) return;
      Note(*fault);
      cluster_.node(follower).Crash(/*power=*/false);
      StartNode(follower);
      SendCheckpointOnceOpen(group, follower, kLooks);
    });
    return;
  }
}

void Nemesis::SendCheckpointOnceOpen(GroupId group, NodeId to, int looks_left) {
  SimNode& follower = cluster_.node(to);
  const std::optional<NodeId> leader = cluster_.LeaderOf(group);
  if (over_ || looks_left == 0 || !follower.IsUp() || !leader || *leader == to) return;
  if (follower.FindReplica(group) == nullptr) {
    cluster_.world().After(kLookAtCheckpointsEveryUs, [this, group, to, looks_left] {
      SendCheckpointOnceOpen(group, to, looks_left - 1);
    });
    return;
  }
  // Past the wires, so that it comes before the heartbeat that says what is committed.
  cluster_.node(*leader).ReadCheckpointFor(group, to, [this, &follower, group](raft::Message sent) {
    if (!over_ && follower.IsUp()) follower.services().sink().OnPeerMessage(group, std::move(sent));
  });
}

}  // namespace jangada::sim
