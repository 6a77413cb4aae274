// GroupHeartbeats: one replica's side of its shard's BatchedHeartbeats. It reports the replica's
// state to them, passes on to the core what peers report, and decides whether the replica may rest
// without a timer. It has no rule of Raft: the core knows what a sign of life is worth (raft.h,
// "signs of life"). A part of Replica, on the group's shard.
#pragma once

#include <cstdint>
#include <optional>

#include "server/replication/batched_heartbeats.h"
#include "server/replication/replica_core.h"

namespace jangada::server {

class GroupHeartbeats final : public HeartbeatMember {
 public:
  GroupHeartbeats(ReplicaCore& core, ReplicaDriver& driver)
      : core_(core), driver_(driver), batched_(core.context().batched_heartbeats) {}
  ~GroupHeartbeats() override { Leave(); }
  GroupHeartbeats(const GroupHeartbeats&) = delete;
  GroupHeartbeats& operator=(const GroupHeartbeats&) = delete;

  void Join();
  void Leave();
  /// At the end of a turn: reports the role, term, leader and index if they changed.
  void ReportState(raft::Role own_role);
  /// The state changed in a way that ReportState does not see.
  void NoteChange();

  /// Decides resting() and slow_heartbeat() again. REQUIRES: the core runs.
  void ChoosePace();
  /// The core needs no timer: the batched heartbeats speak for the group.
  bool resting() const { return resting_; }
  /// The next heartbeat of a leader that would rest but for absent peers.
  std::optional<raft::Ticks> slow_heartbeat() const { return slow_heartbeat_; }

  /// False: the message must be dropped, since the link to its receiver is congested. The core is
  /// asked for a fresh one later.
  bool MaySend(const raft::Message& message);

  HeartbeatState CurrentHeartbeatState() const override;
  void HearHeartbeats() const override;
  void OnHeartbeatChange() override;
  size_t OnTurnToSend(NodeId peer) override;

 private:
  void HearBacklog(NodeId peer) const;
  bool MayRest() const;
  std::optional<raft::Ticks> NextSlowHeartbeat() const;

  ReplicaCore& core_;
  ReplicaDriver& driver_;
  BatchedHeartbeats* const batched_;  // null: the group sends its own heartbeats

  raft::RoleChange reported_role_;
  raft::Index reported_index_ = 0;  // the leader's membership index, or a follower's commit index
  mutable uint64_t heard_ = 0;      // BatchedHeartbeats::heard() when the core last learned of them
  bool resting_ = false;
  std::optional<raft::Ticks> slow_heartbeat_;
};

}  // namespace jangada::server
