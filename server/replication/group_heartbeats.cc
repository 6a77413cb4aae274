#include "server/replication/group_heartbeats.h"

#include <algorithm>
#include <vector>

#include "base/random.h"
#include "server/replication/election_queue.h"

namespace jangada::server {
namespace {

/// Per heartbeat interval, a shard calls an absent peer for half as many groups as may hold an
/// election, since nothing tells how many the peer can take; but for each within so many intervals.
constexpr raft::Ticks kMaxHeartbeatStride = 100;

}  // namespace

void GroupHeartbeats::Join() {
  reported_role_ = {};
  if (batched_ != nullptr) batched_->Join(core_.group(), *this);
}

void GroupHeartbeats::Leave() {
  if (batched_ != nullptr) batched_->Leave(core_.group(), *this);
}

void GroupHeartbeats::NoteChange() {
  if (batched_ != nullptr) batched_->NoteChange(core_.group());
}

void GroupHeartbeats::ChoosePace() {
  resting_ = MayRest();
  slow_heartbeat_ = resting_ ? std::nullopt : NextSlowHeartbeat();
}

/// What the batched heartbeats said since the core was last called.
void GroupHeartbeats::HearHeartbeats() const {
  if (batched_ == nullptr || !core_.running() || batched_->heard() == heard_) return;
  heard_ = batched_->heard();
  if (const std::optional<NodeId> leader = core_->leader(); leader && !core_->IsLeader()) {
    const auto sign = batched_->FromLeader(core_.group(), *leader, core_->term());
    if (sign) core_->HeardLeader(core_.TicksOf(sign->at_us));
    if (!sign) HearBacklog(*leader);
    return;
  }
  for (const NodeId peer : core_->membership().Members()) {
    const auto sign = batched_->FromFollower(core_.group(), peer, core_->term(), core_->commit());
    if (sign) core_->HeardFollower(peer, core_.TicksOf(sign->at_us));
    if (!sign) HearBacklog(peer);
  }
}

void GroupHeartbeats::HearBacklog(NodeId peer) const {
  const std::optional<LateAcknowledgement> late = batched_->Backlog(core_.group(), peer);
  if (!late) return;
  core_->ExcuseSilence(peer, core_.TicksOf(late->at_us), core_.TicksOf(late->delivered_us));
}

/// The controller never waits behind the partitions.
bool GroupHeartbeats::MaySend(const raft::Message& message) {
  if (batched_ == nullptr || core_.group() == kControllerGroup) return true;
  if (std::holds_alternative<raft::Heartbeat>(message.body)) {
    return batched_->Admit(core_.group(), message.to, SendWindow::kHeartbeatCost);
  }
  const auto* request = std::get_if<raft::VoteRequest>(&message.body);
  return request == nullptr || !request->pre_vote ||
         batched_->Admit(core_.group(), message.to, SendWindow::kPreVoteCost);
}

size_t GroupHeartbeats::OnTurnToSend(NodeId peer) {
  if (!core_.running()) return 0;
  driver_.Touch();
  const bool is_needed = core_->Resend(peer);
  if (core_->HasReady()) driver_.ScheduleTurn();
  if (!is_needed) return 0;
  return core_->IsLeader() ? SendWindow::kHeartbeatCost : SendWindow::kPreVoteCost;
}

/// Whether the batched heartbeats go on saying all that this replica waits for.
bool GroupHeartbeats::MayRest() const {
  if (batched_ == nullptr || !core_->WaitsForSignsOnly()) return false;
  const auto is_fresh = [](const std::optional<HeartbeatSign>& sign) {
    return sign && sign->fresh;
  };
  if (!core_->IsLeader()) {
    return is_fresh(batched_->FromLeader(core_.group(), *core_->leader(), core_->term()));
  }
  const std::vector<NodeId> members = core_->membership().Members();
  return std::all_of(members.begin(), members.end(), [&](NodeId node) {
    return node == core_.options().raft.self ||
           is_fresh(batched_->FromFollower(core_.group(), node, core_->term(), core_->commit()));
  });
}

/// While a node is down no group with a replica there can rest. So that thousands of heartbeats for
/// it neither occupy the shard nor flood it when it returns, idle leaders take turns. A voter that
/// returns need not wait for that: its pre-vote wakes the leader. nullopt: the usual pace.
std::optional<raft::Ticks> GroupHeartbeats::NextSlowHeartbeat() const {
  if (batched_ == nullptr || core_.context().elections == nullptr ||
      core_.group() == kControllerGroup) {
    return std::nullopt;
  }
  const size_t windows = batched_->member_count() / core_.context().elections->limit();
  const raft::Ticks stride = std::min<raft::Ticks>(2 * windows, kMaxHeartbeatStride);
  if (windows < 2 || !core_->WaitsForSignsAndAbsentPeers()) return std::nullopt;
  bool fresh = true;  // then it is woken when an active peer falls silent
  core_->VisitPeers([&](const raft::PeerStatus& peer) {
    if (!peer.recently_active) return;
    const auto sign =
        batched_->FromFollower(core_.group(), peer.node, core_->term(), core_->commit());
    fresh = fresh && sign && sign->fresh;
  });
  if (!fresh) return std::nullopt;
  const raft::Ticks beat = core_.NowTicks() / core_.options().raft.heartbeat_ticks;
  const raft::Ticks phase = Random(core_.group().value()).Below(stride);
  return (beat + stride - (beat + phase) % stride) * core_.options().raft.heartbeat_ticks;
}

void GroupHeartbeats::OnHeartbeatChange() {
  if ((!resting_ && !slow_heartbeat_) || !core_.running()) return;
  // The first batch of a peer that returns concerns all groups: they must not all call it at once.
  if (slow_heartbeat_ && NextSlowHeartbeat()) return;
  resting_ = false;
  driver_.LookAround();
}

void GroupHeartbeats::ReportState(raft::Role own_role) {
  if (batched_ == nullptr) return;
  const raft::Index index = core_->IsLeader() ? core_->membership_index() : core_->commit();
  const raft::RoleChange role{own_role, core_->term(), core_->leader()};
  if (role == reported_role_ && index == reported_index_) return;
  if (!role.leader && !reported_role_.leader) return;  // nothing is said of an election
  const bool is_rare = role != reported_role_ || reported_index_ == 0;
  reported_role_ = role;
  reported_index_ = index;
  if (is_rare) return batched_->TakeHeartbeatState(core_.group());
  batched_->NoteChange(core_.group());
}

/// A replica that is being repaired says nothing in bulk: its leader must hear of its loss.
HeartbeatState GroupHeartbeats::CurrentHeartbeatState() const {
  if (!core_.running() || core_.repairing() || core_->IsEndingRepair()) return {};
  if (!core_->IsLeader()) {
    if (!core_->leader()) return {};
    return {HeartbeatState::Kind::kFollows, core_->term(), {*core_->leader()}, core_->commit()};
  }
  HeartbeatState heartbeat_state{HeartbeatState::Kind::kLeads, core_->term(),
                                 core_->membership().Members(), 0};
  std::erase(heartbeat_state.peers, core_.options().raft.self);
  return heartbeat_state;
}

}  // namespace jangada::server
