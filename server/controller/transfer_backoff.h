// TransferBackoff: the pauses between transfers of a group's leadership to the same node. A group
// takes no writes during a transfer, and one that fails lasts an election timeout or ends in an
// election. Without pauses, a target on a bad network link would keep the group unavailable most of
// the time. Holds one entry for each replica at most. Time is an argument; owned by one executor.
#pragma once

#include <cstdint>
#include <map>

#include "base/backoff.h"
#include "base/ids.h"
#include "base/log_rate_limiter.h"
#include "raft/ready.h"

namespace jangada::server {

class TransferBackoff {
 public:
  /// Counted from the start of a transfer, and again from an election that follows it.
  static constexpr int64_t kFirstPauseUs = 1'000'000;
  static constexpr int64_t kLongestPauseUs = 16'000'000;
  /// A transfer has also failed if the group loses its new leader within this time.
  static constexpr int64_t kProbationUs = 60'000'000;

  /// Whether a transfer may begin now. If so, it counts as failed until its target is seen to lead.
  bool TryBegin(GroupId group, NodeId to, int64_t now_us);
  /// The role of this node's replica, or the leader that it knows, has changed.
  void OnRoleChange(GroupId group, const raft::RoleChange& change, int64_t now_us);
  void Forget(GroupId group) { transfers_.erase(group); }

 private:
  struct Transfer {
    NodeId to;
    Backoff backoff{kFirstPauseUs, kLongestPauseUs};
    int64_t began_us = 0;
    int64_t retry_at_us = 0;
    bool has_succeeded = false;
  };

  std::map<GroupId, Transfer> transfers_;
  LogRateLimiter retries_;  // by target, since a bad link fails the transfers of all its groups
};

}  // namespace jangada::server
