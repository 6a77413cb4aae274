// A leader replicates: it sends each follower the entries that the core ordered, from memory or
// from the store, or a checkpoint if they are trimmed. The core's side is raft/replication.cc.
#include <algorithm>

#include "base/log.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

/// Of one order while much waits to leave for its follower.
constexpr size_t kCongestedOrderBytes = 64 << 10;

}  // namespace

void Replica::LimitCopyRate(int64_t bytes_per_second, int64_t lease_us) {
  copy_throttle_.Limit(bytes_per_second, context_.executor.NowUs(), lease_us);
}

void Replica::ReplicateEntries(const raft::Replicate& order) {
  const raft::IndexRange range{order.first, order.last};
  if (range.empty()) return SendEntries(order, {});
  size_t max_bytes = order.max_bytes;
  if (context_.transport.IsCongested(order.to)) {
    // Who has megabytes under way leaves the line to those who have little to say.
    if (order.follows_unanswered) return raft_->OnSent(order.to, order.first - 1, 0);
    max_bytes = std::min(max_bytes, kCongestedOrderBytes);
  }
  // Never a voter: acknowledgements may be waiting for it.
  if (const int64_t now_us = context_.executor.NowUs();
      copy_throttle_.IsActive(now_us) && !raft_->status().membership.membership.IsVoter(order.to)) {
    const size_t allowed = copy_throttle_.Allowance(order.to, now_us, counters_.appended_bytes);
    if (allowed == 0) return raft_->OnSent(order.to, order.first - 1, 0);
    max_bytes = std::min(max_bytes, allowed);
  }
  std::vector<raft::Entry> entries = log_.InMemory(range, max_bytes);
  if (!entries.empty()) return SendEntries(order, std::move(entries));
  log_.FromStore(range, max_bytes, InSession([this, order](Result<std::vector<raft::Entry>> read) {
                   if (phase_ != Phase::kRunning) return;
                   if (!read.ok() && read.error().code != ErrorCode::kNotFound) {
                     return OnStoreError(read.error());
                   }
                   Touch();
                   // In its own term a leader's log only grows, so what was read is what was
                   // ordered.
                   if (!raft_->IsLeader() || raft_->term() != order.term) return;
                   if (read.ok() && !read->empty()) {
                     SendEntries(order, std::move(*read));
                   } else {
                     raft_->OnSent(order.to, order.first - 1, 0);
                   }
                   ScheduleTurn();
                 }));
}

void Replica::SendEntries(const raft::Replicate& order, std::vector<raft::Entry> entries) {
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.size();
  const raft::Index last = entries.empty() ? order.first - 1 : entries.back().index;
  context_.transport.Send(
      options_.group, {.from = options_.raft.self,
                       .to = order.to,
                       .term = order.term,
                       .body = raft::AppendRequest{order.prev, std::move(entries), order.commit}});
  copy_throttle_.OnSent(order.to, bytes);
  raft_->OnSent(order.to, last, bytes);
}

void Replica::ReplicateCheckpoint(const raft::SendSnapshot& order) {
  context_.store.ReadCheckpoint(
      options_.group, context_.executor,
      InSession([this, order](const Result<storage::Checkpoint>& checkpoint) {
        if (phase_ != Phase::kRunning) return;
        Touch();
        if (!raft_->IsLeader() || raft_->term() != order.term) return;
        if (checkpoint.ok()) {
          SendCheckpoint(order, *checkpoint);
        } else {
          log::Warn("cannot read the checkpoint that a follower needs group={} to={} reason=\"{}\"",
                    options_.group.value(), order.to.value(), checkpoint.error().message);
          raft_->OnUnreachable(order.to);
          // What is in it is in memory too: the next try finds a new one.
          if (checkpoint.error().code == ErrorCode::kDataCorrupt) TakeCheckpoint({});
        }
        ScheduleTurn();
      }));
}

void Replica::SendCheckpoint(const raft::SendSnapshot& order,
                             const storage::Checkpoint& checkpoint) {
  const Result<CheckpointState> state = DecodeCheckpointState(checkpoint.state);
  if (!state.ok()) return OnStoreError(state.error());
  const storage::Checkpoint at_base = AtBase(checkpoint, *state);
  log::Info("sending a checkpoint group={} to={} log_begins_after={} applied_up_to={}",
            options_.group.value(), order.to.value(), at_base.meta.last.index,
            state->applied.index);
  context_.transport.Send(options_.group, {.from = options_.raft.self,
                                           .to = order.to,
                                           .term = order.term,
                                           .body = raft::InstallSnapshot{
                                               at_base.meta, storage::EncodeCheckpoint(at_base)}});
  raft_->OnSnapshotSent(order.to, at_base.meta.last.index);
  ++counters_.checkpoints_sent;
}

}  // namespace jangada::server
