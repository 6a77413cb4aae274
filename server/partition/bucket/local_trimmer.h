// LocalTrimmer: the leader's decision that uploaded records of a tiered topic leave the disks, by
// local.retention.ms and local.retention.bytes. Whole chunks go. On the partition's shard.
#pragma once

#include <cstdint>
#include <memory>

#include "server/partition/partition_core.h"

namespace jangada::server {

class LocalTrimmer {
 public:
  /// It exists while its replica is the ready leader on a node with a bucket.
  explicit LocalTrimmer(const PartitionCore& core) : core_(core) {}

  /// The bucket has just confirmed that the cluster owns the backup.
  void OnRound();

 private:
  void CheckAndTrimTo(int64_t offset);
  void TrimTo(int64_t offset);

  const PartitionCore& core_;
  const std::shared_ptr<bool> life_ = std::make_shared<bool>(true);
  bool is_busy_ = false;
};

}  // namespace jangada::server
