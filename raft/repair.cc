// The return of a damaged replica: one that lost entries which it had acknowledged, and perhaps its
// term and vote as well. It follows, and every answer names the loss.
// Its leader forgets what the replica had matched and appends an entry at that moment: once that
// entry is committed and held there, everything that was ever committed is, and the leader says so.
//
// Where votes may be forgotten, the replica may have helped to elect a later leader, of which this
// one has not heard, and be misled now into committing with an older one. So until that entry is
// committed, and to commit it, it takes so many replicas that forgot nothing that no majority is
// without one of them, in either half of a joint configuration. They took that entry, the mark, in
// this leader's term and after the loss, so no later term had a leader before the loss. A candidate
// of a later term that got the forgotten vote asked for it before the mark existed. It lacks the
// mark and needs the vote of one that has it, so it can't win, however late its messages arrive.
// So the replica may vote again in such a term, and only the vote of this leader's term is used up.
//
// The argument needs a grant to be counted by the campaign that asked for it. A candidate that
// forgot its own term can campaign in it again, now with the mark, and a grant to its former self
// may still arrive. So a grant repeats the last position of its request, which the mark has
// changed.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/quorum.h"
#include "raft/raft.h"

namespace jangada::raft {

// ---- the replica ----

/// A vote of this term may be forgotten, so it counts as given: to this leader, who needs it no
/// more. A forgotten vote of a later term elects nobody now that the mark is committed.
void Raft::EndRepair(const FollowerState& follower) {
  loss_ = {};
  next_.repaired = true;
  repair_ends_with_ = last_ready_number_ + 1;
  const auto vote = hard_state_.vote.has_value() ? hard_state_.vote : follower.leader;
  SetHardState({hard_state_.term, vote});
  ResetElectionTimer();
}

/// A replica whose positions are intact still votes with its whole log: it has lost no promise,
/// only bytes that a peer can give back (Alagappan et al., FAST 2018).
void Raft::SetFirstDamaged(Index index) {
  if (std::exchange(first_damaged_, index) == index) return;
  AfterFollowerPersist();
  MaybeCommit();
  CheckInvariants();
}

Index Raft::SoundIndex() const {
  if (first_damaged_ == 0) return log_.durable();
  return std::min(log_.durable(), std::max(first_damaged_ - 1, log_.commit()));
}

// ---- its leader ----

/// Every answer of a peer passes here. `next`: where its log, by this answer, may go on. False: the
/// answer was given before the loss, so nothing that it says is true any more.
bool Raft::LearnOfLoss(PeerState& peer, const Loss& loss, Index next) {
  if (loss.id == peer.loss.id) return true;
  if (loss.id == 0) {
    peer.answered_repaired = peer.told_repaired;
    return peer.told_repaired;
  }
  peer.progress.Repair(std::min(next, log_.last().index + 1));
  peer.loss = loss;
  peer.told_repaired = peer.answered_repaired = false;
  peer.repaired_at = AppendMark().index;
  return true;
}

/// The voters that the group began with stand in no entry, and may be written nowhere at the peer:
/// then the mark itself names them.
Position Raft::AppendMark() {
  if (memberships_.InForce().index == 0) return AppendMembership(membership());
  return AppendEntry({.term = hard_state_.term, .type = EntryType::kNoop});
}

/// What the next heartbeat says of the peer's loss.
uint64_t Raft::TellIfRepaired(PeerState& peer) {
  if (peer.loss.id == 0) return 0;
  peer.told_repaired |= std::min(peer.progress.match(), log_.commit()) >= peer.repaired_at;
  return peer.told_repaired ? peer.loss.id : 0;
}

bool Raft::MayHaveForgottenVotes(const PeerState& peer) const {
  return peer.loss.forgot_votes && log_.commit() < peer.repaired_at;
}

/// The greatest index that has so many synced copies that it may be committed.
Index Raft::ReachedByQuorum() const {
  const LeaderState& leader = *leading();
  const auto copied = [&](NodeId node) {
    return node == options_.self ? SoundIndex() : leader.peers.at(node).progress.match();
  };
  const Index reached = QuorumValue(membership(), copied);
  const bool votes_forgotten =
      std::any_of(leader.peers.begin(), leader.peers.end(),
                  [this](const auto& entry) { return MayHaveForgottenVotes(entry.second); });
  if (!votes_forgotten) return reached;
  return std::min<Index>(reached, BlockingValue(membership(), [&](NodeId node) {
                           const bool counts = node == options_.self ||
                                               !MayHaveForgottenVotes(leader.peers.at(node));
                           return counts ? copied(node) : 0;
                         }));
}

}  // namespace jangada::raft
