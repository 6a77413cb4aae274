// LocalTrimmer: the leader's decision that uploaded records of a tiered topic leave the disks, by
// local.retention.ms and local.retention.bytes. Whole chunks go. On the partition's shard.
#pragma once

#include <cstdint>

#include "base/busy_mark.h"
#include "base/steps.h"
#include "server/partition/partition_core.h"

namespace jangada::server {

class LocalTrimmer {
 public:
  /// It exists while its replica is the ready leader on a node with a bucket.
  explicit LocalTrimmer(const PartitionCore& core) : core_(core) {}

  /// The bucket has just confirmed that the cluster owns the backup.
  void OnRound();

 private:
  /// Lowers `offset`, up to which the disks are to be trimmed, to what the bucket is known to hold.
  void LimitToVerified(int64_t& offset, const Next& next);

  const PartitionCore& core_;
  const Lifetime lifetime_;
  BusyMark trimming_;
};

}  // namespace jangada::server
