// AbortFinder: finds the aborted transactions that reach into a range of a partition's offsets. A
// leader has the last ones in memory; all others come from the store. On the partition's shard.
#pragma once

#include <cstdint>
#include <vector>

#include "base/callback.h"
#include "server/partition/partition_core.h"
#include "server/partition/recent_aborts.h"

namespace jangada::server {

class AbortFinder {
 public:
  using Done = Callback<Result<std::vector<storage::AbortedTransaction>>>;

  explicit AbortFinder(const PartitionCore& core)
      : core_(core), recent_aborts_(core.options().max_recent_aborts) {}

  /// As LogStore::ReadAborted; `done` may outlive the partition.
  /// REQUIRES: this replica serves, and `end_offset` is at most the last stable offset.
  void Find(int64_t offset, int64_t end_offset, Done done) const;

  void OnBatchApplied(const raft::Entry& entry);
  void OnLeaderReady();
  void OnLeadershipLost();

 private:
  // Constant after construction.
  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();

  RecentAborts recent_aborts_;
};

}  // namespace jangada::server
