// Readers at followers: when a follower is fit to serve them, as it sees that itself and as its
// leader does. What a follower has applied is committed, so a wrong judgment costs a reader time
// and never shows it a wrong record.
#include <algorithm>

#include "server/replication/replica.h"

namespace jangada::server {
namespace {

/// A follower that keeps pace applies this many entries within a few turns.
constexpr raft::Index kMostUnappliedEntries = 10'000;
/// Learners and replicas in line for an election remember a leader that fell silent.
constexpr raft::Ticks kMostSilentElections = 2;

}  // namespace

bool Replica::IsFollowerInSync() const {
  if (!core_.running() || core_.repairing() || withheld_) return false;
  const AppliedState& state = applier_.state();
  // The machine's offsets promise records and aborts that the log does not hold yet.
  if (state.machine > state.applied) return false;
  if (core_->known_commit() > state.applied + kMostUnappliedEntries) return false;
  heartbeats_.HearHeartbeats();
  const std::optional<raft::Ticks> heard = core_->LeaderHeardAt();
  const raft::Ticks patience = kMostSilentElections * core_.options().raft.election_ticks;
  return heard && core_.NowTicks() < *heard + patience;
}

uint64_t Replica::log_generation() const {
  const ReplicaCounters totals = core_.Totals();
  return totals.starts + totals.checkpoints_installed;
}

std::optional<NodeId> Replica::ChooseFollowerToRead(const std::vector<NodeId>& nodes) {
  if (nodes.empty() || !IsReadyLeader()) return std::nullopt;
  Touch();
  std::vector<NodeId> in_sync;
  core_->VisitPeers([&](const raft::PeerStatus& peer) {
    const bool lags = std::ranges::count(replicator_.lagging(), peer.node) > 0;
    if (peer.voter && peer.recently_active && peer.intact && !peer.needs_snapshot && !lags) {
      in_sync.push_back(peer.node);
    }
  });
  const auto chosen = std::ranges::find_first_of(nodes, in_sync);
  if (chosen != nodes.end()) core_->TellCommitsEagerly(*chosen);
  ScheduleTurn();
  return chosen == nodes.end() ? std::nullopt : std::optional(*chosen);
}

}  // namespace jangada::server
