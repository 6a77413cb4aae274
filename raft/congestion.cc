// What a replica does when the link to a peer is congested. It waits for an answer that cannot have
// come yet, and repeats a request that the shell had no room for. Both change only when elections
// begin and when leaders step down, on which Raft's safety does not depend.
#include <algorithm>

#include "raft/raft.h"

namespace jangada::raft {
namespace {

/// After a replica was last heard, a heartbeat leaves for it, or from it, within so many intervals.
constexpr Ticks kNextHeartbeatIntervals = 3;

}  // namespace

void Raft::ExcuseSilence(NodeId node, Ticks at, Ticks delivered) {
  const auto is_answer_queued = [&](Ticks waits_since) {
    return delivered < waits_since + (kNextHeartbeatIntervals * options_.heartbeat_ticks);
  };
  auto* follower = std::get_if<FollowerState>(&role_);
  if (PeerState* peer = PeerOf(node)) {
    if (is_answer_queued(peer->progress.heard_at())) {
      peer->excused_at = std::max(peer->excused_at, at);
    }
  } else if (follower != nullptr && follower->leader == node) {
    if (is_answer_queued(follower->heard_at)) {
      follower->excused_at = std::max(follower->excused_at, at);
      election_deadline_ = std::max(election_deadline_, at + election_timeout_);
    }
  } else if (AwaitsElectionResultFrom(node) && is_answer_queued(hard_state_set_at_)) {
    election_deadline_ = std::max(election_deadline_, at + election_timeout_);
  }
  CheckInvariants();
}

/// A candidate waits for the missing votes, and a voter for the candidate that it has chosen.
bool Raft::AwaitsElectionResultFrom(NodeId node) const {
  if (const auto* candidate = std::get_if<CandidateState>(&role_)) {
    return membership().IsVoter(node) && !candidate->votes.contains(node);
  }
  const auto* follower = std::get_if<FollowerState>(&role_);
  return follower != nullptr && !follower->leader.has_value() && hard_state_.vote == node &&
         suspect_ != node;
}

bool Raft::Resend(NodeId node) {
  const auto is_request = [node](const Message& message) {
    const auto* vote = std::get_if<VoteRequest>(&message.body);
    return message.to == node &&
           (std::holds_alternative<Heartbeat>(message.body) || (vote != nullptr && vote->pre_vote));
  };
  // The last Tick may have made one. A second would have to wait for the shell's room again.
  if (std::ranges::any_of(next_.messages, is_request)) return true;
  const size_t before = next_.messages.size();
  if (PeerState* peer = PeerOf(node)) {
    if (NeedsHeartbeat(*peer)) SendHeartbeat(node, *peer, leading()->reads.newest());
  } else if (const auto* pre_candidate = std::get_if<PreCandidateState>(&role_)) {
    if (membership().IsVoter(node) && !pre_candidate->votes.contains(node)) RequestPreVote(node);
  }
  CheckInvariants();
  return next_.messages.size() > before;
}

}  // namespace jangada::raft
