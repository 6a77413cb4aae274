// LostBatches: the batches of which no replica has a sound copy. They are repaired from the backup
// if that has them, or else given up. Only an operator orders that, and the decision is replicated.
// Their offsets stay, in empty batches, so that readers and new replicas get past them. On the
// partition's shard.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

class LostBatches {
 public:
  explicit LostBatches(const PartitionCore& core) : core_(core) {}
  LostBatches(const LostBatches&) = delete;
  LostBatches& operator=(const LostBatches&) = delete;

  /// See Partition::RepairLost.
  void Repair(std::vector<raft::Entry> copies, int64_t cleaned, Callback<Status> done);
  /// See Partition::OnBucketSearched.
  void OnBucketSearched(std::set<raft::Index> lost) { searched_ = std::move(lost); }
  /// See Partition::GiveUpLost.
  void GiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  /// Every replica replaces the batches when it applies the command.
  void OnGivenUp(const GiveUpCommand& command);

 private:
  bool IsCleanEnough(const raft::Entry& copy, int64_t cleaned) const;
  bool MayBeInBucket(const storage::DamagedEntry& lost) const;
  /// GiveUp, once the store has done the writes before: the answer promises readable offsets.
  void GiveUpBehindWrites(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  /// At an offset that cannot be read. See lost_markers.h.
  void RebuildOrGiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  void ProposeGiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done);
  /// A replica that applies placeholders misses the commands that they stand for. Those whose
  /// effect lasts are written again.
  void RepeatDecisions(Callback<Status> done);

  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  Replica& replica_ = core_.replica();
  std::set<raft::Index> searched_;
};

}  // namespace jangada::server
