#include "server/replication/replicator.h"

#include <algorithm>
#include <utility>

#include "base/log.h"

namespace jangada::server {
namespace {

/// Of one order while much waits to leave for its follower.
constexpr size_t kCongestedOrderBytes = 64 << 10;

}  // namespace

void Replicator::LimitCopyRate(int64_t bytes_per_second, int64_t lease_us) {
  copy_throttle_.Limit(bytes_per_second, core_.executor().NowUs(), lease_us);
}

void Replicator::ReplicateEntries(const raft::Replicate& order) {
  raft::IndexRange range{order.first, order.last};
  if (range.empty()) return SendEntries(order, {});
  size_t max_bytes = order.max_bytes;
  if (core_.context().transport.IsCongested(order.to)) {
    // The connection is congested: send less, so that other groups' small appends get through.
    if (order.follows_unanswered) return core_->OnSent(order.to, order.first - 1, 0);
    max_bytes = std::min(max_bytes, kCongestedOrderBytes);
  }
  // Never a voter: acknowledgements may be waiting for it.
  if (const int64_t now_us = core_.executor().NowUs();
      copy_throttle_.IsActive(now_us) && !core_->status().membership.membership.IsVoter(order.to)) {
    const size_t allowed =
        copy_throttle_.Allowance(order.to, now_us, core_.counters().appended_bytes);
    if (allowed == 0) return core_->OnSent(order.to, order.first - 1, 0);
    max_bytes = std::min(max_bytes, allowed);
  }
  std::vector<raft::Entry> entries = log_.InMemory(range, max_bytes);
  if (!entries.empty()) return SendEntries(order, std::move(entries));
  // The core's window counts indices, and one gap may have more than that.
  if (cleaning_.promised() > 0) {
    range.last = std::max(range.last, std::min(checkpointer_.covered(), core_->last()));
  }
  log_.FromStore(range, max_bytes,
                 core_.InSession([this, order](Result<std::vector<raft::Entry>> read) {
                   if (!core_.running()) return;
                   if (!read.ok() && read.error().code != ErrorCode::kNotFound) {
                     driver_.OnStoreError(read.error());
                     if (!core_.running()) return;
                   }
                   driver_.Touch();
                   // In its own term a leader's log only grows, so what was read is what was
                   // ordered.
                   if (!core_->IsLeader() || core_->term() != order.term) return;
                   if (read.ok() && !read->empty()) {
                     SendEntries(order, std::move(*read));
                   } else {
                     core_->OnSent(order.to, order.first - 1, 0);
                   }
                   driver_.ScheduleTurn();
                 }));
}

void Replicator::SendEntries(const raft::Replicate& order, std::vector<raft::Entry> entries) {
  if (!entries.empty() && cleaning_.MustWithhold(entries.front())) {
    return core_->OnSent(order.to, order.first - 1, 0);
  }
  Bytes checkpoint = copies_.CheckpointFor(entries);
  size_t bytes = checkpoint.size();
  for (const raft::Entry& entry : entries) bytes += entry.size();
  const raft::Index last = entries.empty() ? order.first - 1 : entries.back().index;
  core_.context().transport.Send(
      core_.group(), {.from = core_.options().raft.self,
                      .to = order.to,
                      .term = order.term,
                      .body = raft::AppendRequest{order.prev, std::move(entries), order.commit,
                                                  std::move(checkpoint)}});
  copy_throttle_.OnSent(order.to, bytes);
  core_->OnSent(order.to, last, bytes);
}

void Replicator::ReplicateCheckpoint(const raft::SendSnapshot& order) {
  core_.context().store.ReadCheckpoint(
      core_.group(), core_.executor(),
      core_.InSession([this, order](const Result<storage::Checkpoint>& checkpoint) {
        if (!core_.running()) return;
        driver_.Touch();
        if (!core_->IsLeader() || core_->term() != order.term) return;
        if (checkpoint.ok()) {
          SendCheckpoint(order, *checkpoint);
        } else {
          log::Warn("cannot read the checkpoint that a follower needs group={} to={} reason=\"{}\"",
                    core_.group().value(), order.to.value(), checkpoint.error().message);
          core_->OnUnreachable(order.to);
          // What is in it is in memory too: the next try finds a new one.
          if (checkpoint.error().code == ErrorCode::kDataCorrupt) checkpointer_.Take({});
        }
        driver_.ScheduleTurn();
      }));
}

void Replicator::SendCheckpoint(const raft::SendSnapshot& order,
                                const storage::Checkpoint& checkpoint) {
  const Result<CheckpointState> state = DecodeCheckpointState(checkpoint.state);
  if (!state.ok()) {  // what is in it is in memory too: the next try finds a new one
    core_->OnUnreachable(order.to);
    return checkpointer_.Take({});
  }
  const storage::Checkpoint at_base = AtBase(checkpoint, *state);
  log::Info("sending a checkpoint group={} to={} log_begins_after={} applied_up_to={}",
            core_.group().value(), order.to.value(), at_base.meta.last.index, state->applied.index);
  core_.context().transport.Send(
      core_.group(),
      {.from = core_.options().raft.self,
       .to = order.to,
       .term = order.term,
       .body = raft::InstallSnapshot{at_base.meta, storage::EncodeCheckpoint(at_base)}});
  core_->OnSnapshotSent(order.to, at_base.meta.last.index);
  ++core_.counters().checkpoints_sent;
}

/// A leader that does not rest has its heartbeats to look at; one that rests has heard from every
/// follower that it holds everything.
bool Replicator::WatchLag(bool resting) {
  const int64_t now_us = core_.executor().NowUs();
  if (!resting && !lag_.IsDue(now_us)) return false;
  std::vector<LagWatch::Follower> followers;
  core_->VisitPeers([&followers](const raft::PeerStatus& peer) {
    followers.push_back({.node = peer.node, .match = peer.match, .voter = peer.voter});
  });
  return resting ? lag_.AllHoldAll(followers)
                 : lag_.Look(now_us, core_->term(), core_->last(), followers);
}

}  // namespace jangada::server
