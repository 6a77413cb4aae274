// A replica's signs of life: by which clock it judges who is silent, what it learns from its
// shard's batched heartbeats and has them say of itself, when it may rest on them; and which
// followers lag. Carries no rule of its own: what a batched heartbeat says is told to the core,
// which knows what it is worth (raft.h, "signs of life").
#include <algorithm>

#include "base/random.h"
#include "server/replication/election_queue.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

/// Per heartbeat interval, a shard calls an absent peer for half as many groups as may hold an
/// election, since nothing tells how many the peer can take; but for each within so many intervals.
constexpr raft::Ticks kMaxHeartbeatStride = 100;

}  // namespace

// ---- time, and what may have been heard by now ----

raft::Ticks Replica::NowTicks() const {
  const int64_t now_us = context_.batched_heartbeats == nullptr
                             ? context_.executor.NowUs()
                             : context_.batched_heartbeats->clock().NowUs();
  return static_cast<raft::Ticks>(now_us / options_.tick_us);
}

void Replica::Touch() {
  HearHeartbeats();
  const raft::Ticks now = NowTicks();
  HearDisk(now);
  raft_->Tick(now, /*may_campaign=*/false);
  if (raft_->IsElectionDue() && AskToCampaign()) raft_->Tick(now);
}

/// Where a write waits for long the disk is busy, or hangs: the store knows which.
void Replica::HearDisk(raft::Ticks now) {
  const std::optional<raft::Ticks> since = raft_->WaitsForDiskSince();
  if (!since || now < *since + options_.raft.election_ticks) return;
  const auto writing =
      static_cast<raft::Ticks>(context_.store.usage().writing_us / options_.tick_us);
  raft_->HeardDisk(now - std::min(now, writing));
}

// ---- batched heartbeats ----

/// What the batched heartbeats said since the core was last called.
void Replica::HearHeartbeats() const {
  const BatchedHeartbeats* batched_heartbeats = context_.batched_heartbeats;
  if (batched_heartbeats == nullptr || phase_ != Phase::kRunning ||
      batched_heartbeats->heard() == heard_batched_heartbeats_)
    return;
  heard_batched_heartbeats_ = batched_heartbeats->heard();
  const auto ticks = [this](int64_t us) { return static_cast<raft::Ticks>(us / options_.tick_us); };
  if (!raft_->IsLeader()) {
    const std::optional<NodeId> leader = raft_->leader();
    if (!leader) return;
    const auto sign = batched_heartbeats->FromLeader(options_.group, *leader, raft_->term());
    if (sign) raft_->HeardLeader(ticks(sign->at_us));
    return;
  }
  for (const NodeId peer : raft_->membership().Members()) {
    const auto sign =
        batched_heartbeats->FromFollower(options_.group, peer, raft_->term(), raft_->commit());
    if (sign) raft_->HeardFollower(peer, ticks(sign->at_us));
  }
}

/// Whether the batched heartbeats go on saying all that this replica waits for.
bool Replica::MayRest() const {
  const BatchedHeartbeats* batched_heartbeats = context_.batched_heartbeats;
  if (batched_heartbeats == nullptr || !raft_->WaitsForSignsOnly()) return false;
  const auto is_fresh = [](const std::optional<HeartbeatSign>& sign) {
    return sign && sign->fresh;
  };
  if (!raft_->IsLeader()) {
    return is_fresh(
        batched_heartbeats->FromLeader(options_.group, *raft_->leader(), raft_->term()));
  }
  const std::vector<NodeId> members = raft_->membership().Members();
  return std::all_of(members.begin(), members.end(), [&](NodeId node) {
    return node == options_.raft.self || is_fresh(batched_heartbeats->FromFollower(
                                             options_.group, node, raft_->term(), raft_->commit()));
  });
}

