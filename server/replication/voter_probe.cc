#include "server/replication/voter_probe.h"

#include <algorithm>
#include <utility>

namespace jangada::server {

void VoterProbe::Start(raft::Raft& core, std::vector<NodeId> voters, int64_t timeout_us,
                       Callback<Status> done) {
  if (probe_) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      "a membership change is under way; try again when it is done"});
  }
  const Result<uint64_t> read_id = core.ReadIndex();
  if (!read_id.ok()) return done(read_id.error());
  probe_ = Probe{.voters = std::move(voters), .read_id = *read_id, .done = std::move(done)};
  timer_.Start(timeout_us, [this] {
    Finish(Error{ErrorCode::kUnavailable,
                 "no majority of the new voters answers; start the nodes that are down"});
  });
  OnMessage(core);  // the leader alone may be that majority
}

void VoterProbe::OnMessage(const raft::Raft& core) {
  if (!probe_ || !core.IsLeader()) return;
  const std::vector<NodeId>& voters = probe_->voters;
  auto answered = std::ranges::count(voters, core.leader());
  core.VisitPeers([&, read_id = probe_->read_id](const raft::PeerStatus& peer) {
    if (peer.read_acknowledged >= read_id) answered += std::ranges::count(voters, peer.node);
  });
  if (2 * answered > std::ssize(voters)) Finish(Status());
}

void VoterProbe::Finish(const Status& outcome) {
  std::optional<Probe> probe = std::exchange(probe_, std::nullopt);
  if (!probe) return;
  timer_.Cancel();
  probe->done(outcome);
}

}  // namespace jangada::server
