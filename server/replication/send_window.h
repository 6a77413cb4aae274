// SendWindow: congestion control for the requests that Raft repeats on a timer, heartbeats and
// pre-votes, on one lane to one peer. All other messages follow from an answer or from a client.
// Thousands of groups can repeat these two faster than a link carries them. Then no answer comes in
// time, no group comes to rest, and the overload outlasts its cause.
//
// The sender cannot see that backlog, since it lies in sockets and routers. But the batched
// heartbeats take the same connection, and the peer acknowledges their rounds, and so all that was
// sent before. While acknowledgements are overdue, the window halves in each round. Otherwise it
// grows, so on a link that keeps up it limits nothing.
//
// A request that does not fit is dropped, and its group waits in line for a turn to make a fresh
// one. So the line has at most one entry for each group, and no stale message is ever sent.
// Time is an argument; owned by a shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <unordered_set>

#include "base/compact_queue.h"
#include "base/ids.h"

namespace jangada::server {

class SendWindow {
 public:
  /// The units of the window. A granted pre-vote is followed by the messages of a whole election.
  static constexpr size_t kHeartbeatCost = 1;
  static constexpr size_t kPreVoteCost = 4;

  struct Limits {
    /// So much may leave in each round while the peer acknowledges nothing: a peer that has just
    /// started sends no batches until it has a leader or leads.
    size_t probe = 0;
    /// An acknowledgement that takes longer is overdue.
    int64_t patience_us = 0;
  };
  /// Asks a group for a fresh request. Returns its cost, or 0 if the group needs none any more.
  using Resend = std::function<size_t(GroupId)>;

  /// Whether the request may leave. If not, the group is in line.
  bool Admit(GroupId group, size_t cost, int64_t now_us);
  /// Once an interval. An acknowledgement of `round` covers all that was admitted so far.
  void EndRound(uint64_t round, int64_t now_us, const Limits& limits, const Resend& resend);
  void OnAcknowledged(uint64_t round);

  /// The requests that groups made before this time, or fresh ones in their place, have arrived.
  int64_t delivered_us() const { return delivered_us_; }
  /// No group has made a request in this round, and none waits.
  bool IsIdle() const { return sent_ == 0 && line_.empty(); }

 private:
  static constexpr size_t kLargestWindow = size_t{1} << 20U;

  struct Round {
    uint64_t number = 0;
    int64_t ended_us = 0;
    int64_t covers_us = 0;  // becomes delivered_us_
    size_t cost = 0;
  };
  struct Waiting {
    GroupId group;
    int64_t since_us = 0;
  };

  bool HasRoom() const { return in_flight_ < window_ || sent_ < probe_; }
  void Charge(size_t cost);
  void Resize(int64_t now_us, const Limits& limits);

  // 1. in_flight_ is sent_ plus the costs of unacknowledged_. 2. in_line_ has the groups of line_.
  size_t window_ = kLargestWindow;
  size_t in_flight_ = 0;
  size_t sent_ = 0;   // in this round
  size_t probe_ = 0;  // what may leave in this round although the window is full
  int rounds_without_acknowledgement_ = 0;
  int64_t delivered_us_ = 0;
  CompactQueue<Round> unacknowledged_;
  CompactQueue<Waiting> line_;
  std::unordered_set<GroupId> in_line_;
  std::unordered_set<GroupId> prepaid_;  // had their turn in this round; the request is on its way
};

}  // namespace jangada::server
