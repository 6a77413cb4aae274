// MirrorFence: says whether a partition takes imports or producers' batches. The leader repeats the
// generation of its topic as a command in its log before it obeys it, and never obeys a lower one.
// So a leader with old metadata cannot undo a promotion or a demotion. On the partition's shard.
#pragma once

#include <cstdint>

#include "base/timer.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

class MirrorFence {
 public:
  explicit MirrorFence(const PartitionCore& core) : core_(core) {}

  /// For what is proposed next. The error is transient, and nothing may be proposed then.
  /// REQUIRES: the replica is the ready leader.
  Result<bool> IsMirror();

  /// The last command in the log, committed or not. REQUIRES: the replica is the ready leader.
  const MirrorCommand& proposed() const { return proposed_; }
  Status Propose(const MirrorCommand& command, Callback<Result<Proposed>> done = nullptr);

  void OnLeaderReady();
  void OnConfigChanged();
  void OnLeadershipLost() { retry_timer_.Cancel(); }

 private:
  const PartitionCore& core_;
  MirrorCommand proposed_;
  Timer retry_timer_{core_.executor()};
};

}  // namespace jangada::server