/// While a node is down no group with a replica there can rest. So that thousands of heartbeats for
/// it neither occupy the shard nor flood it when it returns, idle leaders take turns. A voter that
/// returns need not wait for that: its pre-vote wakes the leader. nullopt: the usual pace.
std::optional<raft::Ticks> Replica::NextSlowHeartbeat() const {
  const BatchedHeartbeats* batched = context_.batched_heartbeats;
  if (batched == nullptr || context_.elections == nullptr || options_.group == kControllerGroup) {
    return std::nullopt;
  }
  const size_t windows = batched->member_count() / context_.elections->limit();
  const raft::Ticks stride = std::min<raft::Ticks>(2 * windows, kMaxHeartbeatStride);
  if (windows < 2 || !raft_->WaitsForSignsAndAbsentPeers()) return std::nullopt;
  bool fresh = true;  // then it is woken when an active peer falls silent
  raft_->VisitPeers([&](const raft::PeerStatus& peer) {
    if (!peer.recently_active) return;
    const auto sign =
        batched->FromFollower(options_.group, peer.node, raft_->term(), raft_->commit());
    fresh = fresh && sign && sign->fresh;
  });
  if (!fresh) return std::nullopt;
  const raft::Ticks beat = NowTicks() / options_.raft.heartbeat_ticks;
  const raft::Ticks phase = Random(options_.group.value()).Below(stride);
  return (beat + stride - (beat + phase) % stride) * options_.raft.heartbeat_ticks;
}

/// A leader that does not rest has its heartbeats to look at; one that rests has heard from every
/// follower that it holds everything.
void Replica::WatchLag() {
  if (!IsReadyLeader()) return lag_.Forget();
  const int64_t now_us = context_.executor.NowUs();
  if (!resting_ && !lag_.IsDue(now_us)) return;
  std::vector<LagWatch::Follower> followers;
  raft_->VisitPeers([&followers](const raft::PeerStatus& peer) {
    followers.push_back({.node = peer.node, .match = peer.match, .voter = peer.voter});
  });
  const bool changed = resting_ ? lag_.AllHoldAll(followers)
                                : lag_.Look(now_us, raft_->term(), raft_->last(), followers);
  if (changed) observer_.OnLagging(options_.group, raft_->term(), lag_.lagging());
}

void Replica::OnHeartbeatChange() {
  if ((!resting_ && !slow_heartbeat_) || phase_ != Phase::kRunning) return;
  // The first batch of a peer that returns concerns all groups: they must not all call it at once.
  if (slow_heartbeat_ && NextSlowHeartbeat()) return;
  resting_ = false;
  LookAround();
}

void Replica::NoteHeartbeatState() {
  if (context_.batched_heartbeats == nullptr) return;
  const raft::Index index = raft_->IsLeader() ? raft_->membership_index() : raft_->commit();
  const raft::RoleChange role{role_.role, raft_->term(), raft_->leader()};
  if (role == told_role_ && index == told_index_) return;
  if (!role.leader && !told_role_.leader) return;  // nothing is said of an election
  const bool is_rare = role != told_role_ || told_index_ == 0;
  told_role_ = role;
  told_index_ = index;
  if (is_rare) return context_.batched_heartbeats->TakeHeartbeatState(options_.group);
  context_.batched_heartbeats->NoteChange(options_.group);
}

/// A replica that is being repaired says nothing in bulk: its leader must hear of its loss.
HeartbeatState Replica::CurrentHeartbeatState() const {
  if (phase_ != Phase::kRunning || repairing_) return {};
  if (!raft_->IsLeader()) {
    if (!raft_->leader()) return {};
    return {HeartbeatState::Kind::kFollows, raft_->term(), {*raft_->leader()}, raft_->commit()};
  }
  HeartbeatState heartbeat_state{HeartbeatState::Kind::kLeads, raft_->term(),
                                 raft_->membership().Members(), 0};
  std::erase(heartbeat_state.peers, options_.raft.self);
  return heartbeat_state;
}

}  // namespace jangada::server
